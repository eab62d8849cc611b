package config_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
)

func TestDeployedPoolInheritsTheSharedKnobsAndNotTheCode(t *testing.T) {
	t.Parallel()
	c, err := config.Load(config.Sources{
		File: "node.yaml", YAML: []byte("packages: [numpy]\nenv: {A: node, B: node}\npools: {ml: {adapter: old.py, slots: 3}, own: {adapter: own.py}}"),
		Environ:   []string{"SNAKEPIT_POOL_SIZE=9", "SNAKEPIT_PYTHON=/opt/python", "B=folder"},
		Overrides: config.Overrides{"ml": {"queue_size": "7"}},
		Deployed: config.Deployed{
			File: "app/snakepit.yaml", Pools: []string{"ml"},
			YAML: []byte("node: laptop\npool_size: 2\nqueue_size: 1\nenv: {B: '${B}'}\npools: {ml: {adapter: new.py}, removed: {adapter: x.py}}"),
		},
	})
	if err != nil || len(c.Pools) != 2 {
		t.Fatalf("%+v, %v", c, err)
	}
	own, ml := c.Pools[0].Settings, c.Pools[1].Settings
	if c.Node != "local" || own.PoolSize != 9 || own.Env["B"] != "node" {
		t.Errorf("the folder has changed the host: %+v", own)
	}
	isTheFolders := ml.Adapter == "new.py" && ml.PoolSize == 2 && ml.Slots == 0 && len(ml.Packages) == 0
	if !isTheFolders || ml.Python != "/opt/python" || ml.QueueSize != 7 || !maps.Equal(ml.Env, map[string]string{"A": "node", "B": "folder"}) {
		t.Errorf("the deployed pool is %+v", ml)
	}
}

func TestFirstPoolChangesNoKnobOfTheHost(t *testing.T) {
	t.Parallel()
	var both []*config.Config
	for _, d := range []config.Deployed{{}, {File: "app/snakepit.yaml", YAML: []byte("adapter: a.py"), Pools: []string{"default"}}} {
		c, err := config.Load(config.Sources{Deployed: d})
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, c)
	}
	for i, c := range both {
		if got := c.Changes(both[1-i]); len(got) != 1 || got[0].Knob != "pools" {
			t.Errorf("from %d pools, the changes are %v", i, got)
		}
	}
}

func TestStoredBundleWithARemovedKnobOpens(t *testing.T) {
	t.Parallel()
	for _, knob := range []string{"sandbox_host_paths: true", "sandbox: {host_paths: false}"} {
		c, err := config.Load(config.Sources{Deployed: config.Deployed{File: "app/snakepit.yaml", YAML: []byte("adapter: a.py\n" + knob)}})
		if err != nil || len(c.Pools) != 1 || !strings.Contains(fmt.Sprint(c.Warnings), "is gone: remove it") {
			t.Errorf("%s: %+v, %v", knob, c, err)
		}
	}
}
