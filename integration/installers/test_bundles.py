"""Versions of a deployed folder share an environment, and each runs its own code."""

import shutil

import pytest
from machine import BACKEND, own, project

WORKSPACE = '[tool.uv.workspace]\nmembers = ["lib"]\n[tool.uv.sources]\nlib.workspace = true\n'
PATH = '[tool.uv.sources]\nlib.path = "lib"\n'
EDITABLE = '[tool.uv.sources]\nlib = {path = "lib", editable = true}\n'


def deploy(machine, name, sources, *, word=None, data=None, library="", requirements=("lib",)):
    """Writes a bundle whose modules have its name as WORD, and gives its environment."""
    machine.write(
        {
            f"{name}/pyproject.toml": project("mine", *requirements, more=BACKEND + sources),
            f"{name}/src/mine.py": f"WORD = {name!r}",
            f"{name}/lib/pyproject.toml": project("lib", more=BACKEND + library),
            f"{name}/lib/lib.py": f"WORD = {word or name!r}",
            f"{name}/lib/words.txt": data or name,
        }
    )
    machine.uv("lock", cwd=name)
    return environment(machine, name)


def environment(machine, name, **fields):
    return machine.ask(cwd=name, project=".", bundle=str(machine.work / name), **fields)


def words(machine, name, *modules):
    """Gives what a worker of a bundle imports, in an environment that must be there."""
    found = environment(machine, name, source="")
    machine.env["SNAKEPIT_BUNDLE_DIR"] = str(machine.work / name)
    return [machine.word(found, module) for module in modules]


@pytest.mark.parametrize("sources", [WORKSPACE, EDITABLE], ids=["workspace", "editable path"])
def test_new_code_reuses_the_environment_and_needs_no_earlier_bundle(with_uv, sources):
    first, second = (deploy(with_uv, name, sources) for name in ("one", "two"))
    assert (second["dir"], second["built"]) == (first["dir"], False)
    assert second["lock"] == str(with_uv.work / "two/uv.lock")
    assert words(with_uv, "one", "mine", "lib") == ["one", "one"]
    shutil.rmtree(with_uv.work / "one")
    assert words(with_uv, "two", "mine", "lib") == ["two", "two"]


def test_a_copied_package_is_reused_until_any_of_its_files_changes(with_uv):
    first = deploy(with_uv, "one", PATH)
    assert deploy(with_uv, "two", PATH, word="one", data="one")["dir"] == first["dir"]
    assert deploy(with_uv, "three", PATH)["dir"] != first["dir"]
    assert words(with_uv, "two", "mine", "lib") == ["two", "one"]
    assert words(with_uv, "three", "mine", "lib") == ["three", "three"]
    with_uv.write({"four/lib/prompts/a.txt": ""})
    assert deploy(with_uv, "four", PATH, word="one", data="one")["dir"] != first["dir"]


def test_an_editable_package_with_dynamic_metadata_serves_one_bundle(with_uv):
    for name in "one", "two":
        deploy(with_uv, name, WORKSPACE)
        file = with_uv.work / name / "lib/pyproject.toml"
        file.write_text(file.read_text().replace("[project]", '[project]\ndynamic = ["readme"]'))
        assert environment(with_uv, name)["built"]


def test_another_dependency_or_lock_gives_another_environment(with_uv):
    with_uv.publish("alpha", "1.0")
    assert own(deploy(with_uv, "one", "", requirements=())) == []
    assert own(deploy(with_uv, "two", "", requirements=["alpha"])) == ["alpha==1.0"]
    with_uv.publish("alpha", "2.0")
    assert own(deploy(with_uv, "three", "", requirements=["alpha"])) == ["alpha==2.0"]
    assert own(environment(with_uv, "two", source="")) == ["alpha==1.0"]


@pytest.mark.parametrize(
    ("sources", "option", "module"),
    [
        (PATH, 'compile = "words.txt"', "made"),
        (EDITABLE, 'compile = "words.txt"', "made"),
        (EDITABLE, 'compile_in_place = "words.txt"', "made"),
    ],
    ids=[
        "made from further files",
        "editable with a copy",
        "editable that is built in place",
    ],
)
def test_an_environment_that_needs_more_than_paths_serves_one_bundle(
    with_uv, sources, option, module
):
    for name in "one", "two":
        assert deploy(with_uv, name, sources, word="same", library=f"[tool.tiny]\n{option}")[
            "built"
        ]
    assert [words(with_uv, name, module) for name in ("one", "two")] == [
        ["one"],
        ["two"],
    ]


def test_a_clone_of_the_sdk_beside_the_folder_does_not_count(with_uv):
    sources = '[tool.uv.sources]\nsnakepit-sdk = {path = "../clone", editable = true}'
    names = "one/code", "two/code"
    for name in names:
        with_uv.write({f"{name}/pyproject.toml": project("mine", "snakepit-sdk", more=sources)})
    assert [environment(with_uv, name)["built"] for name in names] == [True, False]


def test_an_editable_requirement_follows_its_bundle(either):
    built = []
    for name in "one", "two":
        files = {"requirements.txt": "-e ./lib", "lib/lib.py": f"WORD = {name!r}"}
        files["lib/pyproject.toml"] = project("lib", more=BACKEND)
        either.write({f"{name}/{file}": text for file, text in files.items()})
        bundle = either.env["SNAKEPIT_BUNDLE_DIR"] = str(either.work / name)
        found = either.ask(cwd=name, requirements="requirements.txt", bundle=bundle)
        built.append((found["built"], either.word(found, "lib")))
    assert built == [(True, "one"), (False, "two")]
