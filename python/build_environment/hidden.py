"""Warns of a private index that answers 404 for everything, as some do to wrong credentials.

Installers then take each package from another index. Credentials aren't in the key, so such an
index is asked again before its environment is reused.
"""

import contextlib
import functools
import os
import re
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import quote

from . import indexes, private, remote
from .formats import Table, digest, name_of
from .installers import index_lines, indexes_of_script, options_in
from .passwords import anonymous
from .public import is_public
from .store import Record
from .wanted import Needs

_REQUESTS_AT_ONCE = 8


def extra_indexes_in(layers: list[Table]) -> list[str]:
    """Gives the extra indexes in tables of uv's options, with the credentials of its variables."""
    if "UV_KEYRING_PROVIDER" in os.environ or any("keyring-provider" in t for t in layers):
        return []
    urls = [url for layer in layers for url in indexes.words_of(layer.get("extra-index-url"))]
    for told in (layer.get("index") for layer in layers):
        if isinstance(told, list):
            urls += [_with_credentials(i.get("name", ""), i["url"]) for i in told if _is_extra(i)]
        else:
            named = (re.fullmatch(r"(?:([\w-]+)=)?(.*)", word) for word in indexes.words_of(told))
            urls += [_with_credentials(found[1] or "", found[2]) for found in named if found]
    return [os.path.expandvars(url).rstrip("/") for url in urls]


def _is_extra(index: object) -> bool:
    if not isinstance(index, dict) or "url" not in index:
        return False
    return not (index.get("explicit") or index.get("default") or index.get("format") == "flat")


def _with_credentials(name: str, url: str) -> str:
    prefix = "UV_INDEX_" + re.sub(r"\W", "_", name).upper()
    pair = [quote(os.environ.get(f"{prefix}_{p}", ""), safe="") for p in ("USERNAME", "PASSWORD")]
    return anonymous(url).replace("://", f"://{':'.join(pair)}@", 1) if any(pair) else url


def has_credentials(url: str) -> bool:
    """Tells whether a URL or netrc has credentials for an index."""
    with contextlib.suppress(ValueError):  # the installer reports a malformed URL
        return remote.credentials_for(url) is not None
    return False


def hiding(urls: list[str], installed: list[str]) -> list[str]:
    """Gives each index that has neither a list of its packages nor one of the installed."""
    return [
        url
        for url in dict.fromkeys(urls)
        if installed and _can_be_asked(url)
        if all(private.failure_of_page(url, n) == HTTPStatus.NOT_FOUND for n in ("", *installed))
    ]


def revealed(needs: Needs, record: Record) -> dict[str, bool]:
    """Names the installed packages that an index shows now, and didn't show to their build.

    The value tells whether the index has the installed version.
    """
    layers = [options_in(index_lines(needs.lines)), indexes.pip_options()]
    layers += indexes.uv_layers_of(needs)
    layers += [{"index": indexes_of_script(d)} for d in needs.documents]
    urls = {u for u in extra_indexes_in(layers) if digest(anonymous(u)) in record.passed_over}
    found: dict[str, bool] = {}
    for url in urls:
        pages = pages_of(url, list(map(name_of, record.pins)))
        for pin in record.pins:
            name, version = name_of(pin), re.escape(pin.partition("==")[2])
            if name in pages and not found.get(name):
                found[name] = bool(re.search(rf"-{version}(-|\.tar|\.zip)", pages[name]))
    return found


def pages_of(url: str, names: list[str]) -> dict[str, str]:
    """Gives the pages that an index shows to its credentials, by package."""
    if not has_credentials(url):
        return {}
    pool = ThreadPoolExecutor(_REQUESTS_AT_ONCE)
    try:
        pages = zip(names, pool.map(functools.partial(_page_of, url), names), strict=True)
        return {name: page for name, page in pages if "href" in page}
    except (OSError, ValueError, HTTPException):  # the index is down, and its warning stays
        return {}
    finally:
        pool.shutdown(cancel_futures=True)


def _page_of(url: str, name: str) -> str:
    try:
        return remote.fetch(f"{url}/{name}/", follows=False).decode(errors="replace")
    except HTTPError as e:
        e.close()
        return ""


def _can_be_asked(url: str) -> bool:
    with contextlib.suppress(ValueError):
        is_known = has_credentials(url) or not private.has_unknown_credentials(url)
        return is_known and "?" not in url and not is_public(url)
    return False
