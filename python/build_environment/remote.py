"""Asks the servers that a pool's configuration names, with the credentials that pip would use."""

import contextlib
import netrc
import os
import urllib.request
from base64 import b64encode
from typing import Any
from urllib.parse import unquote, urlsplit

from .passwords import anonymous

PATIENCE = 10  # seconds for a server to answer
LONGEST = 1 << 24  # bytes of an answer that are read


def fetch(url: str, *, follows: bool) -> bytes:
    """Gives a page, or raises OSError, ValueError or HTTPException. follows is about redirects."""
    if urlsplit(anonymous(url)).scheme not in ("http", "https"):
        msg = "only http and https are fetched"
        raise ValueError(msg)
    request = urllib.request.Request(anonymous(url))  # noqa: S310
    if pair := credentials_for(url):
        token = b64encode(":".join(pair).encode()).decode()
        request.add_unredirected_header("Authorization", f"Basic {token}")
    opener = urllib.request.build_opener(*([] if follows else [NoRedirects]))
    with opener.open(request, timeout=PATIENCE) as answer:
        return bytes(answer.read(LONGEST))


def credentials_for(url: str) -> tuple[str, str] | None:
    """Gives the user and the password of a URL, or else those that netrc has for its host."""
    parts = urlsplit(url)
    if parts.password is not None:
        return unquote(parts.username or ""), unquote(parts.password)
    with contextlib.suppress(OSError, netrc.NetrcParseError):
        found = netrc.netrc(os.environ.get("NETRC")).authenticators(parts.hostname or "")
        if found and not parts.username:
            return found[0], found[2]
    return (unquote(parts.username), "") if parts.username else None  # the user can be a token


class NoRedirects(urllib.request.HTTPRedirectHandler):
    """An index may send a request for a package that it lacks on to the public index."""

    def redirect_request(self, *_: Any, **__: Any) -> None:  # type: ignore[explicit-override]
        """Follows none."""
