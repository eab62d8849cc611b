package snakepit_test

import (
	"strings"
	"sync"
	"testing"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type (
	// Hidden is exported, and its field isn't.
	Hidden   struct{ dryRun bool }
	shown    struct{ DryRun bool }
	asItSays struct{ text string }
)

func (a asItSays) MarshalJSON() ([]byte, error) { return []byte(a.text), nil }

func TestArgumentsWithoutAnExportedFieldAreRefused(t *testing.T) {
	t.Parallel()
	var held any = Hidden{}
	for _, in := range []any{Hidden{dryRun: true}, &Hidden{}, &held, struct{ Hidden }{}, struct{ *Hidden }{}, struct{ *shown }{}, new(sync.Map)} {
		_, err := snakepit.EncodeArgs(in)
		if errdefs.ReasonOf(err) != errdefs.InvalidArguments || !strings.Contains(errdefs.Of(err).Hint, "capital letter") {
			t.Errorf("%T: %v", in, err)
		}
	}
	for _, in := range []any{struct{}{}, struct{ _ int }{}, struct{ shown }{}, asItSays{"{}"}, new(emptypb.Empty), map[string]any{"a": struct{}{}}} {
		if _, err := snakepit.EncodeArgs(in); err != nil {
			t.Errorf("%T: %v", in, err)
		}
	}
}
