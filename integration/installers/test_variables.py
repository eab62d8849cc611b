"""The variables and options of pip and uv that meet the builder's own flags."""

import pytest
from machine import own, project, script

DEV = '[dependency-groups]\ndev = ["beta"]\n'


@pytest.mark.parametrize(
    "variables",
    [
        "MANAGED_PYTHON=1 NO_SYNC=1 ONLY_INSTALL_LOCAL=1 DEV=1 ISOLATED=1 NO_PROJECT=1",
        "PYTHON_PREFERENCE=only-managed ONLY_INSTALL_PROJECT=1 NO_DEFAULT_GROUPS=1 DEV=1",
        "NO_MANAGED_PYTHON=1 ONLY_INSTALL_WORKSPACE=1 SYSTEM_PYTHON=1 FROZEN=1 PYTHON=3.9",
    ],
)
def test_no_variable_keeps_uv_from_filling_the_environment(with_uv, variables):
    with_uv.publish("alpha", "1.0")
    with_uv.publish("beta", "1.0")
    more = '[tool.uv]\npython-preference = "only-managed"\nresolution = "highest"'
    with_uv.write({"pyproject.toml": project("mine", more=DEV + more)})
    with_uv.write({"a.py": script("alpha", more=more)})
    with_uv.env |= dict(f"UV_{variable}".split("=") for variable in variables.split())
    for pool, name in ({"project": "."}, "beta"), ({"script": "a.py"}, "alpha"):
        built = with_uv.ask(**pool)
        assert (own(built), built.get("warning")) == ([f"{name}==1.0"], None)
        with_uv.run(f"{built['dir']}/bin/python", "-c", "import snakepit")


def test_no_variable_leads_pip_to_another_place(bare):
    bare.publish("alpha", "1.0")
    bare.env |= {"PIP_TARGET": str(bare.root / "far"), "PIP_USER": "1", "PIP_DRY_RUN": "1"}
    assert bare.word(bare.ask(packages=["alpha"]), "alpha") == "public"


@pytest.mark.parametrize("variable", ["UV_NO_DEV=1", "UV_NO_GROUP=a dev", "UV_NO_DEFAULT_GROUPS=1"])
def test_a_list_leaves_out_the_group_dev_as_uv_sync_does(either, variable):
    either.publish("alpha", "1.0")
    either.publish("beta", "1.0")
    either.write({"pyproject.toml": project("mine", more=DEV)})
    name, value = variable.split("=")
    either.env[name] = value
    built = either.ask(project=".", packages=["alpha"], setup=True)
    assert own(built) == ["alpha==1.0"]
    del either.env[name]
    assert either.ask(project=".", packages=["alpha"], source="") == {**built, "built": False}


def test_what_one_start_left_out_is_there_for_the_next(with_uv):
    with_uv.publish("beta", "1.0")
    with_uv.write({"pyproject.toml": project("mine", more=DEV), ".python-version": "3.1"})
    with_uv.env["UV_NO_GROUP"] = "dev"
    assert own(with_uv.ask(project=".")) == []
    del with_uv.env["UV_NO_GROUP"]
    built = with_uv.ask(project=".")
    assert (own(built), "names Python 3.1," in built["warning"]) == (["beta==1.0"], True)
