package doctor

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/driver"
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

func TestOnlyAToolThatCannotBeCalledIsNamed(t *testing.T) {
	t.Parallel()
	var found []Finding
	Doctor{Report: func(f Finding) { found = append(found, f) }}.uncallable([]driver.Tool{
		{Name: "add", InputSchema: `{"type": "object", "$comment": "adds"}`},
		{Name: "bare"},
		{Name: "apply", InputSchema: `{"$comment": "can't be called: its parameter 'f' has no default"}`},
	})
	if len(found) != 1 || found[0].Status != Warning || !strings.HasPrefix(found[0].Found, "apply can't be called: its parameter 'f'") {
		t.Errorf("found %+v", found)
	}
}
