"""Writes docs/reference/python.md from the SDK's signatures and docstrings. Run it as a script.

It reads the source and imports nothing, so each version of Python writes the same page.
"""

import ast
import functools
import inspect
import re
import textwrap
from itertools import pairwise
from pathlib import Path

SOURCE = Path(__file__).parents[1] / "src"
PAGE = Path(__file__).parents[2] / "docs" / "reference" / "python.md"

MODULES = ("", ".errors", ".client", ".testing", ".pytest_plugin")
MODULES += (".mcp", ".telemetry", ".subprocess", ".plugin")
LAZY = {"snakepit": ["Checkpoint", "MemoryLoss", "edition"]}  # public, though not in __all__

# A topic is the docstring of a module or a class, without the first paragraph.
TOPICS = {
    "Type hints": ["_tools.hints"],
    "Declared results": ["_tools.results"],
    "Decorators and overrides": ["_tools.marked"],
    "Batch tools": ["_calls.batch"],
    "Cached tools": ["_calls.cachedrun"],
    "Modules as adapters": ["_tools.library"],
    "The result of a cell": ["_interpreter.results:Result", "_interpreter.cellrun"],
    "What a cell can contain": ["_interpreter.confined.cell"],
    "Settings that survive a sleep": ["_interpreter.confined.settings"],
    "Rollbacks": ["_interpreter.confined.takeover"],
}
INTRODUCTION = """# Python reference

<!-- Generated from the docstrings by python/tests/api_reference.py. Don't edit. -->

The public API of the Python SDK. [Adapters](../adapters.md), [Sessions](../sessions.md) and
[The interpreter](../interpreter.md) are the guides."""

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
SECTION = re.compile(r"(Args|Attributes|Returns|Yields|Raises):\n")
FOR_THE_SDK = re.compile(r"Made by the SDK|; for the SDK")


@functools.cache
def tree(module):
    """Gives a module's syntax tree, or None if the module isn't the SDK's."""
    path = SOURCE.joinpath(*module.split("."))
    for file in (path / "__init__.py", path.with_suffix(".py")):
        if file.exists():
            return ast.parse(file.read_text(encoding="utf-8"))
    return None


def assigned(statement):
    """Gives the name to which a statement assigns, also as an attribute of self."""
    match statement:
        case ast.Assign(targets=[target]) | ast.AnnAssign(target=target):
            return ast.unparse(target).removeprefix("self.")
    return None


def find(module, name):
    """Follows imports to a definition. Gives its module and node, or None outside the SDK."""
    if tree(module) is None:
        return None
    for node in reversed(tree(module).body):  # overloads come before the implementation
        if name in (getattr(node, "name", None), assigned(node)):
            return module, node
    for node in ast.walk(tree(module)):
        if isinstance(node, ast.ImportFrom) and name in (alias.name for alias in node.names):
            return None if node.module == module else find(node.module, name)
    return None


def section(title, body):
    if title in ("Returns", "Yields"):
        return f"{title}: {' '.join(body.split())}"
    items = re.split(r"\n(?=\S)", textwrap.dedent(body))
    pairs = (" ".join(item.split()).partition(": ") for item in items)
    listed = "\n".join(f"- `{name}`: {text}" for name, _, text in pairs)
    return f"Raises:\n\n{listed}" if title == "Raises" else listed


def markdown(docstring):
    """Converts literal blocks, double backquotes and the sections of Google's style."""
    parts = []
    for block in re.split(r"\n\n+(?=\S)", docstring):
        text, is_literal, code = block.partition("::\n\n")
        text = text.replace("``", "`")
        if is_literal:
            language = "text" if "──" in code else "python"
            parts += [text and text + ":", f"```{language}\n{textwrap.dedent(code)}\n```"]
        elif found := SECTION.match(text):
            parts.append(section(found[1], text[found.end() :]))
        else:
            parts.append(text)
    return "\n\n".join(filter(None, parts))


def described(node):
    return markdown(ast.get_docstring(node) or "")


