"""The guides' Python runs, the generated pages are current, and DESIGN.md names what exists."""

import os
import re
import runpy
from pathlib import Path

import pytest

import api_reference
import checkpoint_cases
from test_layout import entry, imports

# `make compat` names the last release's manual.
DOCS = Path(os.environ.get("SNAKEPIT_TEST_MANUAL", Path(__file__).parents[2])) / "docs"
PYTHON = Path(__file__).parents[1]
DESIGN = (PYTHON / "DESIGN.md").read_text(encoding="utf-8")
# A block that begins with a file's name is run by integration/guides_test.go.
BLOCK = re.compile(r"^```python\n(?!# \S+\.py\n)(.*?)^```$", re.DOTALL | re.MULTILINE)


def examples(page: str) -> str:
    """Joins a page's blocks, since later ones use the imports of earlier ones."""
    return "\n".join(BLOCK.findall((DOCS / page).read_text(encoding="utf-8")))


def run(source: str, folder: Path) -> None:
    path = folder / "examples.py"
    path.write_text(source, encoding="utf-8")
    runpy.run_path(str(path))


@pytest.mark.parametrize("page", ["adapters.md", "sessions.md"])
def test_examples_run(page: str, tmp_path: Path) -> None:
    assert examples(page).count("assert ") >= 4
    run(examples(page), tmp_path)


def test_example_that_is_wrong_is_found(tmp_path: Path) -> None:
    with pytest.raises(AssertionError):
        run(examples("adapters.md").replace("salut Ann", "salut Bob"), tmp_path)


@pytest.mark.parametrize("generator", [api_reference, checkpoint_cases], ids=lambda m: m.PAGE.name)
def test_generated_page_is_current(generator) -> None:
    is_current = generator.PAGE.read_text(encoding="utf-8") == generator.page()
    assert is_current, f"rewrite it: .venv/bin/python python/tests/{generator.__name__}.py"


def test_tests_that_the_design_names_exist() -> None:
    tests = "".join(path.read_text(encoding="utf-8") for path in Path(__file__).parent.glob("*.py"))
    named = re.findall(r"`(test_\w+)`", DESIGN)
    assert len(named) >= 8
    assert [name for name in named if f"def {name}(" not in tests] == []


def test_modules_that_the_design_names_exist() -> None:
    source = PYTHON / "src" / "snakepit"
    named = re.findall(r"(?<![\w.])((?:\w+/)?_[a-z]+(?:/[a-z]+)*)\b", DESIGN)
    assert len(named) >= 20
    assert [name for name in named if not list(source.glob(f"{name}*"))] == []


def test_the_design_lists_each_private_folder_after_those_that_it_imports() -> None:
    listed = [f"snakepit.{name}" for name in re.findall(r"^\| `(_[a-z]+)/`", DESIGN, re.MULTILINE)]
    folders = (PYTHON / "src" / "snakepit").glob("_*/__init__.py")
    assert sorted(listed) == sorted(f"snakepit.{path.parent.name}" for path in folders)
    for module, others in imports(PYTHON / "src").items():
        if entry(module) in listed:
            later = listed[listed.index(entry(module)) + 1 :]
            assert [other for other in others if entry(other) in later] == [], module
