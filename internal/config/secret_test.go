package config_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestErrorsShowNoSecret(t *testing.T) {
	t.Parallel()
	for _, pair := range []string{
		`join_token="s3cret"`, "join_token=s3cret\r", "join_token=s3cret\x01", "env=API_KEY=x,s3cret", "env=API_KEY=s3cret\x01", "env=s3cret",
	} {
		if _, err := set("cluster_listen=127.0.0.1:0", pair); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: %v", pair, err)
		}
	}
}

func TestAMaskIsNeverTakenForTheSecret(t *testing.T) {
	t.Parallel()
	shown, err := config.Load(config.Sources{File: "f", YAML: []byte("adapter: x\ncluster_listen: 127.0.0.1:0\njoin: b\njoin_token: s3cret\nenv: {API_KEY: s3cret}\n")})
	if err != nil {
		t.Fatal(err)
	}
	if text := shown.YAML(); !strings.Contains(text, "# f:4, masked: write the secret again\n") || strings.Contains(text, "# f:3, masked") {
		t.Errorf("the masks aren't marked:\n%s", text)
	}
	_, err = config.Load(config.Sources{File: "new.yaml", YAML: []byte(shown.YAML())})
	if errdefs.ReasonOf(err) != errdefs.InvalidConfig || len(config.FaultsIn(err)) != 2 {
		t.Fatalf("what show prints: %v", err)
	}
	const node = "cluster_listen: 127.0.0.1:0\njoin: b\n"
	for want, src := range map[string]config.Sources{
		"f:3: join_token: the asterisks only hide": {File: "f", YAML: []byte(node + "join_token: '********'\n")},
		"SNAKEPIT_JOIN_TOKEN: join_token: the ast": {File: "f", YAML: []byte(node), Environ: []string{"SNAKEPIT_JOIN_TOKEN=********"}},
		"--join-token: join_token: the asterisks ": {File: "f", YAML: []byte(node), Flags: []config.Flag{{Name: "--join-token", Pair: "join_token=***"}}},
		"f:1: env: API_KEY: the asterisks only hi": {File: "f", YAML: []byte("env: {MODE: '***', API_KEY: '********'}\n")},
		"SNAKEPIT_ENV: env: DB_PASSWORD: the aste": {Environ: []string{"SNAKEPIT_ENV=DB_PASSWORD=********"}},
		"f:1: pools.a.env: API_KEY: the asterisks": {File: "f", YAML: []byte("pools: [{name: a, adapter: x, env: {API_KEY: '********'}}]\n")},
	} {
		if _, err := config.Load(src); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if _, err := file("env: {STARS: '********', AUTH: '*'}\n"); err != nil {
		t.Errorf("asterisks that hide nothing are refused: %v", err)
	}
}

func TestNoKnobShowsTheCredentialsOfAURL(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	long := strings.Repeat("s3cret", 20)
	for _, url := range []string{"https://me:s3cret@h.test/x.whl", "git+https://s3cret@h.test/x@v1", "https://me:" + long + "@h.test", "https://h.test/x?token=s3cret"} {
		tried := map[config.Kind]bool{}
		for _, k := range config.Knobs() {
			if tried[k.Kind] {
				continue
			}
			// Knobs with texts have checks of their own. Of the other kinds, one knob stands for all.
			tried[k.Kind] = !slices.Contains([]config.Kind{config.Text, config.Texts, config.TextMap, config.ValueMap}, k.Kind)
			for _, value := range []string{url, `"` + url + `"`, "[" + url + "]", "[x @ " + url + "]", "{A: '" + url + "'}", "['" + url} {
				for _, src := range []config.Sources{
					{File: "f", YAML: []byte("adapter: x\n" + k.Name + ": " + value + "\n")},
					{Flags: []config.Flag{{Name: "--set", Pair: "adapter=x"}, {Name: "--set", Pair: k.Name + "=" + value}}},
				} {
					if shown := everythingShown(src); strings.Contains(shown, "s3cret") {
						t.Errorf("%s: %s shows the secret: %.300s", k.Name, value, shown[max(strings.Index(shown, "s3cret")-100, 0):])
					}
				}
			}
		}
	}
}

// everythingShown returns the error of a configuration, or else its values and warnings.
func everythingShown(src config.Sources) string {
	c, err := config.Load(src)
	if err != nil {
		return err.Error()
	}
	shown := []string{c.YAML(), fmt.Sprint(c.Warnings)}
	for _, v := range append(c.Values(), c.Pools[0].Values()...) {
		shown = append(shown, fmt.Sprint(v.Plain))
	}
	return strings.Join(shown, "\n")
}

func TestAChangedPasswordInPackagesIsAChangeThatShowsNeither(t *testing.T) {
	t.Parallel()
	before, err := file("adapter: x\npackages: ['x @ https://me:first-s3cret@h.test/x.whl']\n")
	if err != nil {
		t.Fatal(err)
	}
	after, err := file("adapter: x\npackages: ['x @ https://me:other-s3cret@h.test/x.whl']\n")
	if err != nil {
		t.Fatal(err)
	}
	if changes := before.Changes(after); len(changes) != 1 || strings.Contains(fmt.Sprint(changes), "s3cret") {
		t.Errorf("the changes are %v", changes)
	}
	if !strings.Contains(after.Pools[0].Settings.Packages[0], "other-s3cret") || !slices.Contains(after.Secrets(nil), "other-s3cret") {
		t.Errorf("the packages are %q, and the secrets %q", after.Pools[0].Settings.Packages, after.Secrets(nil))
	}
	if _, err := file(after.YAML()); err == nil || !strings.Contains(err.Error(), "packages: the asterisks only hide") {
		t.Errorf("what show prints: %v", err)
	}
}
