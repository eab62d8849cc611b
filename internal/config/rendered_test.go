package config_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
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

func TestFlagsNameTheOnlyPoolAndAddPools(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ file, flags, pool, refusal string }{
		{file: "adapter: a.py", flags: "pools.default.slots=7", pool: "default"},
		{flags: "pools.default.slots=7 adapter=a.py", pool: "default"},
		{file: "pools: {a: {adapter: a.py}}", flags: "pools.b.adapter=b.py pools.b.slots=7", pool: "b"},
		{file: "pools: {a: {adapter: a.py}}", flags: "pools.default.slots=7", refusal: "names no pool"},
		{flags: "pools.default.slots=7", refusal: "names no pool"},
		{file: "adapter: a.py", flags: "pools.b.adapter=b.py", refusal: "both an adapter and pools"},
	} {
		src := config.Sources{File: "snakepit.yaml", YAML: []byte(c.file)}
		for pair := range strings.FieldsSeq(c.flags) {
			src.Flags = append(src.Flags, config.Flag{Name: "--set", Pair: pair})
		}
		got, err := config.Load(src)
		if err != nil {
			if c.refusal == "" || !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		if !slices.ContainsFunc(got.Pools, func(p config.Pool) bool { return p.Name == c.pool && p.Settings.Slots == 7 }) {
			t.Errorf("%+v gives no such pool", c)
		}
	}
}
