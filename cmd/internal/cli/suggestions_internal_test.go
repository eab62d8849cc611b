package cli

import (
	"strings"
	"testing"
)

func TestMisspeltWordsGetTheNearestOne(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"statsu":                       "did you mean snakepit status?",
		"STATUS":                       "did you mean snakepit status?",
		"statsu --watch":               "did you mean snakepit status?",
		"cluster stauts":               "did you mean snakepit cluster status?",
		"cluster stauts --watch":       "did you mean snakepit cluster status?",
		"config shwo":                  "did you mean snakepit config show?",
		"sessions clsoe s-1":           "did you mean snakepit sessions close?",
		"pools st default pool_size=1": "did you mean snakepit pools set?",
		"help clal":                    "did you mean snakepit call?",
		"help cluster stauts":          "did you mean snakepit cluster status?",
		"status --otput json":          "did you mean --output?",
		"status --output jsn":          "did you mean json?",
		"call f --priority hihg":       "did you mean high?",
		"call f --affinity strict":     "want hint, home, strict_queue or strict_fail_fast",
		"call f --availability lcoal":  "did you mean local?",
		"status --set pool_sise=1":     "pool_size",
		"status --set affinity=hnt":    "did you mean hint?",
		"completion bsh":               "bash",
		"serve --pool-size 4":          "that is a knob, written --set pool_size=VALUE",
		"call --python x f":            "that is a knob, written --set python=VALUE",
		"drain":                        "WORKER is missing: snakepit drain WORKER",
		"sessions move s-1":            "NODE is missing: snakepit sessions move SESSION NODE",
		"sessions close":               "SESSION is missing",
		"pools set default":            "KNOB=VALUE is missing",
		"drain w-1 w-2":                `unexpected argument "w-2": snakepit drain WORKER`,
		"logs w-1 w-2 w-3":             `unexpected argument "w-2": snakepit logs [WORKER]`,
	} {
		o := runWith(t.Context(), t, &fakeHost{}, nil, strings.Fields(line)...)
		if o.code != 2 || o.stdout != "" || !strings.Contains(o.stderr, want) {
			t.Errorf("%q: exit %d, stdout %q, stderr %q; want %q", line, o.code, o.stdout, o.stderr, want)
		}
	}
}
