"""The SDK has few entries in its folder, and no ring of imports between modules or folders."""

import ast
import functools
from collections.abc import Callable, Iterator
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

SOURCE = Path(__file__).parents[1] / "src"
GENERATED = ("snakepit/v1", "snakepit/goplugin")
MAX_ENTRIES = 28


def modules(root: Path) -> dict[str, Path]:
    """Finds a folder's modules by name; a package has its own."""
    return {
        ".".join(path.relative_to(root).with_suffix("").parts).removesuffix(".__init__"): path
        for path in root.rglob("*.py")
        if not str(path.relative_to(root)).startswith(GENERATED)
    }


def named(path: Path, package: str) -> Iterator[str]:
    """Gives the full name of all that a module imports.

    Imports in functions and for type checkers count, and so does import_module with a literal.
    """
    for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
        match node:
            case ast.Import(names=names):
                yield from (alias.name for alias in names)
            case ast.ImportFrom(module=module, names=names, level=level):
                base = package.rsplit(".", level - 1)[0] if level else None
                yield from (".".join(filter(None, (base, module, alias.name))) for alias in names)
            case ast.Call(func=function, args=[ast.Constant(value=str(name)), *_]):
                if ast.unparse(function).endswith("import_module"):
                    yield name


@functools.cache
def imports(root: Path) -> dict[str, set[str]]:
    """Gives for each module of a folder the modules of that folder that it imports."""
    known = modules(root)
    graph = {}
    for module, path in known.items():
        package = ".".join(path.relative_to(root).parent.parts)
        found = {n if n in known else n.rpartition(".")[0] for n in named(path, package)}
        graph[module] = found & known.keys()
    return graph


def entry(module: str) -> str:
    """Names the file or folder directly in a top-level package that holds a module."""
    return ".".join(module.split(".")[:2])


def top_level(module: str) -> str:
    return module.partition(".")[0]


def ring(root: Path, group: Callable[[str], str] = str) -> set[str]:
    """Gives the members of a ring between groups of modules; it's empty if there is none."""
    sorter = TopologicalSorter()
    for module, others in imports(root).items():
        sorter.add(group(module), *({group(other) for other in others} - {group(module)}))
    try:
        sorter.prepare()
    except CycleError as e:
        return set(e.args[1])
    return set()


def plant(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def test_modules_import_one_way() -> None:
    assert len(modules(SOURCE)) > 30
    assert ring(SOURCE) == set()


def test_folders_import_one_way() -> None:
    assert ring(SOURCE, entry) == set()


def test_sdk_does_not_import_the_bridge() -> None:
    assert "snakepit" in map(top_level, imports(SOURCE)["snakepit_bridge"])
    assert ring(SOURCE, top_level) == set()


@pytest.mark.parametrize(
    "back",
    [
        "import p.one",
        "from p import one",
        "from . import one",
        "from .one import One",
        "def f():\n    from p.one import One",
        "def f():\n    importlib.import_module('p.one')",
        "if TYPE_CHECKING:\n    from p.one import One",
    ],
)
def test_a_planted_ring_is_found(tmp_path: Path, back: str) -> None:
    plant(tmp_path, {"p/one.py": "from p.two import Two", "p/two.py": back})
    assert ring(tmp_path) == {"p.one", "p.two"}


def test_a_planted_ring_of_folders_is_found(tmp_path: Path) -> None:
    files = {"p/a/x.py": "import p.b.x", "p/b/x.py": "", "p/b/y.py": "import p.a.y", "p/a/y.py": ""}
    plant(tmp_path, files)
    assert ring(tmp_path) == set()
    assert ring(tmp_path, entry) == {"p.a", "p.b"}


def test_package_has_few_entries() -> None:
    names = [path.name for path in (SOURCE / "snakepit").iterdir()]
    entries = [name for name in names if name != "__pycache__" and not name.startswith(".")]
    assert len(entries) <= MAX_ENTRIES, "put the new module into the folder of its job"


def test_each_package_says_what_it_is_for() -> None:
    for folder in {path.parent for path in modules(SOURCE).values()}:
        assert ast.get_docstring(ast.parse((folder / "__init__.py").read_text("utf-8"))), folder
