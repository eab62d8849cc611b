"""The adapter module:NAME."""

import json

import msgspec
import pytest

from snakepit import DefinitionError, _target, _values, errors
from snakepit._tools import library as library_module
from snakepit._tools import references
from snakepit.testing import Harness


def library(name, allow=None, **options):
    arguments = {} if allow is None else {"allow": allow}
    return Harness(f"module:{name}", adapter_args=arguments, **options)


def test_functions_take_their_arguments_by_name():
    with library("math") as tools:
        assert tools.call("sqrt", x=9) == 3  # positional only
        assert tools.call("gcd", integers=[12, 18]) == 6  # *integers
        assert tools.call("isclose", a=1, b=1.1, rel_tol=0.5) is True
        with pytest.raises(errors.InvalidArgumentsError) as wrong:
            tools.call("sqrt", y=9)
    assert wrong.value.hint == "it takes x"


def test_only_allowed_and_public_names_of_the_module_itself_are_tools():
    with library("textwrap", "wrap, sh*") as tools:
        assert tools.tools == ["ref.call", "ref.free", "ref.get", "shorten", "wrap"]
    with library("json.tool") as tools:
        assert "Path" not in tools.tools
    with pytest.raises(DefinitionError, match="no public function"):
        library("textwrap", "_*")


