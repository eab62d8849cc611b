"""Reads which indexes pip and uv are configured with."""

import configparser
import contextlib
import os
import re
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

from .formats import Table, digest, lines_of, name_of, table_if_any, uv_options_near
from .local import hash_of, path_of
from .passwords import anonymous
from .public import is_public
from .store import SITE
from .variables import counts, is_on
from .versions import applies, may_exclude
from .wanted import Needs

# The options in files of pip and uv that decide what is installed. `counts` judges variables.
DECISIVE = {
    *("index", "default-index", "index-url", "extra-index-url", "find-links", "index-strategy"),
    *("constraint", "override", "exclude", "constraint-dependencies", "override-dependencies"),
    *("pre", "prerelease", "resolution", "exclude-newer", "uploaded-prior-to", "torch-backend"),
    *("no-binary", "only-binary", "no-deps", "no-sources", "no-dev", "no-editable", "no-index"),
    *("no-sources-package", "no-binary-package", "no-build", "no-build-package", "fork-strategy"),
    *("exclude-newer-package", "prefer-binary", "config-settings"),
}
# The options of uv that choose versions. pip reads none of them.
CHOOSING = {
    *("constraint", "override", "exclude", "constraint-dependencies", "override-dependencies"),
    *("prerelease", "resolution", "exclude-newer", "exclude-newer-package", "torch-backend"),
}
# The values of these options can be relative paths.
LIST_FILES = {"constraint", "build-constraint", "requirement", "override", "exclude"}
PATHS = {"find-links", *LIST_FILES}
REMOTE_LIST = r"\s*(?:-[rc]|--requirement|--constraint)[ =]*(https?://\S+)"
NO_INDEX = "no-index"
# The options that can be repeated, each with uv's variable and the separator of its values.
LISTS = {"extra-index-url": ("UV_EXTRA_INDEX_URL", " "), "find-links": ("UV_FIND_LINKS", ",")}


def variables(prefix: str) -> Table:
    """Gives the options in the environment variables with a prefix."""
    return {
        name.removeprefix(prefix).lower().replace("_", "-"): value
        for name, value in os.environ.items()
        if name.startswith(prefix) and value
    }


def config_folders() -> tuple[list[Path], Path]:
    """Gives the machine's folders of configuration, and the user's."""
    if sys.platform == "win32":
        return [Path(os.environ.get("PROGRAMDATA", ""))], Path(os.environ.get("APPDATA", ""))
    machine = (os.environ.get("XDG_CONFIG_DIRS") or "/etc/xdg").split(os.pathsep)
    return list(map(Path, machine)), Path(os.environ.get("XDG_CONFIG_HOME") or home() / ".config")


def home() -> Path:
    """Gives the user's folder. Path.home would raise for a user who has none."""
    return Path(os.path.expanduser("~"))  # noqa: PTH111


def pip_files() -> list[Path]:
    """Lists pip's files of configuration. A later one overrides an earlier one."""
    named = os.environ.get("PIP_CONFIG_FILE", "")
    if named == os.devnull:
        return []
    name = "pip.ini" if sys.platform == "win32" else "pip.conf"
    machine, user = config_folders()
    shared = [*(folder / "pip" for folder in machine), Path("/etc")]
    own = [home() / ".pip", user / "pip"]
    if sys.platform == "darwin":
        shared.append(Path("/Library/Application Support/pip"))
        own.append(home() / "Library/Application Support/pip")
    if os.path.exists(named):  # noqa: PTH110 - an empty Path is the working folder
        return [*(folder / name for folder in shared), site_file(), Path(named)]
    return [*(folder / name for folder in shared + own), site_file()]


def site_file() -> Path:
    """Gives the file of this interpreter's own environment, which a new environment's pip lacks.

    A built environment becomes the interpreter by the link .venv, and keeps its builder's file.
    """
    own = Path(sys.prefix, "pip.ini" if sys.platform == "win32" else "pip.conf")
    with contextlib.suppress(OSError):
        if not own.exists():
            return Path(os.fsdecode(Path(sys.prefix, SITE).read_bytes()))
    return own


