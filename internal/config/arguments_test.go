package config_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/config"
)

func TestAdapterArgumentsOfAPoolAreAddedToTheSharedOnes(t *testing.T) {
	t.Parallel()
	c, err := file(`adapter_args: {device: cpu, size: 1}
pools:
  small: {adapter: m.py, adapter_args: {name: small, version: 1.10, on: yes, none: null}}
  large: {adapter: m.py, adapter_args: {size: 2, nested: {b: [1, "2", null, true, 1.50, $$5, "${HOME}"], a: <x>}}}
  json: {adapter: m.py, adapter_args: '{"text": "a,b", "list": [1, 2], "n": 3}'}
`, "HOME=/root")
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []map[string]string{
		{"device": "cpu", "size": "1", "name": "small", "version": "1.10", "on": "yes", "none": "null"},
		{"device": "cpu", "size": "2", "nested": `{"a":"<x>","b":[1,"2",null,true,1.50,"$5","/root"]}`},
		{"device": "cpu", "size": "1", "text": "a,b", "list": "[1,2]", "n": "3"},
	} {
		if d := cmp.Diff(want, c.Pools[i].Settings.AdapterArgs); d != "" {
			t.Errorf("pool %s (-want +got):\n%s", c.Pools[i].Name, d)
		}
	}
	again, err := file(c.YAML())
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(c.Pools[1].Settings, again.Pools[1].Settings); d != "" {
		t.Errorf("what show prints is read as something else:\n%s", d)
	}
}

func TestSecretsAmongArgumentsAreHidden(t *testing.T) {
	t.Parallel()
	c, err := set("adapter=m.py", `adapter_args={"name": "shown", "api_key": "s3cret", "db": [{"user": "u", "password": "s3cret"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	if text := c.YAML(); strings.Contains(text, "s3cret") || !strings.Contains(text, "name: shown") {
		t.Errorf("config show prints\n%s", text)
	}
	for _, pair := range []string{`adapter_args={"api_key": "s3cret"`, "adapter_args=api_key=a,s3cret", "adapter_args=api_key=s3cret\x01"} {
		if _, err := set(pair); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: %v", pair, err)
		}
	}
}

func TestArgumentsThatNoWorkerCanGetAreRefused(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat("[", 40) + strings.Repeat("]", 40)
	for want, text := range map[string]string{
		"65":                  "adapter_args: {a: " + strings.Repeat("x", 64<<10) + "}\n",
		"is no name":          "adapter_args: {a b: 1}\n",
		"nested deeper":       "adapter_args: {a: " + deep + "}\n",
		"aliases can't stand": "adapter_args: {a: &x [1], b: [*x]}\n",
		"stands there twice":  "adapter_args: {a: {b: 1, b: 2}}\n",
		"asterisks only hide": "adapter_args: {password: '********'}\n",
		"want a map":          "adapter_args: [1]\n",
	} {
		if _, err := file(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: got %v, want %q", text, err, want)
		}
	}
	if got := config.ArgumentsJSON(map[string]string{"b": "1", "a": "é"}); got != `{"a":"é","b":"1"}` {
		t.Errorf("the worker gets %s", got)
	}
}
