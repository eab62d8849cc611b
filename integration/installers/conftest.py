"""Tests of python/build_environment with the real pip and uv. `make test-slow` runs them."""

import subprocess
import sys

import pytest
from machine import Machine


@pytest.fixture(scope="session")
def pip(tmp_path_factory):
    """A folder with the pip that `python -m venv` installs."""
    folder = tmp_path_factory.mktemp("pip")
    subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    return next(folder.glob("lib/*/site-packages"))


@pytest.fixture
def bare(tmp_path, pip):
    """A machine without uv."""
    return Machine(tmp_path.resolve(), pip)


@pytest.fixture
def with_uv(bare):
    return bare.with_uv()


@pytest.fixture(params=["pip", "uv"])
def either(request, bare):
    return bare.with_uv() if request.param == "uv" else bare
