package plugin

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
)

func TestWorkersInheritAllButWhatIsTheHostsOwn(t *testing.T) {
	t.Parallel()
	theirs := []string{
		"DATABASE_URL=db://here", "HTTPS_PROXY=http://proxy", "AWS_SECRET_ACCESS_KEY=secret", "CONDA_PREFIX=/conda", "EMPTY=", "odd name=1",
		"PATH=/bin", "CREDENTIALS_DIRECTORY=/run/credentials", "INVOCATION_ID=1", "LISTEN_ADDR=:80", "PYTHONHOME=/python", "BASH_FUNC_f%%=() { :; }",
		"SNAKEPIT_DATA_DIR=/data", "SNAKEPIT_CONFIG=/etc/snakepit.yaml", "SNAKEPIT_INSTANCE=b", "SNAKEPIT_SERVICE_HOST=10.0.0.1",
		"SNAKEPIT_TLS_SERVICE_HOST=10.0.0.2", "SNAKEPIT_TLS_PORT=tcp://10.0.0.2:443",
	}
	ours := []string{
		"SNAKEPIT_JOIN_TOKEN=token", "SNAKEPIT_TLS_DIR=/tls", "SNAKEPIT_WORKER_TOKEN=of another", "SNAKEPIT_PLUGIN=cookie", "SNAKEPIT_HANDED_OVER=3",
		"PLUGIN_CLIENT_CERT=of another", "NOTIFY_SOCKET=/run/notify", "LISTEN_FDS=1", "LISTEN_PID=1", "WATCHDOG_USEC=1", "JOURNAL_STREAM=8:1",
		"_=/bin/snakepit", "PWD=/", "OLDPWD=/", "PYTHONEXECUTABLE=/python", "PYTHONPLATLIBDIR=lib64", "CLUSTER=the-cluster's-token", "=C:=C:\\", "none",
	}
	got := inherit(slices.Concat(theirs, ours), nil, "the-cluster's-token")
	if d := cmp.Diff(theirs, got); d != "" {
		t.Errorf("a worker gets (-want +got):\n%s", d)
	}
}

func TestAToolFindsItsHostFromAnyFolder(t *testing.T) {
	t.Parallel()
	here, err := filepath.Abs("data")
	if err != nil {
		t.Fatal(err)
	}
	got := inherit([]string{"SNAKEPIT_DATA_DIR=data", "SNAKEPIT_CONFIG=~/x.yaml"}, nil, "")
	if d := cmp.Diff([]string{"SNAKEPIT_DATA_DIR=" + here, "SNAKEPIT_CONFIG=~/x.yaml"}, got); d != "" {
		t.Errorf("a worker gets (-want +got):\n%s", d)
	}
}

func TestPatternsSelectTheInheritedVariables(t *testing.T) {
	t.Parallel()
	host := []string{"PATH=", "LC_ALL=", "AWS_KEY=", "AWS_REGION=", "HTTP_PROXY=", "HF_TOKEN=", "NOTIFY_SOCKET="}
	for patterns, want := range map[string]string{
		"*":                     "PATH LC_ALL AWS_KEY AWS_REGION HTTP_PROXY HF_TOKEN",
		"":                      "PATH LC_ALL",
		"AWS_*":                 "PATH LC_ALL AWS_KEY AWS_REGION",
		"AWS_KEY NOTIFY_SOCKET": "PATH LC_ALL AWS_KEY",
		"*_PROXY A*_*ON":        "PATH LC_ALL AWS_REGION HTTP_PROXY",
		"!AWS_* !PATH":          "PATH LC_ALL HTTP_PROXY HF_TOKEN",
		"!AWS_KEY AWS_*":        "PATH LC_ALL AWS_REGION",
		"AWS":                   "PATH LC_ALL",
		"A*Y*Y":                 "PATH LC_ALL",
	} {
		got := strings.ReplaceAll(strings.Join(inherit(host, strings.Fields(patterns), ""), " "), "=", "")
		if got != want {
			t.Errorf("%q: got %s, want %s", patterns, got, want)
		}
	}
}

func TestANarrowerEnvironmentMakesAnotherWorker(t *testing.T) {
	t.Parallel()
	spec := commandWith("A=1")
	same := adaptercode.Digest(spec)
	narrowed := spec
	narrowed.Command.Inherit = []string{}
	if adaptercode.Digest(narrowed) == same {
		t.Error("a worker that has inherited everything is taken for one that hasn't")
	}
}
