"""The one pickler, and what a memory does about values that don't load."""

import ast
import tomllib

import cloudpickle
from packaging.requirements import Requirement

from test_layout import SOURCE, modules, named


def test_one_module_imports_cloudpickle():
    def reaches(path):
        nodes = ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        texts = [node.value for node in nodes if isinstance(node, ast.Constant)]  # for sys.modules
        names = [*named(path, "snakepit"), *(text for text in texts if isinstance(text, str))]
        return any(name.partition(".")[0] == "cloudpickle" for name in names)

    users = [module for module, path in modules(SOURCE).items() if reaches(path)]
    assert users == ["snakepit._sessions.pickling.cloud"]


def test_no_later_cloudpickle_than_the_tested_one_is_allowed():
    project = tomllib.loads((SOURCE.parent / "pyproject.toml").read_text("utf-8"))["project"]
    (allowed,) = (r for r in map(Requirement, project["dependencies"]) if r.name == "cloudpickle")
    assert cloudpickle.__version__ in allowed.specifier
    assert "3.2" not in allowed.specifier  # read its changes before you allow it
