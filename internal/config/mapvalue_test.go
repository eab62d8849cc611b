package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestMapsAreReadAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		pairs []string
		want  map[string]string
	}{
		{[]string{"env=A=1,B=x=y"}, map[string]string{"A": "1", "B": "x=y"}},
		{[]string{`env={"A":"a,b","N":1.50,"T":true}`}, map[string]string{"A": "a,b", "N": "1.50", "T": "true"}},
		{[]string{"env.A=a,b=c", "env.B=", "env=C=3", "env.A.b=4"}, map[string]string{"A": "a,b=c", "B": "", "C": "3", "A.b": "4"}},
		{[]string{"env.A=1", "env=A=2", "env.A=3"}, map[string]string{"A": "3"}},
		{[]string{`env=A="quoted",B='`}, map[string]string{"A": `"quoted"`, "B": "'"}},
	} {
		got, err := set(append(c.pairs, "adapter=m.py")...)
		if err != nil {
			t.Errorf("%q: %v", c.pairs, err)
			continue
		}
		if d := cmp.Diff(c.want, got.Pools[0].Settings.Env); d != "" {
			t.Errorf("%q (-want +got):\n%s", c.pairs, d)
		}
	}
	c, err := set("adapter=m.py", "weights.team.a=2", `weights={"b":3}`, "adapter_args.path=/a,b", `adapter_args.list=[1,2]`)
	if err != nil {
		t.Fatal(err)
	}
	s := c.Pools[0].Settings
	if d := cmp.Diff(map[string]int{"team.a": 2, "b": 3}, s.Weights); d != "" {
		t.Errorf("weights (-want +got):\n%s", d)
	}
	if d := cmp.Diff(map[string]string{"path": "/a,b", "list": "[1,2]"}, s.AdapterArgs); d != "" {
		t.Errorf("adapter_args (-want +got):\n%s", d)
	}
}

func TestOneEntryOfAPoolsMapCanBeSet(t *testing.T) {
	t.Parallel()
	c := loaded(t, config.Sources{
		YAML: []byte("env: {A: shared}\npools:\n  a: {adapter: m.py}\n  a.env: {adapter: m.py, env: {B: own}}\n"),
		Flags: []config.Flag{
			{Name: "--set", Pair: "pools.a.env.C=1,2"}, {Name: "--set", Pair: "pools.a.env.env.C=3"}, {Name: "--set", Pair: "pools.a.env.slots=1"},
		},
	})
	for i, want := range []map[string]string{{"A": "shared", "C": "1,2"}, {"A": "shared", "B": "own", "C": "3"}} {
		if d := cmp.Diff(want, c.Pools[i].Settings.Env); d != "" {
			t.Errorf("pool %s (-want +got):\n%s", c.Pools[i].Name, d)
		}
	}
	if c.Env["C"] != "" || c.Pools[1].Settings.Slots != 1 {
		t.Errorf("the shared variables are %v, and the pool has %d slots", c.Env, c.Pools[1].Settings.Slots)
	}
}

func TestAPoolThatIsNotThereIsNamed(t *testing.T) {
	t.Parallel()
	if _, err := set("adapter=m.py", "pools.ml.env.TOKEN=s3cret"); err == nil || !strings.Contains(err.Error(), `"pools.ml.env.TOKEN" names no pool`) || strings.Contains(err.Error(), "s3cret") {
		t.Error(err)
	}
}

