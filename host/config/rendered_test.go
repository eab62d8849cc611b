package config_test

import (
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/host/config"
)

func TestFlagsTakeValuesAsHelmRendersThem(t *testing.T) {
	t.Parallel()
	c, err := config.Load(config.Sources{Flags: []config.Flag{
		{Pair: "max_size=false"}, {Pair: "log_level=false"}, {Pair: `packages=["six\u003e=1,\u003c3","a[b,c]"]`},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if c.MaxSize != 0 || c.LogLevel != "off" || !slices.Equal(c.Packages, []string{"six>=1,<3", "a[b,c]"}) {
		t.Errorf("%d %s %q", c.MaxSize, c.LogLevel, c.Packages)
	}
}