def pip_layers() -> list[Table]:
    """Gives the options of `pip install`, by origin. A later one overrides an earlier one."""
    return [*layers_in(pip_files()), variables("PIP_")]


def layers_in(files: list[Path]) -> list[Table]:
    """Reads files of pip's configuration."""
    parser = configparser.RawConfigParser()
    for file in files:
        with contextlib.suppress(configparser.Error, UnicodeError):  # pip reports it
            parser.read(file)
    sections = [parser.items(name) for name in ("global", "install") if parser.has_section(name)]
    return [{k.lstrip("-").replace("_", "-"): v for k, v in items if v} for items in sections]


def pip_options() -> Table:
    """Gives the options that `pip install` gets from its configuration."""
    return {name: value for layer in pip_layers() for name, value in layer.items()}


def uv_layers(folder: Path) -> list[Table]:
    """Gives the options of uv in a folder, by their origins."""
    machine, user = config_folders()
    tables = [table_if_any(f / "uv/uv.toml") for f in (*machine, Path("/etc"), user)]
    tables.append(uv_options_near(folder))
    if is_on(os.environ.get("UV_NO_CONFIG", "")):
        tables = []
    if os.environ.get("UV_CONFIG_FILE"):
        tables = [table_if_any(Path(os.environ["UV_CONFIG_FILE"]))]
    from_variables = variables("UV_")
    from_variables.pop(NO_INDEX, None)  # uv has no such variable
    return [*tables, from_variables]


def pip_tables(layers: list[Table]) -> list[Table]:
    """Gives the tables that only `uv pip` reads."""
    return [t["pip"] for t in layers if isinstance(t.get("pip"), dict)]


def with_pip_tables(layers: list[Table]) -> list[Table]:
    """Gives all options of `uv pip`."""
    return layers + pip_tables(layers)


def configured(needs: Needs) -> Iterator[str]:
    """Gives a digest for each option and variable that decides what is installed.

    Credentials don't count. An option that turns the index off is NO_INDEX itself.
    """
    for layer in pip_layers() + uv_layers_of(needs):
        for name in DECISIVE & layer.keys():
            if name != NO_INDEX:
                yield digest(name, anonymous(str(layer[name])), files_of(name, layer[name]))
            elif is_on(layer[name]):
                yield NO_INDEX
    for prefix in "PIP_", "UV_":
        for name, value in variables(prefix).items():
            if name not in DECISIVE and counts(prefix, name):
                yield digest(prefix, name, anonymous(value), files_of(name, value))
    for line in needs.files + needs.packages:
        for variable in re.findall(r"\$\{(\w+)}", anonymous(line)):
            if variable in os.environ:
                yield digest(variable, anonymous(os.environ[variable]))


def private_ones(needs: Needs) -> list[str]:
    """Gives the private indexes and links in the options of pip and uv, with their credentials."""
    urls = locations_in([pip_options(), *uv_layers_of(needs)])
    return sorted(url for url in urls if not is_public(url))


def uv_layers_of(needs: Needs) -> list[Table]:
    """Gives all options of `uv pip` in the working folder and in those of the documents."""
    folders = {Path.cwd(), *(d.path.parent for d in needs.documents)}
    return with_pip_tables([layer for folder in folders for layer in uv_layers(folder)])


def locations_in(layers: list[Table]) -> set[str]:
    """Gives the indexes and links that options name, without the names that uv gives them."""
    options = "index", "default-index", "index-url", *LISTS
    words = [word for layer in layers for name in options for word in words_of(layer.get(name))]
    return {re.sub(r"^[\w-]+=", "", word).rstrip("/") for word in words}


def link_folders(needs: Needs) -> set[Path]:
    """Gives the local paths in the options find-links of pip and uv."""
    found: set[Path | None] = set()
    for folder in {Path.cwd(), *(d.lock.parent for d in needs.documents)}:
        for layer in pip_layers() + with_pip_tables(uv_layers(folder)):
            found.update(path_of(word, folder) for word in words_of(layer.get("find-links")))
    return {path for path in found if path}


