"""Prints what a pack must know of this interpreter and its environment, as JSON."""

import json
import os
import platform
import sys
import sysconfig
from importlib import machinery, metadata
from pathlib import Path

PREFIX = Path(sys.base_prefix).resolve()


def licence_of(package: metadata.Distribution) -> str:
    """Prefers the expression of PEP 639. The field License can have a licence's whole text."""
    fields = package.metadata
    named = (c for c in fields.get_all("Classifier", []) if c.startswith("License ::"))
    classified = ", ".join(c.rpartition(" :: ")[2] for c in named)
    text = "".join(fields.get_all("License-Expression") or fields.get_all("License") or []).strip()
    first, _, more = text.partition("\n")
    return first if first and not more else classified or first


def packages() -> list[dict[str, str]]:
    """Lists the environment's packages, but for pip."""
    found = (p for p in metadata.distributions(path=[sysconfig.get_path("purelib")]) if p.name)
    return [
        {"name": p.name, "version": p.version, "license": licence_of(p)[:200]}
        for p in sorted(found, key=lambda p: p.name.lower())
        if p.name != "pip"
    ]


def conda_packages() -> list[dict[str, object]]:
    """Lists the packages of conda in the interpreter's folder, with their files."""
    records = (json.loads(path.read_bytes()) for path in sorted(PREFIX.glob("conda-meta/*.json")))
    return [{key: r.get(key) for key in ("name", "version", "license", "files")} for r in records]


def first_existing(*paths: object) -> str:
    """Gives an empty text if none of the paths exists."""
    return next((str(path) for path in paths if path and Path(str(path)).exists()), "")


def main() -> None:
    """Gives stdlib relative to prefix, and site relative to the environment."""
    zones = (sysconfig.get_config_var("TZPATH") or "").split(os.pathsep)
    description = {
        "version": platform.python_version(),
        "abi": machinery.EXTENSION_SUFFIXES[0],
        "tag": sys.implementation.cache_tag,
        "executable": os.path.realpath(getattr(sys, "_base_executable", sys.executable)),
        "prefix": str(PREFIX),
        "stdlib": os.path.relpath(sysconfig.get_path("stdlib"), sys.base_prefix),
        "site": os.path.relpath(sysconfig.get_path("purelib"), sys.prefix),
        "certificates": first_existing(PREFIX / "ssl/cacert.pem"),
        "zones": first_existing(PREFIX / "share/zoneinfo", *zones),
        "packages": packages(),
        "conda": conda_packages(),
    }
    json.dump(description, sys.stdout)


main()
