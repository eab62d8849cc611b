"""A hook that is written as a module's function keeps the adapter from starting."""

import pytest

from snakepit import DefinitionError
from snakepit.testing import Harness

HEAD = "import atexit\nfrom snakepit import Adapter, tool\n@tool\ndef one(): return 1\n"
HOOKS = [
    "on_session_open(session)",
    "on_session_restore(session, saved)",
    "on_session_save(session)",
    "on_session_close(session, moved)",
    "on_memory_migrate(session, checkpoint)",
]
CLASS = "class A(Adapter):\n    @tool\n    def two(self): ...\n"


@pytest.fixture
def load(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)

    def load(source, name=""):
        (tmp_path / "stray.py").write_text(HEAD + source)
        Harness(f"{tmp_path / 'stray.py'}{name}").close()

    return load


@pytest.mark.parametrize("kind", ["def", "async def"])
@pytest.mark.parametrize("hook", [*HOOKS, "setup()", "close()"])
def test_function_with_the_name_of_a_hook_is_refused(load, hook, kind):
    name = hook.partition("(")[0]
    for beside in "", CLASS:
        with pytest.raises(DefinitionError, match=rf"would never run.*`def {name}\(self"):
            load(f"{beside}{kind} {hook}: ...")


@pytest.mark.parametrize("hook", HOOKS)
def test_function_beside_a_named_class_is_refused(load, hook):
    with pytest.raises(DefinitionError, match="would never run"):
        load(f"{CLASS}def {hook}: ...", ":A")


@pytest.mark.parametrize(
    "source",
    [
        "def setup(): ...\nsetup()",
        "def close(connection): ...",
        "@atexit.register\ndef close(): ...",
        "@tool\ndef setup(): ...",
        "from os import close",
        f"def {HOOKS[0]}: ...\nclass A(Adapter): on_session_open = staticmethod(on_session_open)",
    ],
)
def test_function_that_has_another_use_stays(load, source):
    load(source)


def test_misspelt_hook_for_the_memory_is_refused(load):
    with pytest.raises(DefinitionError, match="did you mean on_memory_migrate"):
        load(f"{CLASS}    def on_memory_migration(self, session, checkpoint): ...")
