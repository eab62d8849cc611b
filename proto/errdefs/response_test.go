package errdefs_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestAWorkerChoosesOnlyAnErrorsStatusAndSafeHeaders(t *testing.T) {
	t.Parallel()
	headers := map[string]string{"retry-after": "3", "Set-Cookie": "a=b", "X-Accel-Redirect": "/x", "X-Error": "a\r\nb: c", "Allow\n": "GET"}
	for chosen, want := range map[uint32]int{0: 404, 200: 404, 302: 404, 410: 410, 599: 599, 600: 404} {
		e := errdefs.FromProto(&snakepitv1.Error{Reason: "not_found", Response: &snakepitv1.ErrorResponse{Status: chosen, Headers: headers}})
		if got := errdefs.HTTPStatus(e); got != want || !maps.Equal(e.Response.Headers, map[string]string{"retry-after": "3"}) {
			t.Errorf("status %d became %d, with %q", chosen, got, e.Response.Headers)
		}
	}
}

func TestFaultsAndAResponseAreCutToFitATrailer(t *testing.T) {
	t.Parallel()
	e := errdefs.New(errdefs.InvalidArguments, "wrong")
	e.Faults = &errdefs.Faults{List: slices.Repeat([]errdefs.Fault{{Path: "$.a", Detail: strings.Repeat("x", 500)}}, 60)}
	e.Response = &errdefs.Response{Status: 400, Data: strings.Repeat("1", 10<<10)}
	whole := errdefs.Of(errdefs.FromStatus(errdefs.ToWholeStatus(e)))
	if f := errdefs.FaultsOf(whole); len(f.List) != 50 || !f.More || whole.Response.Data != e.Response.Data {
		t.Errorf("the whole error has %d faults, more: %v", len(f.List), f.More)
	}
	short := errdefs.Of(errdefs.FromStatus(errdefs.ToStatus(e)))
	if f := errdefs.FaultsOf(short); len(f.List) == 0 || len(f.List) > 10 || !f.More || errdefs.HTTPStatus(short) != 400 || short.Response.Data != "" {
		t.Errorf("the short error has %d faults, and %+v", len(f.List), short.Response)
	}
}
