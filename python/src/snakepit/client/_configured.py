"""What both clients have: their host, and the options of their calls."""

from __future__ import annotations

import contextlib
import copy
import dataclasses
import os
import secrets
from typing import TYPE_CHECKING, ClassVar, Self, Unpack

from typing_extensions import override

from snakepit import errors
from snakepit.client._address import Access, Token, resolve
from snakepit.client._attempts import RESULT_TOOL, Patience
from snakepit.client._call import Call, Settings
from snakepit.client._nodes import Nodes
from snakepit.client._options import Options, invocation_of
from snakepit.client._payloads import Decoder
from snakepit.client._queries import Query

if TYPE_CHECKING:
    from snakepit.client._waiting import Waiter


class Configured:
    """A host and options, without a way to call."""

    _waiter: ClassVar[Waiter]

    def __init__(
        self,
        address: str | os.PathLike[str] | None = None,
        *,
        token: Token | None = None,
        timeout: float | None = None,
        data_dir: str | os.PathLike[str] | None = None,
        instance: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        tls_dir: str | os.PathLike[str] | None = None,
        reconnect_wait: float = 10.0,
    ) -> None:
        """Finds a host. The first call connects to it.

        Args:
            address: a socket's path, the URL of the HTTP port, or HOST:PORT of a cluster's port.
                Commas separate the nodes of a cluster. Without an address, the client finds a host
                as the command line does: by SNAKEPIT_HOST, SNAKEPIT_DATA_DIR, SNAKEPIT_INSTANCE or
                SNAKEPIT_CONFIG, which needs the program snakepit on PATH.
            token: for a URL; the default is SNAKEPIT_TOKEN. A function is asked for each request.
            timeout: the seconds that each call may take; None for the host's default.
            data_dir: the data directory of a host on this machine.
            instance: the name of an instance in the data directory.
            ca_file: the authorities that an https URL is checked against, as PEM. The default is
                SSL_CERT_FILE, or else the system's.
            tls_dir: a client's certificates for a cluster's port; the default is SNAKEPIT_TLS_DIR.
            reconnect_wait: the seconds that a call waits for a host that has answered before.

        Raises:
            UnavailableError: no address is given, and no host is found.
            InvalidError: the address or the credentials can't be used.
        """
        if token == "":
            msg = "the token is empty; pass None to use SNAKEPIT_TOKEN"
            raise ValueError(msg)
        access = Access(token or "", os.fspath(ca_file or ""), os.fspath(tls_dir or ""))
        found = resolve(os.fspath(address or ""), os.fspath(data_dir or ""), instance or "", access)
        nodes = Nodes(found, reconnect_wait)
        options: Options = {"timeout": timeout}
        invocation = invocation_of(options)
        self._settings = Settings(nodes, self._waiter, options, invocation, Decoder(None))
        self._owns_connections = True

    @override
    def __repr__(self) -> str:
        return f"<snakepit.{type(self).__name__} of {self._settings.nodes.name}>"

    @property
    def session_id(self) -> str:
        """The session of this client's calls; empty for none."""
        return self._settings.invocation.session

    def using(self, **options: Unpack[Options]) -> Self:
        """Gives a client with further options, which shares this client's connections.

        The options are:

        - ``timeout``: the seconds for the whole call or stream, with all waiting.
        - ``session``, ``call_id``: the call's session and its idempotency key; None for none.
        - ``returns``: a type hint for the result, or for each chunk of a stream.
        - ``on_progress``: a function that gets each report, with ``done``, ``total`` and
          ``message``. With AsyncClient it may be ``async def``.
        - ``pool``: the pool that runs the call.
        - ``idempotent``: the call may run twice.
        - ``priority``: ``"low"``, ``"normal"`` or ``"high"``.
        - ``caller``: the name under which calls share a queue fairly.
        - ``metadata``: texts for the tool's ``ctx.metadata``. The client adds the ``traceparent``
          of OpenTelemetry's current span.
        - ``declared``: the tool's serializers that are only for JSON run too, as over HTTP.
        - ``must_exist``: the call fails instead of opening its session.
        - ``affinity``, ``concurrent``, ``availability``: the settings of a session that the call
          opens.
        """
        old = self._settings
        merged = old.options | options
        decoder = Decoder(options["returns"]) if "returns" in options else old.decoder
        made = copy.copy(self)
        made._settings = dataclasses.replace(  # noqa: SLF001  of this class
            old, options=merged, invocation=invocation_of(merged), decoder=decoder
        )
        made._owns_connections = False  # noqa: SLF001  as above
        return made

    def _in_session(self, session: str | None) -> Self:
        return self.using(session=secrets.token_hex(16) if session is None else session)

    def _lookup(self, call_id: str, *, gather: bool) -> Call:
        if not call_id:
            raise ValueError("the id of a call can't be empty")
        return Call(self.using(call_id=call_id)._settings, RESULT_TOOL, {}, gather=gather)  # noqa: SLF001  of this class

    def _query(self) -> Query:
        nodes = self._settings.nodes
        return Query(nodes, self._waiter, Patience(nodes, self._settings.options.get("timeout")))

    async def _close_session(self, session: str | None) -> None:
        session = self.session_id if session is None else session
        if not session:
            raise ValueError("name the session to close: its id is missing or empty")
        await self._query().close_session(session)

    async def _leave_session(self, *, has_failed: bool) -> None:
        """Closes a session that may never have been opened, and doesn't hide its block's error.

        A later call of this client fails, instead of opening the session anew without its state.
        """
        self._settings = self.using(must_exist=True)._settings  # noqa: SLF001  of this class
        with contextlib.suppress(errors.Error if has_failed else errors.NotFoundError):
            await self._close_session(None)

    def _close(self) -> None:
        if self._owns_connections:
            self._settings.nodes.close()
