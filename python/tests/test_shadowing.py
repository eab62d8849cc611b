"""Imports for which a worker takes another module than `python tools.py` would."""

import os
import subprocess
import sys

import pytest

AS_A_HOST_STARTS = """
import sys
sys.path.append(sys.path.pop(0))
from snakepit import _target
_target.find(sys.argv[1]).lazy()
"""
ADAPTER = "def lazy():\n    import common\n    print(common.WHERE)\n"


def run(root, adapter, homes, path=("lib",)):
    for folder in "svc", "lib", "link":
        (root / folder).mkdir()
    for folder in homes:
        (root / folder / "common.py").write_text(f"WHERE = {folder!r}")
    (root / "svc/tools.py").write_text(ADAPTER)
    (root / "tools.py").write_text(ADAPTER)
    (root / "link/tools.py").symlink_to("../svc/tools.py")
    env = os.environ | {"PYTHONPATH": os.pathsep.join(str(root / p) for p in (".", *path))}
    command = [sys.executable, "-c", AS_A_HOST_STARTS, adapter]
    done = subprocess.run(command, cwd=root, env=env, check=True, capture_output=True, text=True)  # noqa: S603
    return done.stdout.strip(), "Python alone would take" in done.stderr


@pytest.mark.parametrize(
    ("adapter", "homes", "taken", "is_reported"),
    [
        ("svc/tools.py", [".", "lib"], ".", True),
        ("svc/tools.py", ["."], ".", False),
        ("svc/tools.py", [".", "svc"], "svc", False),
        ("tools.py", [".", "lib"], ".", False),
        ("link/tools.py", ["link", "svc"], "link", True),
        ("link/tools.py", ["svc"], "svc", False),
    ],
)
@pytest.mark.slow
def test_only_a_real_clash_is_reported(tmp_path, adapter, homes, taken, is_reported):
    assert run(tmp_path, adapter, homes) == (taken, is_reported)


def test_the_users_own_order_is_no_clash(tmp_path):
    assert run(tmp_path, "svc/tools.py", [".", "lib"], path=("link", ".", "lib")) == (".", False)
