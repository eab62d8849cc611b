package config_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/snakepit-go/snakepit/internal/config"
)

func TestPathsMayBeginWithTheHomeFolder(t *testing.T) {
	t.Parallel()
	const text = "adapter: ~/tools.py:Tools\npython: ~/venv\ndata_dir: ~/state\ntls_dir: ~/tls\nenv: {A: ~/x}\n"
	environ := []string{"HOME=/h/ada"}
	for _, src := range []config.Sources{
		{File: "etc/f.yaml", YAML: []byte(text), Environ: environ},
		{File: "etc/f.yaml", YAML: []byte(text), Home: "/h/ada"},
		{Environ: append(environ, "SNAKEPIT_ADAPTER=~/tools.py:Tools", "SNAKEPIT_PYTHON=~/venv", "SNAKEPIT_DATA_DIR=~/state", "SNAKEPIT_TLS_DIR=~/tls", "SNAKEPIT_ENV=A=~/x")},
	} {
		c := loaded(t, src)
		s := c.Pools[0].Settings
		if s.Adapter != "/h/ada/tools.py:Tools" || s.Python != "/h/ada/venv" || c.DataDirectory() != "/h/ada/state" || c.TLSDir != "/h/ada/tls" || s.Env["A"] != "~/x" {
			t.Errorf("got %+v", s)
		}
	}
	for adapter, want := range map[string]string{
		"exec:~/bin/w --log ~/log": "exec:/h/a b/bin/w --log ~/log", "exec:worker ~/x": "exec:worker ~/x", "~tools.py": "~tools.py",
	} {
		if adapter == "exec:~/bin/w --log ~/log" {
			want = `exec:"/h/a b/bin/w" --log ~/log`
		}
		if got := loaded(t, config.Sources{Home: "/h/a b", Flags: []config.Flag{{Name: "--adapter", Pair: "adapter=" + adapter}}}).Pools[0].Settings.Adapter; got != want {
			t.Errorf("%s is %s, want %s", adapter, got, want)
		}
	}
	for text, want := range map[string]string{"data_dir: ~bob/x\n": "write the path in full", "data_dir: ~bob\n": "write the path in full", "python: ~/venv\n": "HOME isn't set", `adapter: "C:\tools\new.py"`: "write the path in single quotes"} {
		if _, err := file(text); err == nil || !strings.Contains(err.Error(), "snakepit.yaml:1: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestASpaceBeforeAWholePathIsNoFolder(t *testing.T) {
	t.Parallel()
	if c, err := set("data_dir = /var/lib/x"); err != nil || c.DataDir != "/var/lib/x" {
		t.Errorf("%q, %v", c.DataDir, err)
	}
}

func TestAFileMayHaveAnyMarkedEncoding(t *testing.T) {
	t.Parallel()
	const text = "adapter: x\r\nenv: {A: \"Gr\u00fc\u00dfe\"}\r\n"
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for _, content := range []string{text, "\ufeff" + text, string(wide), "# knobs\r" + strings.ReplaceAll(text, "\r\n", "\r")} {
		c, err := file(content)
		if err != nil || c.Pools[0].Settings.Env["A"] != "Gr\u00fc\u00dfe" {
			t.Errorf("%q: %v", content, err)
		}
	}
	if c, err := file("\ufeff# nothing\r\n"); err != nil || len(c.Pools) != 0 {
		t.Errorf("only a comment: %v", err)
	}
}

func TestCharactersThatOnlyLookRightAreRefusedWithTheirLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"adapter: x\nnode: caf\xe9\n":                        "snakepit.yaml:2: the text isn't UTF-8",
		"adapter: x\rnode: caf\xe9\r":                        "snakepit.yaml:2: the text isn't UTF-8",
		"retry:\r\tmax_attempts: 2\r":                        "snakepit.yaml:2: not YAML: found character that cannot start any token",
		"adapter: x\npool_size:\u00a03\n":                    "snakepit.yaml:2: not YAML: could not find expected ':'",
		"retry:\n\tmax_attempts: 2\n":                        "snakepit.yaml:2: not YAML: found character that cannot start any token",
		"retry:\n  max_attempts: 2\n\tbackoff: 1s\n":         "snakepit.yaml:2: not YAML: found a tab character that violates indentation",
		"retry:\n\u00a0 max_attempts: 2\n":                   "snakepit.yaml:",
		"adapter: \u201cx.py\u201d\n":                        "has quotes that belong to the value",
		"\u201cadapter\u201d: x.py\n":                        "snakepit.yaml:1: ",
		"a: \x01\n":                                          "snakepit.yaml:1: not YAML: control characters are not allowed",
		"```yaml\nadapter: x\n```\n":                         "snakepit.yaml:1: not YAML",
		"env: {A: 1,\n  B: 2,\n  A: 3}\n":                    "A is given twice, at line 1 and at line 3",
		"pools:\n  - name: a\n    adapter: x\n    name: b\n": "snakepit.yaml:4: pools.name: it's given twice; the first is at line 2",
	} {
		if _, err := file(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestNamesAndValuesAreReadAsPeopleTypeThem(t *testing.T) {
	t.Parallel()
	c, err := file("Adapter: x\nPOOL-SIZE: 1_0\nqueue-size: 1e+03\nLog_Level: INFO\naffinity: Strict-Queue\nheartbeat: {Max-Missed: \"5\"}\nstart: EXEC\n"+
		"strict_results: Yes\nmax_age_jitter: 50%\nmax_memory: 1.5 gib\nlimit_memory: 4Gi\njoin: []\ncrash_barrier_exit_codes: 1, 2\n",
		`SNAKEPIT_PREFETCH="4"`, "SNAKEPIT_LANE=local\r", "SNAKEPIT_MAX_CALLS= 7 ")
	if err != nil {
		t.Fatal(err)
	}
	s := c.Pools[0].Settings
	if s.PoolSize != 10 || s.QueueSize != 1000 || c.LogLevel != "info" || s.Affinity != "strict_queue" || s.HeartbeatMaxMissed != 5 || !s.StrictResults ||
		s.MaxAgeJitter != 0.5 || s.MaxMemory != 3<<29 || s.LimitMemory != 4<<30 || len(s.CrashBarrierExitCodes) != 2 || s.Prefetch != 4 || s.Lane != "local" || s.MaxCalls != 7 {
		t.Errorf("got %+v", s)
	}
	if c, err = file("Pools:\n  - Name: a\n    Adapter: x\n"); err != nil || len(c.Pools) != 1 || c.Pools[0].Name != "a" {
		t.Errorf("upper case: %v", err)
	}
}

func TestTimesAreReadInAnySpelling(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"10 s": 10 * time.Second, "10sec": 10 * time.Second, "10 Secs": 10 * time.Second, "5 min": 5 * time.Minute, "1 hour 30 minutes": 90 * time.Minute,
		"1h 30m": 90 * time.Minute, "1.5 hrs": 90 * time.Minute, "250 MS": 250 * time.Millisecond, "10\u00a0s": 10 * time.Second, "1_000ms": time.Second, "1 week": 168 * time.Hour,
	} {
		if got, err := config.ParseDuration(text); err != nil || got != want {
			t.Errorf("%q is %s, %v; want %s", text, got, err, want)
		}
	}
	c, err := set("checkout_timeout=5_000")
	if err != nil || c.QueueTimeout != 5*time.Second {
		t.Errorf("a name whose numbers are milliseconds: %s, %v", c.QueueTimeout, err)
	}
}

func TestWhatHasTwoMeaningsIsRefusedWithBoth(t *testing.T) {
	t.Parallel()
	for pair, want := range map[string]string{
		"max_memory=50%":    "is no number of bytes",
		"call_timeout=5M":   "is no length of time; write 500ms",
		"call_timeout=1,5s": "has a comma; write 1.5s",
		"call_timeout=1:30": "is no length of time",
		"queue_size=1,00":   "is no whole number",
		"queue_size=1.000":  "the point may part thousands or decimals: write 1000 without it",
		"queue_size=1.5":    "is no whole number",
		"pool_size=50%":     "is no whole number",
		`data_dir="/x"`:     "has quotes that belong to the value",
		"data_dir=/x\r":     "line ends of Windows",
		`join="a:1","b:2"`:  "has quotes that belong to the value",
		"log_level=very":    "none of trace",
	} {
		if _, err := set(pair); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", pair, err, want)
		}
	}
}

func TestSizesCountInStepsOf1024(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{
		"512M": 512 << 20, "512MB": 512 << 20, "512 mb": 512 << 20, "512Mi": 512 << 20, "512MiB": 512 << 20, "2G": 2 << 30, "1.5 GB": 3 << 29,
		"64k": 64 << 10, "1T": 1 << 40, "1048576": 1 << 20, "100 bytes": 100,
	} {
		if c, err := set("max_memory=" + text); err != nil && want >= 1<<20 || err == nil && c.MaxMemory != want {
			t.Errorf("%q: %+v, want %d", text, err, want)
		}
	}
}

func TestThousandsMayStandApart(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"1,000": 1000, "1,000,000": 1_000_000, "10 000": 10_000, "1'000": 1000, "1\u202f000": 1000} {
		if c, err := set("queue_size=" + text); err != nil || c.QueueSize != want {
			t.Errorf("%q: %v, want %d", text, err, want)
		}
	}
}

