package main

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
)

func TestPlantedFaultsInTheProgramAreFound(t *testing.T) {
	t.Parallel()
	was := description{
		"command pit": "a command", "command pit feed": "a command", "command pit feed all": "a command",
		"flag pit --data": "string", "flag pit feed --data": "string", "flag pit feed --times": "int", "flag pit feed -t": "--times",
		"knob wait": "1s unless set", "knob wait=1": "1s", "knob SNAKEPIT_WAIT=1": "1s", "knob pools.a.wait=1": "1s", "knob wait=10m": "10m",
		"knob wait_ms": "1s unless set", "knob wait_ms=1": "1ms",
	}
	for name, tt := range map[string]struct {
		change func(d description)
		want   string
	}{
		"nothing":            {func(description) {}, ""},
		"what is new":        {func(d description) { d["flag pit --new"], d["knob new"], d["knob wait=20m"] = "int", "1", "20m" }, ""},
		"a command":          {func(d description) { drop(d, "command pit feed", "flag pit feed") }, "command pit feed"},
		"a flag":             {func(d description) { drop(d, "flag pit feed --times") }, "flag pit feed --times"},
		"a flag of all":      {func(d description) { drop(d, "flag pit --data", "flag pit feed --data") }, "flag pit --data"},
		"a flag's shorthand": {func(d description) { drop(d, "flag pit feed -t") }, "flag pit feed -t"},
		"a flag's kind":      {func(d description) { d["flag pit feed --times"] = "string" }, "flag pit feed --times"},
		"a knob": {func(d description) {
			drop(d, "knob wait=", "knob SNAKEPIT_WAIT=", "knob pools.a.wait=")
			delete(d, "knob wait")
		}, "knob wait"},
		"a knob's alias":    {func(d description) { drop(d, "knob wait_ms") }, "knob wait_ms"},
		"a knob's default":  {func(d description) { d["knob wait"] = "2s unless set" }, "knob wait"},
		"a knob's range":    {func(d description) { drop(d, "knob wait=10m") }, "knob wait=10m"},
		"a knob's variable": {func(d description) { drop(d, "knob SNAKEPIT_WAIT") }, "knob SNAKEPIT_WAIT=1"},
		"an alias's unit":   {func(d description) { d["knob wait_ms=1"] = "1s" }, "knob wait_ms=1"},
		"a knob's unit": {func(d description) {
			d["knob wait=1"], d["knob SNAKEPIT_WAIT=1"], d["knob pools.a.wait=1"] = "1m", "1m", "1m"
		}, "knob wait=1"},
		"a knob of the pools": {func(d description) { drop(d, "knob pools.a.wait") }, "knob pools.a.wait=1"},
	} {
		is := maps.Clone(was)
		tt.change(is)
		if faults := lost(was, is); tt.want == "" && len(faults) > 0 || tt.want != "" && (len(faults) != 1 || faults[0].name != tt.want) {
			t.Errorf("%s: found %q, want %q", name, faults, tt.want)
		}
	}
}

// drop removes whatever begins with one of these.
func drop(d description, prefixes ...string) {
	for name := range d {
		for _, prefix := range prefixes {
			if strings.HasPrefix(name, prefix) {
				delete(d, name)
			}
		}
	}
}

func TestLostRouteOperationOrMetricIsNamedOnce(t *testing.T) {
	t.Parallel()
	describe := func(document string) description {
		d := description{"route GET /v1/pit": "for the role read", "metric feeds": "a counter", "metric feeds pool": "a label"}
		var parsed any
		if err := json.Unmarshal([]byte(document), &parsed); err != nil {
			t.Fatal(err)
		}
		d.addDocument("openapi", parsed)
		return d
	}
	const document = `{"paths": {"/feed": {"operationId": "feed", "summary": "Feeds.", "parameters": [{"name": "A", "in": "header"}]}}}`
	for name, tt := range map[string]struct{ old, new, dropped, want string }{
		"prose":               {old: "Feeds.", new: "Gives food."},
		"one more parameter":  {old: `[{`, new: `[{"name": "B", "in": "query"}, {`},
		"an operationId":      {old: `"feed"`, new: `"pit.feed"`, want: "openapi paths /feed operationId"},
		"a path":              {old: "/feed", new: "/nourish", want: "openapi paths /feed"},
		"a parameter":         {old: `"A"`, new: `"B"`, want: "openapi paths /feed parameters A"},
		"a route":             {dropped: "route", want: "route GET /v1/pit"},
		"a metric, and label": {dropped: "metric", want: "metric feeds"},
		"a label":             {dropped: "metric feeds pool", want: "metric feeds pool"},
	} {
		is := describe(strings.Replace(document, tt.old, tt.new, 1))
		if tt.dropped != "" {
			drop(is, tt.dropped)
		}
		if faults := lost(describe(document), is); tt.want == "" && len(faults) > 0 || tt.want != "" && (len(faults) != 1 || faults[0].name != tt.want) {
			t.Errorf("%s: found %q, want %q", name, faults, tt.want)
		}
	}
}

const changelog = "# Changelog\n\n## Unreleased\n\nSet `wait: 1s`.\n\n## 1234567\n\nSet `slots`.\n"

func TestExceptionAllowsItsFaultAndNoOther(t *testing.T) {
	t.Parallel()
	found := []fault{{"knob wait", "is 2s, was 1s"}}
	for list, want := range map[string]string{
		"":                                   "is 2s, was 1s",
		"# knob wait # Set `wait: 1s`":       "is 2s, was 1s",
		`edit a.md "a" "b" # Set ` + "`wait": "is 2s, was 1s",
		"knob wait # Set `wait: 1s`":         "",
		"knob wait # Set `wait: 1s`\nknob gone # Set `wait: 1s`": "remove " + allowedFile + ":2",
	} {
		exceptions, err := parseExceptions(list, changelog)
		if err != nil {
			t.Fatal(err)
		}
		left := without(found, exceptions)
		if want == "" && len(left) > 0 || want != "" && (len(left) != 1 || !strings.Contains(left[0].text, want)) {
			t.Errorf("%q leaves %q, want %q", list, left, want)
		}
	}
}

func TestExceptionNeedsAStepOfTheChangelogsNewestSection(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"knob wait", "knob wait # it was too short", "knob wait # Set `slots`"} {
		if _, err := parseExceptions("# a comment\n"+line, changelog); err == nil || !strings.Contains(err.Error(), allowedFile+":2") {
			t.Errorf("%q: got %v, want an error that names the line", line, err)
		}
	}
}

func TestEditTakesAStepInAnExample(t *testing.T) {
	t.Parallel()
	released := manual{"docs/a.md": "$ snakepit serve\nready\n"}
	got, err := released.edited([]exception{{what: "knob wait"}, {what: `edit docs/a.md "serve\n" "serve --set wait=1s\n"`}})
	if want := "$ snakepit serve --set wait=1s\nready\n"; err != nil || got["docs/a.md"] != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	for _, edit := range []string{`edit docs/a.md "stop" "halt"`, `edit docs/b.md "serve" "run"`, "edit docs/a.md serve"} {
		if _, err := released.edited([]exception{{what: edit, where: "list:1"}}); err == nil || !strings.Contains(err.Error(), "list:1") {
			t.Errorf("%s: got %v, want an error that names the line", edit, err)
		}
	}
}