def words_of(value: object) -> list[str]:
    """Gives the locations in the value of an option that can be repeated. Tables have a url."""
    if isinstance(value, list):
        general = (v for v in value if not isinstance(v, dict) or not v.get("explicit"))
        return [str(v.get("url", "") if isinstance(v, dict) else v) for v in general]
    return re.findall(r"[^\s,]+", value) if isinstance(value, str) else []


def word_of(index: Table) -> str:
    """Writes the table of an index as uv's variables have it. The name finds its credentials."""
    return f"{index['name']}={index['url']}" if index.get("name") else str(index["url"])


def further_indexes(layer: Table) -> list[str]:
    """Gives the remote indexes that options of uv put before the default index."""
    tables = layer["index"] if isinstance(layer.get("index"), list) else []
    general = (t for t in tables if not t.get("default") and not t.get("explicit"))
    words = [word_of(t) for t in general if t.get("url") and t.get("format") != "flat"]
    return [word for word in words + words_of(layer.get("extra-index-url")) if "://" in word]


def only_uv_has(folder: Path, lines: list[str]) -> list[str]:
    """Gives the private indexes of uv in a folder that neither pip nor the lines name."""
    named = anonymous(repr((pip_options(), lines)))
    urls = {anonymous(url).rstrip("/") for url in locations_in(with_pip_tables(uv_layers(folder)))}
    return sorted(url for url in urls if url not in named and not is_public(url))


def choices_of_uv(folder: Path) -> list[str]:
    """Names the options that choose versions in uv's configuration for a folder."""
    layers = with_pip_tables(uv_layers(folder))
    return sorted({name for layer in layers for name in CHOOSING if layer.get(name)})


def files_of(name: str, value: object) -> list[tuple[str, str]]:
    """Gives the absolute paths in an option's value, with the hashes of those that are files."""
    words = re.split(r"[\s,]+", value) if name in PATHS and isinstance(value, str) else []
    paths = (path_of(word, Path.cwd()) for word in words if word)
    found = [path for path in paths if path]
    for path in list(found) if name in LIST_FILES else ():
        with contextlib.suppress(OSError, ValueError):  # the installer reports it
            found += sorted({file for _, file in lines_of(path, set())} - {path})
    return [(str(path), hash_of(path)) for path in found]


def excluded(pins: list[str], needs: Needs) -> list[str]:
    """Gives the pins that a constraint or an override of the installers' configuration excludes."""
    lines: list[str] = []
    for layer in pip_options(), *uv_layers_of(needs):
        for kind in "constraint", "override":
            lines += layer.get(f"{kind}-dependencies", [])
            for word in words_of(layer.get(kind)):
                with contextlib.suppress(OSError, ValueError):  # the installer reports it
                    lines += [line for line, _ in lines_of(Path(word), set())]
    limits = [(name_of(line), line) for line in filter(applies, map(str, lines))]
    return [
        pin
        for pin in pins
        if any(
            name == name_of(pin) and may_exclude(line, pin.partition("==")[2])
            for name, line in limits
        )
    ]


def remote_lists(needs: Needs) -> list[str]:
    """Gives the URLs of the lists of requirements that files and options include."""
    included = (re.match(REMOTE_LIST, os.path.expandvars(line)) for line in needs.files)
    values = (layer.get(name) for layer in (pip_options(), variables("UV_")) for name in LIST_FILES)
    words = [word for value in values for word in words_of(value)]
    return sorted({m[1] for m in included if m} | {w for w in words if re.match("https?://", w)})


def has_default(layer: Table) -> bool:
    """Tells whether options of uv replace the public index."""
    indexes = layer.get("index")
    if isinstance(indexes, list) and any(index.get("default") for index in indexes):
        return True
    return any(layer.get(name) for name in ("default-index", "index-url", NO_INDEX))


def wants_keyring(pip: Table) -> bool:
    """Tells whether pip, run by hand, would ask the program keyring for credentials."""
    return pip.get("keyring-provider") != "disabled" and shutil.which("keyring") is not None
