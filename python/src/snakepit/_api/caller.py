"""Who has made a call."""

from __future__ import annotations

import json
from typing import Any

import msgspec

from snakepit import errors


class Caller(msgspec.Struct, frozen=True):
    """Who has made a call, as the host has verified it. No caller can choose these values."""

    kind: str
    """How the caller came: "token", "jwt", "certificate", "cluster", "user", "local" or "host".

    "cluster" is a client at the cluster's port, and "user" another user of the machine. "local" is
    the host's own program or user, also in a call that a host tool makes. "host" calls the hooks.
    """
    name: str = ""
    """The name of the token, certificate or user, or the JWT's subject."""
    role: str = ""
    """The role of the token or JWT."""
    issuer: str = ""
    """The JWT's issuer."""
    address: str = ""
    """The IP address; empty for a caller on a Unix socket or in the host's process."""
    claims: dict[str, Any] = msgspec.field(default_factory=dict[str, Any])
    """All claims of the JWT."""

    @property
    def id(self) -> str:
        """A key for the caller's data. Unlike the name, it differs between kinds and issuers."""
        if self.issuer:  # an issuer's address has no fragment
            return f"{self.kind}:{self.issuer}#{self.name}"
        return f"{self.kind}:{self.name}" if self.name else self.kind


def caller_of(identity: str) -> Caller:
    """Reads the identity of a call.

    Raises:
        UnimplementedError: the host doesn't know the caller.
    """
    if not identity:
        return Caller("local")
    # Unlike msgspec, json takes the lone surrogates that a claim may have.
    fields: dict[str, Any] = json.loads(identity)
    if fields["kind"] == "unknown":
        text = "ctx.caller isn't known: the host can't tell who has made the call"
        raise errors.UnimplementedError(text)
    return Caller(**{name: fields[name] for name in Caller.__struct_fields__ if name in fields})
