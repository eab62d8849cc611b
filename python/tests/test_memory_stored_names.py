"""Stored checkpoints call these functions of the SDK, so each keeps its place and its arity."""

import importlib
import inspect
import sys

import pytest

OF_MEMORY = {
    "copies": {"make_class": 3, "make_function": 4, "fill_function": 2},
    "dicts": {"fill_dict": 2, "fill_namespace": 2},
    "enums": {"make_enum": 6, "fill_members": 2, "fill_enum": 2},
    "exceptions": {
        "make": 1,
        "make_group": 3,
        "fill": 2,
        "fill_with_own_state": 2,
        "fill_with_notes": 2,
    },
    "methods": {"set_methods": 2, "fill_class": 2},
    "modules": {"load": 2},
    "names": {"find": 3},
    "needs": {"bind": 2},
    "ofworker": {"find_adapter": 0, "find_marker": 2, "find_path": 2},
    "records": {
        "find_member": 3,
        "make_flags": 3,
        "make_tuple": 2,
        "make_struct": 2,
        "fill_dataclass": 2,
    },
    "shapes": {"check": 2},
    "symbolic": {"make_expression": 2, "make_polynomial": 4},
    "tables": {"fill_array": 2},
    "wrappers": {"make_cache": 2, "make_dispatcher": 0, "fill_dispatcher": 2, "make_descriptor": 2},
}
OF_INTERPRETER = {
    "attributes": {"fill": 2},
    "classes": {"make_class": 3, "fill_class": 2},
    "hostlink": {"host_of_this_process": 0},
    "losses": {"make_alias": 3, "fill_image": 2},
    "moduleobjects": {"find": 2},
    "objects": {"make_keyed": 2, "make_value": 4, "fill": 2, "fill_items": 2, "fill_with_own": 2},
    "paths": {"in_folder": 1, "map_file": 5, "view_of": 4},
    "polarsframes": {"make_slice": 2, "make_series": 3},
    "reducers": {"namespace": 0, "load_code": 2, "make_function": 2, "make_function_of_module": 3},
    "views": {"fill_read_only": 2},
}
only_linux = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the interpreter")


@pytest.mark.parametrize(
    ("package", "modules"),
    [
        ("_sessions.memory", OF_MEMORY),
        pytest.param("_interpreter.confined", OF_INTERPRETER, marks=only_linux),
    ],
)
def test_functions_that_checkpoints_name_take_their_arguments(package, modules):
    for module, arities in modules.items():
        found = importlib.import_module(f"snakepit.{package}.{module}")
        for name, arity in arities.items():
            assert len(inspect.signature(getattr(found, name)).bind(*range(arity)).args) == arity
