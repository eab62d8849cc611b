package toolhints_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

func TestHintsAreReadOnlyFromTheRootOfAWellFormedSchema(t *testing.T) {
	t.Parallel()
	for schema, want := range map[string]toolhints.Hints{
		``: {},
		`{"x-snakepit":{"title":"Sum","read_only":true,"later":1}}`: {Title: "Sum", ReadOnly: true},
		`{"properties":{"x-snakepit":{"read_only":true}}}`:          {},
		`{"x-snakepit":{"read_only":true,"title":1}}`:               {},
		`{"x-snakepit":`: {},
	} {
		if got := toolhints.Of(driver.Tool{InputSchema: schema}); got != want {
			t.Errorf("%s: got %+v, want %+v", schema, got, want)
		}
	}
}