def signature(function, name):
    """Writes a signature, with a line for each parameter if it's long."""
    parameters = re.sub(r"^(self|cls)(, /)?(, |$)", "", ast.unparse(function.args))
    parameters = re.sub(r"(?<=\S)=(?=\S)", " = ", parameters)
    result = "" if function.name == "__init__" else f" -> {ast.unparse(function.returns)}"
    head = f"async {name}" if isinstance(function, ast.AsyncFunctionDef) else name
    if len(head + parameters + result) > 96:
        lines = re.sub(r", (?=\*|/|\w+: )", ",\n    ", parameters)
        parameters = f"\n    {lines},\n"
    return f"```python\n{head}({parameters}){result}\n```"


def attributes(body, *, has_fields=True):
    """Lists the public fields of a class, or the documented attributes that __init__ sets."""
    for statement, after in pairwise([*body, None]):
        name = assigned(statement)
        if name is None or name.startswith("_"):
            continue
        has_doc = isinstance(after, ast.Expr) and isinstance(after.value, ast.Constant)
        doc = " ".join(markdown(inspect.cleandoc(after.value.value)).split()) if has_doc else ""
        if ast.unparse(statement).startswith("self."):
            if doc:
                yield f"- `{name}`: {doc}"
        elif has_fields:
            yield f"- `{ast.unparse(statement)}`{doc and ': '}{doc}"


def members(module, node):
    """Gives the body of a class, and then those of its bases that have no entry of their own."""
    yield from node.body
    for base in node.bases:
        found = find(module, ast.unparse(base))
        if found and found[1].name not in public_names():
            yield from members(*found)


def class_entry(module, node):
    body = list(members(module, node))
    methods = {}
    for method in body:
        if isinstance(method, FUNCTIONS):
            methods.setdefault(method.name, method)  # a property's getter comes first
    bases = [name for name in map(ast.unparse, node.bases) if name in public_names()]
    yield from (f"Derives from `{base}`." for base in bases)
    yield described(node)
    fields = list(attributes(body))
    if constructor := methods.get("__init__"):
        fields += attributes(constructor.body, has_fields=False)
        if described(constructor) and not FOR_THE_SDK.search(described(constructor)):
            yield from (signature(constructor, node.name), described(constructor))
    yield "\n".join(fields)
    for name, method in methods.items():
        if name.startswith("_") or not described(method) or FOR_THE_SDK.search(described(method)):
            continue
        yield f"#### {node.name}.{name}"
        if any(ast.unparse(d).endswith("property") for d in method.decorator_list):
            yield f"```python\n{name}: {ast.unparse(method.returns)}\n```"
        else:
            yield signature(method, name)
        yield described(method)


def exported(module):
    return sorted(ast.literal_eval(find(module, "__all__")[1].value) + LAZY.get(module, []))


@functools.cache
def public_names():
    return {name for suffix in MODULES for name in exported("snakepit" + suffix)}


def module_entry(module):
    yield from (f"## {module}", described(tree(module)))
    for name in exported(module):
        home, node = find(module, name) or (None, None)
        if isinstance(node, ast.ClassDef):
            yield from (f"### {module}.{name}", *class_entry(home, node))
        elif isinstance(node, FUNCTIONS):
            yield from (f"### {module}.{name}", signature(node, name), described(node))


def topic(source):
    module, _, name = f"snakepit.{source}".partition(":")
    node = find(module, name)[1] if name else tree(module)
    return markdown(ast.get_docstring(node).split("\n\n", 1)[1])


def links(titles):
    anchors = (title.lower().replace(".", "").replace(" ", "-") for title in titles)
    return ", ".join(f"[{title}](#{a})" for title, a in zip(titles, anchors, strict=True))


def page():
    modules = ["snakepit" + suffix for suffix in MODULES]
    parts = [INTRODUCTION, f"Modules: {links(modules)}.", f"Topics: {links(TOPICS)}."]
    for module in modules:
        parts += module_entry(module)
    for title, sources in TOPICS.items():
        parts += [f"## {title}", *map(topic, sources)]
    return "\n\n".join(filter(None, parts)) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
