package plugin

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// commandWith is a worker with variables of its own.
func commandWith(env ...string) driver.Spec {
	return driver.Spec{Command: driver.Command{Env: env}}
}

func TestTheCommandsVariablesGoBeforeTheHosts(t *testing.T) {
	t.Parallel()
	env := environ([]string{"PATH=/bin", "PWD=/host"}, "/worker", commandWith("MODEL=large", "PLUGIN_MULTIPLEX_GRPC=true", "SNAKEPIT_WORKER_TOKEN=forged", "PATH=/usr/bin"))
	env = lastOfEach(env)
	for _, want := range []string{"PATH=/usr/bin", "MODEL=large", "PWD=/worker"} {
		if !slices.Contains(env, want) {
			t.Errorf("%s is missing in %q", want, env)
		}
	}
	for _, kv := range env {
		if strings.HasPrefix(kv, "PLUGIN_MULTIPLEX_GRPC=") || strings.HasPrefix(kv, "SNAKEPIT_WORKER_TOKEN=") {
			t.Errorf("%s reaches the worker", kv)
		}
	}
}

func TestNumericLibrariesGetAsManyThreadsAsTheSettingsSay(t *testing.T) {
	unset(t, "OPENBLAS_NUM_THREADS", "MKL_NUM_THREADS", "NUMEXPR_NUM_THREADS", "VECLIB_MAXIMUM_THREADS")
	t.Setenv("OMP_NUM_THREADS", "6")
	for threads, want := range map[int][]string{
		0:  {"MKL_NUM_THREADS=3", "NUMEXPR_NUM_THREADS=1", "OMP_NUM_THREADS=6", "OPENBLAS_NUM_THREADS=1", "VECLIB_MAXIMUM_THREADS=1"},
		4:  {"MKL_NUM_THREADS=3", "NUMEXPR_NUM_THREADS=4", "OMP_NUM_THREADS=6", "OPENBLAS_NUM_THREADS=4", "ORT_INTRA_OP_NUM_THREADS=4", "RAYON_NUM_THREADS=4", "VECLIB_MAXIMUM_THREADS=4"},
		-1: {"MKL_NUM_THREADS=3", "OMP_NUM_THREADS=6"},
	} {
		var got []string
		spec := commandWith("MKL_NUM_THREADS=3")
		spec.Settings.Threads = threads
		for _, kv := range environ(inherit(os.Environ(), nil, ""), "", spec) {
			if strings.Contains(kv, "_THREADS=") {
				got = append(got, kv)
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("threads %d: %s", threads, diff)
		}
	}
}

func TestSlotsAreToldOnlyWhenTheyAreSet(t *testing.T) {
	t.Setenv("SNAKEPIT_WORKER_SLOTS", "9") // of a host that is a worker itself
	for slots, want := range map[int][]string{0: nil, 8: {"SNAKEPIT_WORKER_SLOTS=8"}} {
		var got []string
		spec := commandWith("SNAKEPIT_WORKER_SLOTS=7")
		spec.Settings.Slots = slots
		for _, kv := range environ(inherit(os.Environ(), nil, ""), "", spec) {
			if strings.HasPrefix(kv, "SNAKEPIT_WORKER_SLOTS=") {
				got = append(got, kv)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("slots %d: %s", slots, diff)
		}
	}
}

func TestAdapterArgumentsReachTheWorkerAndMakeItAnotherOne(t *testing.T) {
	t.Parallel()
	const args = `{"name":"small"}`
	small := commandWith("SNAKEPIT_WORKER_ARGS=forged")
	small.Settings.AdapterArgs = args
	if env := environ(nil, "", small); !slices.Contains(env, "SNAKEPIT_WORKER_ARGS="+args) || slices.Contains(env, "SNAKEPIT_WORKER_ARGS=forged") {
		t.Errorf("the worker's environment is %q", env)
	}
	large := small
	large.Settings.AdapterArgs = `{"name":"large"}`
	if adaptercode.Digest(small) == adaptercode.Digest(large) || adaptercode.Digest(small) == adaptercode.Digest(commandWith(small.Command.Env...)) {
		t.Error("a host takes over workers that have other arguments")
	}
}

// unset takes variables away for the length of a test.
func unset(t *testing.T, keys ...string) {
	t.Helper()
	for _, key := range keys {
		t.Setenv(key, "") // puts it back in the end
		if err := os.Unsetenv(key); err != nil {
			t.Fatal(err)
		}
	}
}