def test_quoted_number_is_the_number_for_a_numbers_hint(tmp_path, monkeypatch):
    source = """
from typing import Annotated, Union
def show(a: int, b: float | None, c: str, d, e: int | str, f: Union[int, float, None],
         g: Annotated[int, "n"]): ...
"""
    (tmp_path / "quoting.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    show = _target.assemble(_target.find("module:quoting")).tools["show"]
    payload = msgspec.msgpack.encode(dict.fromkeys("abcdefg", msgspec.Raw(b"\xdb\0\0\0\x015")))
    _, named = show.signature.bind(_values.decode(payload), payload)
    assert named == {"a": 5, "b": 5, "c": "5", "d": "5", "e": "5", "f": 5, "g": 5}


def test_schema_comes_from_a_stub(tmp_path, monkeypatch):
    (tmp_path / "stubbed.py").write_text("def pad(text, width=8): return text.ljust(width)")
    (tmp_path / "stubbed.pyi").write_text("def pad(text: str, width: int | None = ...) -> str: ...")
    monkeypatch.syspath_prepend(tmp_path)
    toolbox = _target.assemble(_target.find("module:stubbed"))
    schema = json.loads(toolbox.tools["pad"].signature.input_schema)
    assert schema["required"] == ["text"]
    assert schema["properties"]["text"] == {"type": "string"}
    assert schema["properties"]["width"] == {
        "anyOf": [{"type": "integer"}, {"type": "null"}],
        "default": 8,
    }


def test_object_stays_for_its_session():
    with library("fractions", session="ann") as tools:
        third = tools.call("Fraction", numerator=1, denominator=3)
        assert (third["type"], third["text"]) == ("fractions.Fraction", "1/3")
        sixth = tools.call("Fraction", numerator=third, denominator=2)
        assert tools.call("ref.get", ref=sixth, name="denominator") == 6
        assert tools.call("ref.call", ref=sixth, method="as_integer_ratio") == [1, 6]
        tools.call("ref.free", ref=sixth)
        for session, gone in ("ann", sixth), ("bob", third):
            tools.session = session
            with pytest.raises(errors.InvalidArgumentsError, match="no such reference"):
                tools.call("ref.get", ref=gone)


def test_references_end_with_their_session():
    with library("fractions", session="ann") as tools:
        half = tools.call("Fraction", numerator="1/2")
        tools.close_session()
        with pytest.raises(errors.InvalidArgumentsError, match="no such reference"):
            tools.call("ref.get", ref=half)


def test_without_a_session_an_object_is_only_described():
    with library("fractions") as tools:
        assert tools.call("Fraction", numerator=2) == {"type": "fractions.Fraction", "text": "2"}


@pytest.mark.parametrize("name", ["__class__", "_numerator", "denominator"])
def test_attributes_need_the_allow_list_too(name):
    with library("fractions", "Fraction .numerator ._*", session="ann") as tools:
        half = tools.call("Fraction", numerator="1/2")
        assert tools.call("ref.get", ref=half, name="numerator") == 1
        with pytest.raises(errors.Error, match="isn't allowed"):
            tools.call("ref.get", ref=half, name=name)


def test_session_has_a_limit_of_references(monkeypatch):
    monkeypatch.setattr(references, "MAX_REFERENCES", 2)
    with library("fractions", session="ann") as tools:
        first, _ = tools.call("Fraction"), tools.call("Fraction")
        with pytest.raises(errors.Error, match="2 references"):
            tools.call("Fraction")
        tools.call("ref.free", ref=first)
        assert "$ref" in tools.call("Fraction")


def test_refused_result_leaves_no_references(monkeypatch):
    monkeypatch.setattr(references, "MAX_REFERENCES", 2)
    with library("itertools", session="ann") as tools:
        source = tools.call("repeat", args=[1])
        with pytest.raises(errors.Error, match="2 references"):
            tools.call("tee", iterable=source, n=2)
        assert "$ref" in tools.call("repeat", args=[1])


def test_long_iterator_is_refused_and_can_be_read_in_parts(monkeypatch):
    monkeypatch.setattr(library_module, "MAX_LISTED", 3)
    with library("heapq", session="ann") as tools:
        letters = tools.call("merge", iterables=["abcde"])
        for _ in range(2):
            with pytest.raises(errors.InvalidResultError, match="more than 3 items"):
                tools.call("ref.get", ref=letters)
        for limit in 0, 4:
            with pytest.raises(errors.InvalidArgumentsError, match="from 1 to 3"):
                tools.call("ref.get", ref=letters, limit=limit)
        assert tools.call("ref.get", ref=letters, limit=2) == ["a", "b"]
        assert tools.call("ref.get", ref=letters) == ["c", "d", "e"]
        assert tools.call("ref.get", ref=letters, limit=2) == []


def test_map_with_the_key_of_references_is_a_map():
    with library("copy", session="ann") as tools:
        assert tools.call("copy", x={"$ref": "#/$defs/a"}) == {"$ref": "#/$defs/a"}


def test_sparse_matrix_that_is_a_dict_stays_an_object():
    pytest.importorskip("scipy.sparse")
    with library("scipy.sparse", "dok_array .shape", session="ann") as tools:
        matrix = tools.call("dok_array", arg1=(2, 3))
        assert tools.call("ref.get", ref=matrix, name="shape") == [2, 3]


def test_refused_iterator_keeps_its_methods_and_its_items(monkeypatch):
    monkeypatch.setattr(library_module, "MAX_LISTED", 2)
    with library("io", session="ann") as tools:
        file = tools.call("StringIO", initial_value="a\nb\nc\nd\n")
        with pytest.raises(errors.InvalidResultError):
            tools.call("ref.get", ref=file)
        assert tools.call("ref.get", ref=file, limit=1) == ["a\n"]
        copy = tools.call("StringIO")
        tools.call("ref.call", ref=copy, method="writelines", args=[file])
        assert tools.call("ref.call", ref=copy, method="getvalue") == "b\nc\nd\n"
        tools.call("ref.call", ref=file, method="close")
        assert tools.call("ref.get", ref=file, name="closed") is True


def test_reference_as_a_key_is_its_object():
    class Key(dict):
        def __hash__(self):
            return 0

    with library("builtins", "repr slice list", session="ann") as tools:
        listed = Key(tools.call("list", _keep=True))
        with pytest.raises(errors.InvalidArgumentsError, match="can't be the key"):
            tools.call("repr", obj={listed: 1})
        text = Key(tools.call("repr", obj=5, _keep=True))
        got = tools.call("repr", obj={text: 1, (text, 2): 2, ("a",): 3})
        assert got == "{'5': 1, ('5', 2): 2, ('a',): 3}"


@pytest.mark.slow
def test_objects_of_real_libraries_are_used_by_reference():
    with library("networkx", "path_graph shortest_path* .add_edge", session="g") as graphs:
        assert "read_gml" not in graphs.tools
        graph = graphs.call("path_graph", n=5)
        graphs.call("ref.call", ref=graph, method="add_edge", args=[0, 3])
        assert graphs.call("shortest_path_length", G=graph, source=0, target=4) == 2
    with library("sklearn.tree", session="t") as trees:
        tree = trees.call("DecisionTreeClassifier")
        trees.call("ref.call", ref=tree, method="fit", args=[[[0], [1]], ["low", "high"]])
        assert list(trees.call("ref.call", ref=tree, method="predict", args=[[[0.9]]])) == ["high"]
    with library("PIL.Image", session="i") as images:
        image = images.call("new", mode="RGB", size=[4, 3])
        assert images.call("ref.get", ref=image, name="width") == 4
    with library("pandas", session="p") as tables:
        prices = tables.call("Series", data=[2, 4, 9], _keep=True)
        assert tables.call("ref.call", ref=prices, method="median") == 4


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:'return' in a 'finally':SyntaxWarning")  # in sympy, from 3.14
def test_functions_of_real_libraries_are_tools():
    with library("numpy.linalg") as linalg, library("sympy") as sympy:
        assert linalg.call("matrix_rank", A=[[1, 2], [2, 4]]) == 1
        assert sympy.call("isprime", n=97) is True
