"""The host that a worker is attached to."""

from __future__ import annotations

import secrets
import threading
from typing import TYPE_CHECKING

from snakepit import errors
from snakepit._lane.limits import Limits

if TYPE_CHECKING:
    from collections.abc import Callable

    from snakepit._lane.lane import Lane
    from snakepit.v1 import lane_pb2, worker_pb2

STALE = "the connection's token is wrong or stale: it isn't from the last Attach"


class Attachment:
    """The host that the worker is attached to, and the one lane to it.

    A host with a higher incarnation replaces the current one. Each Attach makes a new token, and a
    lane on either carrier needs it: so a replaced host can't open a lane again. Attach and
    replace_lane run on the plugin's loop; a lane may end in any thread.
    """

    def __init__(self) -> None:
        self.name = ""
        self.incarnation = 0
        self.attached = False
        self.token = b""
        self.limits = Limits()
        self.on_attach: Callable[[worker_pb2.WorkerSettings], object] = lambda _settings: None
        """Gets what the host wants of the worker."""
        self._lock = threading.Lock()
        # Guarded by the lock.
        self.lane: Lane | None = None

    def attach(self, request: worker_pb2.AttachRequest) -> bool:
        """Binds the worker to a host, and makes a new token for its lane.

        Returns:
            Whether the incarnation is new: another host, or the same one after a restart. The lane
            of the replaced host is closed then.

        Raises:
            FencedError: a host with a higher incarnation has attached, or another host with the
                same one.
        """
        if self.attached:
            self._check_incarnation(request)
        replaced = self.attached and request.incarnation > self.incarnation
        self.attached = True
        self.name, self.incarnation = request.host, request.incarnation
        self.token = secrets.token_bytes(16)
        self.limits = Limits(max_payload=request.settings.max_payload or Limits().max_payload)
        self.on_attach(request.settings)
        if replaced:
            self._end_lane()
        return replaced

    def _check_incarnation(self, request: worker_pb2.AttachRequest) -> None:
        if request.incarnation < self.incarnation:
            text = f"incarnation {request.incarnation} comes after {self.incarnation}"
            raise errors.FencedError(text)
        if request.incarnation == self.incarnation and request.host != self.name:
            text = f"incarnation {self.incarnation} is that of host {self.name[:64]!r}"
            raise errors.FencedError(text)

    def admits(self, hello: lane_pb2.Hello) -> bool:
        """Tells whether the hello has the token of the last Attach."""
        return self.attached and secrets.compare_digest(hello.token, self.token)

    def replace_lane(self, lane: Lane, hello: lane_pb2.Hello) -> bool:
        """Closes the current lane and puts this one in its place.

        Returns:
            False when the hello's token is stale: another host has attached since it was checked.
        """
        if not self.admits(hello):
            return False
        self._end_lane()
        lane.on_close = self._lane_closed
        with self._lock:
            self.lane = lane
        return True

    def _end_lane(self) -> None:
        lane = self.lane
        if lane is not None:
            lane.close()

    def _lane_closed(self, lane: Lane) -> None:
        with self._lock:
            if self.lane is lane:
                self.lane = None
