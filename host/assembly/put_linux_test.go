package assembly_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

type putter interface {
	snakepit.Caller
	Put(buffer any) (value any, release func(), err error)
}

// startServing starts a host with a socket, or skips the test if it lacks the rights for its isolation.
func startServing(t *testing.T, cfg assembly.Config) *assembly.Host {
	t.Helper()
	cfg.Serve = true
	sp, err := assembly.Start(t.Context(), cfg)
	if err != nil && strings.Contains(errdefs.Of(err).Hint+err.Error(), "CAP_SYS_ADMIN") {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sp.Close() })
	return sp
}

func dialSocket(t *testing.T, sp *assembly.Host) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), sp.Socket())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// putShared puts an array, and fails unless it's in shared memory.
func putShared(t *testing.T, sp putter) (value any, release func()) {
	t.Helper()
	array, _ := values.ArrayOf([]float64{1, 2})
	value, release, err := sp.Put(array)
	if _, isReference := value.(values.Ext); !isReference {
		t.Fatalf("%T.Put gives a %T, %v", sp, value, err)
	}
	return value, release
}

func wantReadInPlace(t *testing.T, sp snakepit.Caller, value any) {
	t.Helper()
	if got, err := withValue[string](t.Context(), sp, "look", value); got != "ndarray True 2.0" {
		t.Errorf("through a %T the tool sees %q, %v", sp, got, err)
	}
}

func wantReleased(t *testing.T, sp snakepit.Caller, value any) {
	t.Helper()
	_, err := withValue[string](t.Context(), sp, "look", value)
	if errdefs.ReasonOf(err) != errdefs.InvalidArguments || !strings.Contains(err.Error(), "released") {
		t.Errorf("a released buffer through a %T: %v", sp, err)
	}
}

func TestHostAndClientPutBuffersWithAndWithoutIsolation(t *testing.T) {
	for _, isolation := range []string{"none", "pidns"} {
		t.Run(isolation, func(t *testing.T) {
			cfg := bufferConfig(t, 1, "isolation="+isolation)
			cfg.DataDir = t.TempDir()
			host := startServing(t, cfg)
			c := dialSocket(t, host)
			for _, sp := range []putter{host, c} {
				value, release := putShared(t, sp)
				wantReadInPlace(t, sp, value)
				release()
				wantReleased(t, sp, value)
			}
			value, _ := putShared(t, c)
			_ = c.Close()
			wantReleased(t, host, value)
			if _, _, err := c.Put([]byte{1}); !errors.Is(err, client.ErrClosed) {
				t.Errorf("Put of a closed client: %v", err)
			}
		})
	}
}

func TestBufferOfAClientOutlastsItsHost(t *testing.T) {
	slow.Test(t)
	first := startServing(t, bufferConfig(t, 1))
	c := dialSocket(t, first)
	value, _ := putShared(t, c)
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	copied, _, err := c.Put([]byte{5, 6})
	if _, isCopy := copied.(values.Array); !isCopy {
		t.Errorf("without a host Put gives a %T, %v", copied, err)
	}
	cfg := bufferConfig(t, 1, "isolation=pidns")
	cfg.DataDir = t.TempDir()
	next := dialSocket(t, startServing(t, cfg))
	wantReadInPlace(t, next, value)
	if got, err := withValue[string](t.Context(), next, "look", copied); got != "memoryview True 6" {
		t.Errorf("of a copy the tool sees %q, %v", got, err)
	}
}