func TestLinesThatAreNoYAMLAreRefusedWithTheirLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"adapter:x.py\npool_size: 3\n":              "snakepit.yaml:2: not YAML: mapping values are not allowed in this context",
		"adapter: x.py\npool_size:3\n":              "snakepit.yaml:2: not YAML: could not find expected ':'",
		"adapter: x.py\npool_size:3\nlane: auto\n":  "snakepit.yaml:2: not YAML: could not find expected ':'",
		"pool_size=3\nadapter: x.py\n":              "snakepit.yaml:2: not YAML: mapping values are not allowed in this context",
		"adapter: x.py\npool_size = 3\n":            "snakepit.yaml:2: not YAML: could not find expected ':'",
		"adapter=x.py\npool_size=3\n":               "snakepit.yaml:1: want knobs, each as `name: value`",
		"export SNAKEPIT_POOL_SIZE=3\n":             "snakepit.yaml:1: want knobs",
		"[snakepit]\nadapter = \"x.py\"\n":          "snakepit.yaml:1: not YAML",
		"adapter: x.py\nretry:\n  max_attempts:3\n": "retry stands for several knobs: want a map of them",
		"adapter:\u00a0x.py\npool_size: 3\n":        "snakepit.yaml:2: not YAML: mapping values are not allowed in this context",
		"adapter: x.py\nSNAKEPIT_POOL_SIZE: 3\n":    "in a file it's pool_size",
		"snakepit:\n  adapter: x.py\n":              "write its knobs at the top, without it",
		"adapter: x.py\n---\nadapter: y.py\n":       "a second document",
	} {
		if _, err := file(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestTypographicQuotesInAVariableAreAWarning(t *testing.T) {
	t.Parallel()
	c, err := file("adapter: x\nenv:\n  A: \u201cfast\u201d\n  B: \"\u201cone\u201d two\"\n")
	if err != nil || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0].String(), "snakepit.yaml:3: env: the typographic quotes belong to the value of A") {
		t.Errorf("%v, %+v", err, c)
	}
}

func TestALeadingZeroIsNoOctalNumberAndSaysSo(t *testing.T) {
	t.Parallel()
	c, err := file("adapter: x\nqueue_size: 0644\n")
	if err != nil || c.Pools[0].Settings.QueueSize != 644 || len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0].String(), "snakepit.yaml:2: queue_size: 0644 is read as 644") {
		t.Errorf("%v, %+v", err, c)
	}
}
