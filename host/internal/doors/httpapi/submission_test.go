package httpapi_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestMalformedSubmissionIsRefusedWithItsFault(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	for body, want := range map[string]string{
		``:                                   "names no tool",
		`null`:                               "names no tool",
		`[]`:                                 "JSON array",
		`{"tool": "echo"`:                    "unexpected EOF",
		`{"tool": "echo"} {}`:                "goes on",
		`{"tool": "echo", "delay": 5}`:       `unknown field "delay"`,
		`{"tool": "echo", "after": "soon"}`:  "number of seconds",
		`{"tool": "echo", "after": ""}`:      "number of seconds",
		`{"tool": "echo", "at": ""}`:         "with its offset",
		`{"tool": "echo", "after": -1}`:      "number of seconds",
		`{"tool": "echo", "every": 1e300}`:   "number of seconds",
		`{"tool": "echo", "timeout": true}`:  "number of seconds",
		`{"tool": "echo", "at": "tomorrow"}`: "with its offset",
		`{"tool": "echo", "at": 17}`:         "at can't be this JSON number",
		`{"tool": "echo", "attempts": -1}`:   "attempts can't be",
		`{"tool": "echo", "arguments": [1]}`: "one JSON object",
	} {
		if p := d.send("shop", "POST /v1/jobs", body).wantProblem(t, http.StatusBadRequest, errdefs.InvalidArguments); !strings.Contains(p.Detail, want) {
			t.Errorf("%s: %s", body, p.Detail)
		}
	}
	for _, route := range []string{"POST /v1/jobs?after=1h", "GET /v1/jobs?state=late", "GET /v1/jobs?limit=-1"} {
		d.send("shop", route, `{"tool": "echo"}`).wantProblem(t, http.StatusBadRequest, errdefs.InvalidArguments)
	}
}

func TestSubmissionHasTheBodyLimitOfItsToken(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), access.Token{Name: "small", Role: access.Call, MaxBody: 1 << 10}, access.Token{Name: "large", Role: access.Call, MaxBody: 32 << 20})
	body := `{"tool": "echo", "arguments": {"value": "` + strings.Repeat("x", 17<<20) + `"}}`
	for _, c := range [][3]string{{"small", body[:2<<10], "the body has more than 1024"}, {"large", body, "the job's arguments have"}} {
		if p := d.send(c[0], "POST /v1/jobs", c[1]).wantProblem(t, http.StatusRequestEntityTooLarge, errdefs.PayloadTooLarge); !strings.Contains(p.Detail, c[2]) {
			t.Errorf("%s: %s", c[0], p.Detail)
		}
	}
}
