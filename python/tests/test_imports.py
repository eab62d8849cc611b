"""What the SDK leaves unimported. test_layout.py checks the direction of its imports."""

import pickle
import subprocess
import sys
from pathlib import Path

import snakepit

SOURCE = Path(__file__).parents[1] / "src"
MAX_MODULES = 55


def test_libraries_that_only_adapters_use_are_not_imported() -> None:
    libraries = ("numpy", "pandas", "polars", "pydantic", "attrs", "annotated_types")
    code = f"""
import sys
from snakepit import tool
from snakepit._adapter import collect
def f(a: list[int], b: dict[str, float]) -> bytes: ...
collect(tool(f)).tools["f"].signature.bind({{"a": [1.0], "b": {{"x": "NaN"}}}})
print(*(name for name in {libraries} if name in sys.modules))
"""
    found = subprocess.run(  # noqa: S603
        [sys.executable, "-c", code],
        env={"PYTHONPATH": str(SOURCE)},
        capture_output=True,
        text=True,
        check=True,
    )
    assert found.stdout.split() == []


def test_importing_the_package_loads_few_of_its_modules() -> None:
    code = "import sys\nfrom snakepit import *\nprint(*sys.modules)"
    found = subprocess.run(  # noqa: S603
        [sys.executable, "-c", code],
        env={"PYTHONPATH": str(SOURCE)},
        capture_output=True,
        text=True,
        check=True,
    )
    own = [name for name in found.stdout.split() if name.partition(".")[0] == "snakepit"]
    assert len(own) <= MAX_MODULES, own
    assert not [name for name in own if name.startswith("snakepit._tools.")]


def test_stored_pickles_find_the_decorators_of_resources() -> None:
    for name in ("resource", "preload"):
        stored = f"csnakepit._tools.resources\n{name}\n.".encode()
        assert pickle.loads(stored) is getattr(snakepit, name)  # noqa: S301
