//go:build unix

package assembly_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const sized = `
import os
from snakepit import Adapter, tool

class Sized(Adapter):
    def __init__(self, name: str, size: int = 1) -> None:
        self.about = f"{name} {size}"

    @tool
    def get(self) -> str:
        return f"{self.about} {'SNAKEPIT_WORKER_ARGS' in os.environ}"
`

func TestOneClassServesTwoPoolsWithArgumentsOfTheirOwn(t *testing.T) {
	t.Parallel()
	code, python := write(t, sized), "python="+interpreter(t)
	sp := start(t, assembly.Config{Set: []string{python}, Pools: []assembly.Pool{
		{Name: "small", Adapter: code, Workers: 1, Set: []string{"adapter_args=name=small"}},
		{Name: "large", Adapter: code, Workers: 1, Set: []string{`adapter_args={"name": "a, b", "size": 9}`, "start=fork"}},
	}})
	for pool, want := range map[string]string{"small": "small 1 False", "large": "a, b 9 False"} {
		if got, err := snakepit.Call[string](t.Context(), sp, "get", nil, snakepit.Pool(pool)); err != nil || got != want {
			t.Errorf("pool %s: %q, %v; want %q", pool, got, err, want)
		}
	}
}

func TestChangedArgumentsReplaceTheWorkers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	f := newConfigFile(t)
	code := write(t, sized)
	f.write(t, "adapter: "+code+"\npool_size: 1\nadapter_args: {name: old}\n")
	sp := start(t, assembly.Config{File: f.path})
	f.write(t, "adapter: "+code+"\npool_size: 1\nadapter_args: {name: new, size: 2}\n")
	if got, err := sp.ReloadConfig(t.Context()); err != nil || len(got.Changes) != 1 || len(got.Failures) != 0 {
		t.Fatalf("%+v, %v", got, err)
	}
	if got, err := snakepit.Call[string](t.Context(), sp, "get", nil); err != nil || got != "new 2 False" {
		t.Errorf("after the reload: %q, %v", got, err)
	}
	f.write(t, "adapter: "+code+"\npool_size: 1\nadapter_args: {size: 3}\n")
	got, err := sp.ReloadConfig(t.Context())
	if err != nil || len(got.Failures) != 1 || !strings.Contains(got.Failures[0].Error(), "'name'") {
		t.Errorf("without the name: %+v, %v", got, err)
	}
	if got, err := snakepit.Call[string](t.Context(), sp, "get", nil); err != nil || got != "new 2 False" {
		t.Errorf("the old workers don't go on: %q, %v", got, err)
	}
}

func TestMissingArgumentIsNamedAtTheStart(t *testing.T) {
	t.Parallel()
	_, err := assembly.Start(t.Context(), assembly.Config{Adapter: write(t, sized), Workers: 1, Set: []string{"python=" + interpreter(t), "adapter_args=size=2"}})
	if errdefs.ReasonOf(err) != errdefs.StartFailed || !strings.Contains(err.Error(), "missing argument 'name' at adapter_args.name") {
		t.Errorf("got %v", err)
	}
}
