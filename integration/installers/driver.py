"""Runs the builder. Its environments share one pip, because ensurepip takes seconds for each."""

import runpy
import sys
from importlib import import_module
from pathlib import Path

sys.path[0] = str(Path(__file__).parents[2] / "python")
programs = import_module("build_environment.programs")
real_run, shared_pip = programs.run, sys.argv[1]


def run(*command, **options):
    if "venv" not in command or "--without-pip" in command:
        real_run(*command, **options)
        return
    real_run(*command, "--without-pip")
    (site,) = command[-1].glob("lib/*/site-packages")
    (site / "pip.pth").write_text(shared_pip)


programs.run = run
sys.argv[1] = input()
runpy.run_module("build_environment", run_name="__main__")
