"""How a client finds the only host that its user runs."""

import socket
import sys
import tempfile
from pathlib import Path

import pytest

from snakepit.client import _discovery


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux lists its sockets")
@pytest.mark.parametrize(("mode", "is_found"), [(0o700, True), (0o755, False)])
def test_socket_in_a_private_data_directory_is_found(monkeypatch, mode, is_found):
    monkeypatch.delenv("XDG_RUNTIME_DIR", raising=False)
    with tempfile.TemporaryDirectory(dir="/tmp") as data, socket.socket(socket.AF_UNIX) as host:
        path = Path(data, "run", "0123abcd", "api.sock")
        path.parent.mkdir(parents=True)
        path.parent.parent.chmod(mode)
        host.bind(str(path))
        host.listen()
        assert (str(path) in [found.socket for found in _discovery._running()]) == is_found
