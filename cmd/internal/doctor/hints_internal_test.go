package doctor

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestParameterThatNoCallerCanFillIsNotSaidToTakeAnything(t *testing.T) {
	t.Parallel()
	var found []Finding
	Doctor{Report: func(f Finding) { found = append(found, f) }}.schemas([]driver.Tool{
		{Name: "apply", InputSchema: `{"$comment": "can't be called: its parameter 'f' has no default", "properties": {"f": {}}}`},
	})
	if len(found) != 1 || found[0].Status == Warning {
		t.Errorf("found %+v", found)
	}
}

func TestOnlyToolsWithFaultyHintsAreNamed(t *testing.T) {
	t.Parallel()
	var found []Finding
	Doctor{Report: func(f Finding) { found = append(found, f) }}.hints([]driver.Tool{
		{Name: "add", InputSchema: `{"type": "object", "$comment": "adds"}`},
		{Name: "bare"},
		{Name: "apply", InputSchema: `{"$comment": "can't be called: its parameter 'f' has no default"}`},
		{Name: "sum", InputSchema: `{"$comment": "ignores a part of the hint of 'xs'"}`},
	})
	if len(found) != 2 {
		t.Fatalf("found %+v", found)
	}
	for i, want := range []string{"apply can't be called: its parameter 'f'", "sum ignores a part of the hint of 'xs'"} {
		if found[i].Status != Warning || !strings.HasPrefix(found[i].Found, want) {
			t.Errorf("found %+v, want %q", found[i], want)
		}
	}
}
