//go:build unix

package assembly_test

import (
	"context"
	"fmt"
	"math"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const hintedAdapter = `
import dataclasses, decimal, enum
from typing import Annotated, Any, Literal, TypedDict
import msgspec, numpy.typing, pydantic
from snakepit import Context, Input, tool

@dataclasses.dataclass
class Row:
    id: int
    code: str
    raw: Any

class Typed(TypedDict):
    id: int
    code: str
    raw: str

class Other(TypedDict):
    id: str
    missing: int

class Model(pydantic.BaseModel, strict=True):
    key: int = pydantic.Field(alias="id")
    code: str

class Level(enum.IntEnum):
    HIGH = 5

def offer(name, hint, **options):
    def show(x):
        return repr(x)
    show.__annotations__ = {"x": hint}
    globals()["tool_" + name] = tool(name=name, **options)(show)

for name, hint in {
    "int": int, "str": str, "any": Any, "float": float, "bool": bool, "optional": int | None,
    "either": int | str, "literal": Literal[5], "level": Level, "decimal": decimal.Decimal,
    "small": Annotated[int, msgspec.Meta(lt=3)], "row": Row, "rows": list[Row], "union": Other | Typed,
    "model": Model | None, "by_key": dict[tuple[int, int], Typed], "pair": tuple[int, str], "array": numpy.typing.NDArray[numpy.int64],
}.items():
    offer(name, hint)
offer("slow_path", int, timeout=600)
offer("in_place", int, in_place=True)

@tool
async def in_loop(**more: int):
    return repr(more["x"])

@tool(batch=2, wait=0)
def batch(x: list[int]):
    return [repr(n) for n in x]

@tool
def total(rows: Input[Row]) -> int:
    return sum(row.id for row in rows)

@tool
def following(x: int) -> dict:
    return {"x": x + 1}
`

type tagged[T any] struct {
	X T `json:"x,string"` //nolint:staticcheck // T is a number
}

type untagged[T any] struct {
	X T `json:"x"`
}

type taggedRow struct {
	ID   int64 `json:"id,string"`
	Code int   `json:"code,string"`
	Raw  int   `json:"raw,string"`
}

// longID is a number that JSON has as text.
type longID int64

func (n longID) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `"%d"`, int64(n)), nil }

// cents is a number whose text spells another one.
type cents int64

func (n cents) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `"%d.%02d"`, n/100, n%100), nil }

func TestQuotedNumberFillsTheHintOfANumberAndOfText(t *testing.T) {
	t.Parallel()
	five, row := tagged[int]{5}, taggedRow{1, 2, 3}
	cases := []struct {
		tool string
		in   any
		want string
	}{
		{"int", five, "5"},
		{"str", five, "'5'"},
		{"any", five, "'5'"},
		{"either", five, "'5'"},
		{"optional", tagged[*int]{&five.X}, "5"},
		{"optional", tagged[*int]{}, "None"},
		{"int", tagged[uint64]{math.MaxUint64}, "18446744073709551615"},
		{"float", five, "5.0"},
		{"float", tagged[float64]{1.5e21}, "1.5e+21"},
		{"float", tagged[float64]{math.Inf(1)}, "inf"},
		{"bool", tagged[bool]{false}, "False"},
		{"literal", five, "5"},
		{"level", five, "<Level.HIGH: 5>"},
		{"decimal", five, "Decimal('5')"},
		{"row", untagged[taggedRow]{row}, "Row(id=1, code='2', raw='3')"},
		{"rows", untagged[[]taggedRow]{[]taggedRow{row}}, "[Row(id=1, code='2', raw='3')]"},
		{"union", untagged[taggedRow]{row}, "{'id': 1, 'code': '2', 'raw': '3'}"},
		{"model", untagged[taggedRow]{row}, "Model(key=1, code='2')"},
		{"by_key", map[string]any{"x": map[[2]int]taggedRow{{7, 8}: row}}, "{(7, 8): {'id': 1, 'code': '2', 'raw': '3'}}"},
		{"int", untagged[longID]{5}, "5"},
		{"str", untagged[cents]{150}, "'1.50'"},
		{"pair", untagged[values.Tuple]{values.Tuple{longID(1), longID(2)}}, "(1, '2')"},
		{"array", untagged[[]longID]{[]longID{1, 2}}, "array([1, 2])"},
		{"slow_path", five, "5"},
		{"in_place", five, "5"},
		{"in_loop", five, "5"},
		{"batch", five, "5"},
	}
	for door, sp := range doorsTo(t, hintedAdapter) {
		for _, c := range cases {
			if got := resultOf[string](t, sp, c.tool, c.in); got != c.want {
				t.Errorf("%s: %s(%+v) got %s, want %s", door, c.tool, c.in, got, c.want)
			}
		}
		if got := resultOf[tagged[int]](t, sp, "following", five); got.X != 6 {
			t.Errorf("%s: the result is %d", door, got.X)
		}
		checkQuotedChunks(t, sp)
		checkWhatIsNoNumber(t, sp)
	}
}

func checkQuotedChunks(t *testing.T, sp snakepit.Caller) {
	t.Helper()
	rows := snakepit.InputOf(taggedRow{ID: 2}, taggedRow{ID: 3})
	if got := resultOf[int](t, sp, "total", nil, rows); got != 5 {
		t.Errorf("the chunks add up to %d", got)
	}
}

func checkWhatIsNoNumber(t *testing.T, sp snakepit.Caller) {
	t.Helper()
	for tool, in := range map[string]any{
		"int":   tagged[string]{"5"},
		"row":   map[string]any{"x": map[string]any{"id": "1", "code": longID(2), "raw": nil}},
		"float": untagged[cents]{150},
		"bool":  tagged[int]{1},
		"small": tagged[int]{5},
	} {
		if err := sp.Call(t.Context(), tool, in, nil); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
			t.Errorf("%s(%+v): %v", tool, in, err)
		}
	}
}

func TestQuotedNumberFillsTheNumberOfAGoFunction(t *testing.T) {
	t.Parallel()
	sp := start(t, config(t))
	double := func(_ context.Context, in untagged[int]) (int, error) { return 2 * in.X, nil }
	if err := snakepit.Handle(t.Context(), sp, "double", double); err != nil {
		t.Fatal(err)
	}
	if got := resultOf[int](t, sp, "double", tagged[int]{5}); got != 10 {
		t.Errorf("got %d", got)
	}
	if err := sp.Call(t.Context(), "double", untagged[string]{"5"}, nil); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Errorf("a text for a number: %v", err)
	}
}
