//go:build linux

package doctor

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/config"
)

func TestKnobThatExceedsTheContainerIsNamed(t *testing.T) {
	t.Parallel()
	for knobs, want := range map[string]string{
		"pool_size: 1":                           "✓ memory",
		"{sandbox: on, limit_memory: 256MiB}":    "✓ memory",
		"sandbox: on":                            "limit_memory is 4.0 GiB, but the container has 512.0 MiB",
		"{sandbox: on, limit_memory: unlimited}": "limit_memory is unlimited",
		"limit_memory: 512MiB":                   "lower limit_memory",
		"max_memory: 1GiB":                       "lower max_memory",
		"result_memory: 1GiB":                    "lower result_memory",
	} {
		c, err := config.Load(config.Sources{File: "s.yaml", YAML: []byte(knobs), Environ: []string{"SNAKEPIT_ADAPTER=a.py"}})
		if err != nil {
			t.Fatal(err)
		}
		var said []string
		d := Doctor{Report: func(f Finding) { said = append(said, f.String()) }}
		d.Config, d.Pools = c, []assembly.PoolPreflight{{Pool: c.Pools[0]}}
		d.container(0)
		d.container(512 << 20)
		if len(said) != 1 || !strings.Contains(said[0], want) {
			t.Errorf("%s: %q", knobs, said)
		}
	}
}
