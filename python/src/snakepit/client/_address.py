"""Where a host is, and how the client proves who it is there."""

from __future__ import annotations

import inspect
import os
import re
import ssl
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, TypeAlias
from urllib.parse import quote, unquote, urlsplit

import grpc

from snakepit import errors
from snakepit._values import socketdir
from snakepit.client import _discovery

if TYPE_CHECKING:
    import contextlib
    from collections.abc import Callable

Token: TypeAlias = "str | Callable[[], str]"  # noqa: S105  a type


@dataclass(frozen=True, slots=True)
class Access:
    """What the program has given of credentials. Empty fields are taken from the environment."""

    token: Token = field(default="", repr=False)
    ca_file: str = ""
    tls_dir: str = ""


@dataclass(frozen=True, slots=True)
class Address:
    """A socket, a cluster's port, or the HTTP port."""

    name: str
    """HOST:PORT, or the path of a socket."""
    local: _discovery.Found | None = None
    """Set for a socket."""
    token: Token = field(default="", repr=False)
    """Set for the HTTP port."""
    is_https: bool = False
    ca_file: str = ""
    tls_dir: str = ""
    path: str = ""
    """The sub-path of a URL, without a slash at its end."""

    def target(self, ending: contextlib.ExitStack) -> str:
        """Gives the address in gRPC's form, which is valid until ending is closed."""
        if self.local is None:
            return f"dns:///{self.name}"
        path = self.local.current_socket()
        if "," in path:
            path = _without_comma(path, ending)
        return "unix:" + quote(os.fsencode(path))

    def is_loopback(self) -> bool:
        return re.fullmatch(r"(localhost|127(\.\d+){3}|\[::1\]):\d+", self.name) is not None

    def credentials(self) -> grpc.ChannelCredentials | None:
        """Reads the certificates anew, since they may have been renewed; None without TLS."""
        if self.tls_dir:
            names = ("ca.pem", "client-key.pem", "client.pem")
            return grpc.ssl_channel_credentials(*(_pem(Path(self.tls_dir, n)) for n in names))
        if not self.is_https:
            return None
        authorities = self.ca_file or ssl.get_default_verify_paths().cafile
        return grpc.ssl_channel_credentials(_pem(Path(authorities)) if authorities else None)

    def metadata(self) -> tuple[tuple[str, str], ...]:
        """Gives the headers of one request."""
        whole_errors = ("snakepit-whole-errors", "1")
        if not self.token:
            return (whole_errors,)
        given: object = self.token() if callable(self.token) else self.token
        if not isinstance(given, str):
            if inspect.iscoroutine(given):
                given.close()
            raise _wrong("token must be a text, or a plain function that returns one at once")
        token = given.strip()
        if not re.fullmatch(r"[!-~]+", token):  # gRPC's own error would quote the token
            raise _wrong("the token is empty, or has characters that no token has")
        return whole_errors, ("authorization", f"Bearer {token}")


def resolve(target: str, data_dir: str, instance: str, access: Access) -> list[Address]:
    """Gives the addresses that a client's arguments and the environment name."""
    if target and (data_dir or instance):
        raise _wrong("an address and a data directory name two hosts: give one of them")
    if not (target or data_dir or instance):
        target = os.getenv("SNAKEPIT_HOST", "")
    if target:
        addresses = [_parse(part, access) for part in _split(target)]
    else:
        found = _discovery.find(data_dir, instance)
        addresses = [Address(found.socket, local=found)]
    if access.token and not all(a.token for a in addresses):
        raise _wrong("a token is for the HTTP port: give its address as https://HOST:PORT")
    if access.ca_file and not all(a.is_https for a in addresses):
        raise _wrong("ca_file is for an address that begins with https://")
    if access.tls_dir and not all(a.tls_dir for a in addresses):
        raise _wrong("tls_dir is for a cluster's port: give its address as HOST:PORT")
    return addresses


def _split(target: str) -> list[str]:
    if os.path.exists(target.removeprefix("unix:")):  # noqa: PTH110  any text; a path may have a comma
        return [target]
    return list(dict.fromkeys(part.strip() for part in target.strip(", ").split(",")))


def _parse(text: str, access: Access) -> Address:
    if text.startswith(("http://", "https://")):
        return _of_url(text, access)
    if text.startswith("unix:"):
        return _of_socket(unquote(text.removeprefix("unix:").removeprefix("//")))
    if re.fullmatch(r"[^/@\s]+:\d+", text):
        return Address(text, tls_dir=_whole(access.tls_dir or os.getenv("SNAKEPIT_TLS_DIR", "")))
    if "://" not in text and ("/" in text or text.endswith(".sock")):
        return _of_socket(text)
    raise _wrong("an address is the path of a socket, HOST:PORT, or https://HOST:PORT")


def _of_socket(path: str) -> Address:
    return Address(_whole(path), local=_discovery.Found(_whole(path)))


def _of_url(text: str, access: Access) -> Address:
    wrong = _wrong("a host's URL is http[s]://HOST[:PORT][/PATH], without a user or a query")
    try:
        url = urlsplit(text)
        port = url.port
    except ValueError:
        raise wrong from None
    if not url.hostname or url.query or "@" in url.netloc:
        raise wrong
    token = access.token or os.getenv("SNAKEPIT_TOKEN", "")
    if not token:
        raise _wrong("a host's URL needs a token: pass token=…, or set SNAKEPIT_TOKEN")
    is_https = url.scheme == "https"
    name = url.netloc if port is not None else f"{url.netloc}:{443 if is_https else 80}"
    path = quote(url.path.rstrip("/"), safe="/%:@+")
    return Address(name, token=token, is_https=is_https, ca_file=_whole(access.ca_file), path=path)


def _without_comma(path: str, ending: contextlib.ExitStack) -> str:
    """Gives a socket another name, since gRPC splits a path even at an escaped comma."""
    parent = socketdir.temp_parent(len("snakepit-12345678/api.sock"))
    if "," in parent:
        parent = socketdir.SHORT_PARENTS[0]
    folder = ending.enter_context(tempfile.TemporaryDirectory(prefix="snakepit-", dir=parent))
    link = Path(folder, "api.sock")
    link.symlink_to(path)
    return str(link)


def _whole(path: str) -> str:
    return str(Path(path).expanduser().absolute()) if path else ""


def _pem(path: Path) -> bytes:
    try:
        content = path.read_text("utf-8-sig", "replace")
    except OSError as e:
        text = f"{path} can't be read: {e.strerror}"
        raise _wrong(text) from None
    if "-----BEGIN " not in content:
        text = f"{path} isn't a PEM file"
        raise _wrong(text)
    return f"{content}\n".encode()


def _wrong(text: str) -> errors.Error:
    return errors.make("invalid_config", text)
