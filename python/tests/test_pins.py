"""The SDK works with the lowest and the highest protobuf and grpcio that it allows."""

import os
import re
import subprocess
import sys
import tomllib
from importlib import metadata
from pathlib import Path

import pytest
from packaging.version import Version

ROOT = Path(__file__).parents[1]
DEPENDENCIES = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["dependencies"]
OF_WIRE = [line for line in DEPENDENCIES if line.startswith(("grpcio", "protobuf"))]
FLOORS = dict(re.match(r"(.+)>=([\d.]+)", line).groups() for line in OF_WIRE)
LOWEST = [f"{name}=={floor}" for name, floor in FLOORS.items()]
OLD_GRPC = [line for line in LOWEST if line.startswith("grpcio")]
# These tests speak gRPC with a worker, and read and write each kind of message.
TESTS = ["test_plugin.py", "test_worker.py", "test_bridge_calls.py", "test_errors.py"]
TESTS += ["test_keptcalls.py", "test_telemetry.py"]

has_old_grpc = pytest.mark.skipif(
    sys.version_info >= (3, 14), reason="the lowest grpcio has no build for this Python"
)
has_old_protobuf = pytest.mark.skipif(
    sys.version_info >= (3, 14), reason="protobuf 5.26 itself can't be imported on this Python"
)


@pytest.mark.parametrize(
    ("package", "files", "pattern"),
    [
        ("protobuf", "*_pb2.py", r"Protobuf Python Version: (\S+)"),
        ("grpcio", "*_pb2_grpc.py", r"GRPC_GENERATED_VERSION = '(.+)'"),
    ],
)
def test_generated_code_is_no_newer_than_the_floors(package, files, pattern):
    paths = [*(ROOT / "src").rglob(files), *(ROOT.parent / "examples").rglob(files)]
    assert paths
    for path in paths:
        assert Version(re.search(pattern, path.read_text())[1]) <= Version(FLOORS[package]), path


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pins", "major"),
    [
        pytest.param(LOWEST, 5, id="lowest", marks=has_old_grpc),
        pytest.param([*OLD_GRPC, "protobuf==6.*"], 6, id="protobuf 6", marks=has_old_grpc),
        pytest.param(OF_WIRE, 7, id="highest"),
    ],
)
def test_worker_passes_its_tests_with_these_versions(tmp_path, pins, major):
    """Needs the package index."""
    protobuf = install(tmp_path / "packages", pins)
    assert protobuf.major == major
    run_tests(tmp_path / "packages", f"pins{major}", [f"tests/{name}" for name in TESTS])


@pytest.mark.slow
@pytest.mark.parametrize(
    "version", [pytest.param("5.26.1", marks=has_old_protobuf), "5.27.5", "5.28.3", "6.30.2"]
)
def test_plugin_serves_with_a_pin_of_protobuf_alone(tmp_path, version):
    """Needs the package index.

    For these pins the resolver takes a grpcio-health-checking that fails at its import.
    """
    protobuf = install(tmp_path / "packages", [*OF_WIRE, f"protobuf=={version}"])
    assert protobuf == Version(version)
    run_tests(tmp_path / "packages", f"pin{version}", ["tests/test_plugin.py::TestServices"])


@pytest.mark.slow
@pytest.mark.skipif(
    sys.version_info >= (3, 14), reason="pydantic 2.11 has no build for this Python"
)
def test_every_door_agrees_with_the_oldest_pydantic(tmp_path):
    """Needs the package index."""
    install(tmp_path / "packages", [*OF_WIRE, "pydantic==2.11.0"])
    (core,) = metadata.distributions(name="pydantic_core", path=[str(tmp_path / "packages")])
    assert f"pydantic-core>={core.version.removesuffix('.0')}" in DEPENDENCIES
    tests = ("every_door", "hints", "undeclared", "converted_results", "results", "result_masks")
    run_tests(tmp_path / "packages", "oldest", [f"tests/test_{name}.py" for name in tests])


def install(packages, pins):
    """Installs into a folder, and returns the version of protobuf there."""
    command = [ROOT.parent / ".ci/python", "install", sys.prefix, "--target", packages]
    subprocess.run([*command, "--only-binary", ":all:", *pins], check=True)  # noqa: S603
    (protobuf,) = metadata.distributions(name="protobuf", path=[str(packages)])
    return Version(protobuf.version)


def run_tests(packages, name, tests):
    """Runs tests with the packages of a folder. name is that of their temporary folder."""

    def run(*arguments):
        env = os.environ | {"PYTHONPATH": f"{packages}{os.pathsep}{ROOT / 'src'}"}
        command = [sys.executable, *arguments]
        done = subprocess.run(  # noqa: S603
            command, env=env, cwd=ROOT, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    used = run("-c", "import grpc, google.protobuf as p; print(grpc.__file__); print(p.__file__)")
    assert all(path.startswith(str(packages)) for path in used.splitlines())
    run("-m", "pytest", "-m", "not slow", f"--basetemp={packages.parents[1] / name}", *tests)