func TestAHostIsLocatedWhateverElseIsSet(t *testing.T) {
	t.Parallel()
	c, err := config.Locate(config.Sources{
		YAML:  []byte("data_dir: /state\npools:\n  ml: {adapter: m.py, slots: many}\n"),
		Flags: []config.Flag{{Name: "--set", Pair: "env.A=1"}, {Name: "--set", Pair: "env.B=2"}, {Name: "--set", Pair: "pools.ml.env.A=3"}},
	})
	if err != nil || c.DataDirectory() != "/state" {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestAMapThatIsNotUnderstoodSaysWhichFormWorks(t *testing.T) {
	t.Parallel()
	for pair, want := range map[string]string{
		"env=A=a,b":              "env.NAME=VALUE",
		`env=A="a,B=c"`:          "a comma ends the value of A",
		"env=A":                  "want name=value",
		`env={"A":[1]}`:          "A is neither text nor a number",
		`env={"A":null}`:         "A is neither text nor a number",
		`env={"A"}`:              "no JSON object",
		"env.=1":                 "no name of an environment variable",
		"env.SNAKEPIT_PLUGIN=1":  "reserved",
		"env.API_KEY=***":        "asterisks only hide",
		"weights=a=2":            "weights.NAME=VALUE",
		"weights.a=200":          "outside its range",
		"weights.a=x":            "x",
		`weights={"a":"x"}`:      "a: ",
		"slots.a=1":              "no knob is called slots.a",
		"inherit_env=all":        "* stands for all",
		"inherit_env=none":       "an empty list",
		"inherit_env=AWS_* HOME": "commas between them",
	} {
		if _, err := set("adapter=m.py", pair); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", pair, err, want)
		}
	}
}

func TestAnEntryAloneIsRefusedWhereAMapIsSetAsAWhole(t *testing.T) {
	t.Parallel()
	if _, err := file("adapter: m.py\nenv.A: 1\n"); err == nil || !strings.Contains(err.Error(), "env: {A: …}") {
		t.Errorf("in a file: %v", err)
	}
	if _, err := config.ReadOverrides("p", map[string]string{"weights.a": "2"}); err == nil || !strings.Contains(err.Error(), "weights: {a: …}") {
		t.Errorf("for all hosts: %v", err)
	}
}

func TestPasswordsInURLsAreHidden(t *testing.T) {
	t.Parallel()
	c, err := set("adapter=m.py", "env.DATABASE_URL=postgres://me:s3cr@t@db/x", "env.PLAIN=http://db:80/a", "adapter_args.db=redis://:s3cr@t@h")
	if err != nil {
		t.Fatal(err)
	}
	text := c.YAML()
	if strings.Contains(text, "s3cr") || !strings.Contains(text, "http://db:80/a") || !strings.Contains(text, "postgres://me:********@db/x") {
		t.Errorf("config show prints\n%s", text)
	}
	if _, err := file(text); err == nil || !strings.Contains(err.Error(), "DATABASE_URL: the asterisks only hide") {
		t.Errorf("the mask is taken for the value: %v", err)
	}
}

func TestMoreVariablesThanAProcessCanHaveAreRefused(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 100<<10)
	flags := []string{"adapter=m.py"}
	for i := range 21 {
		flags = append(flags, fmt.Sprintf("env.V%d=%s", i, large))
	}
	if _, err := set(flags[:20]...); err != nil {
		t.Errorf("19 variables of 100 KiB: %v", err)
	}
	if _, err := set(flags...); err == nil || !strings.Contains(err.Error(), "the 21 variables take") {
		t.Errorf("21 variables of 100 KiB: %.300v", err)
	}
	if _, err := set("adapter=m.py", "env.BIG="+large+large); err == nil || !strings.Contains(err.Error(), "BIG has 204805 bytes") {
		t.Errorf("a variable of 200 KiB: %.300v", err)
	}
}

// Each entry of a map costs the same however many there are: this would take minutes otherwise.
func TestManyEntriesOfAMapAreRead(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const many = 50_000
	var yaml strings.Builder
	yaml.WriteString("adapter: m.py\nenv:\n")
	var flags []config.Flag
	for i := range many {
		fmt.Fprintf(&yaml, " A%d: x\n", i)
		flags = append(flags, config.Flag{Name: "--set", Pair: fmt.Sprintf("env.B%d=x", i)}, config.Flag{Name: "--set", Pair: fmt.Sprintf("weights.B%d=2", i)})
	}
	c := loaded(t, config.Sources{YAML: []byte(yaml.String()), Flags: flags})
	if s := c.Pools[0].Settings; len(s.Env) != 2*many || len(s.Weights) != many {
		t.Errorf("%d variables and %d weights", len(s.Env), len(s.Weights))
	}
}
