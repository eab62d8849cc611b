"""An adapter sees the command line of a script without arguments."""

import subprocess
import sys

ADAPTER = """
import argparse, sys
from snakepit import tool

argparse.ArgumentParser().parse_args()
print("argv:", sys.argv)

@tool
def one() -> int:
    return 1
"""


def test_an_adapter_can_parse_its_arguments_at_import(tmp_path):
    file = tmp_path / "tools.py"
    file.write_text(ADAPTER)
    command = [sys.executable, "-m", "snakepit", "--describe", f"{file}:one"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    assert done.returncode == 0, done.stderr
    assert f"argv: {[str(file)]}" in done.stderr
