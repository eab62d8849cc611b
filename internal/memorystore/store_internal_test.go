package memorystore

import (
	"encoding/hex"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func wantMissing(t *testing.T, path string) {
	t.Helper()
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s: %v; want that it doesn't exist", path, err)
	}
}

func TestUnusedStoreMakesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := makeRig(t, newRegistry(), filepath.Join(t.TempDir(), "memory"))
		r.runAll()
		time.Sleep(2 * firstCheckAfter) // It looks once for rows whose folder is missing.
		synctest.Wait()
		r.registry.afterRead = func() { t.Error("the registry was read") }
		time.Sleep(time.Hour)
		must(t, r.Evacuate(t.Context()))
		wantMissing(t, r.cfg.Dir)
		wantMissing(t, r.cfg.Socket)
	})
}

func TestRunningStoreIsPrivateAndCleansUpByItself(t *testing.T) {
	r := makeRig(t, newRegistry(), filepath.Join(t.TempDir(), "memory"), func(c *Config) { c.NoSync = false })
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: r.cfg.Socket})
	must(t, err)
	stale.SetUnlinkOnClose(false)
	must(t, stale.Close())
	r.runAll()
	r.save("ann", dict("a"))
	for path, want := range map[string]fs.FileMode{r.cfg.Dir: 0o700, r.cfg.Socket: 0o600, r.pathOf("a"): 0o600} {
		if st, err := os.Stat(path); err != nil || st.Mode().Perm() != want {
			t.Errorf("%s: %v, %v; want mode %v", path, st, err, want)
		}
	}
	r.registry.close(t, "ann")
	await(func() bool { return r.files() == [3]int{} })
	r.stop()
	wantMissing(t, r.cfg.Socket)
	_, err = r.Offer(checkpoint.Row{})
	wantReason(t, err, errdefs.Draining)
}

func TestSocketWithTooLongAPathSaysWhatToDo(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Socket += strings.Repeat("x", 110) })
	_, err := r.Offer(checkpoint.Row{})
	wantWords(t, err, "XDG_RUNTIME_DIR")
}

func TestTicketIsGoodOnceAndASessionHasFew(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a"))
	var all []checkpoint.Ticket
	for range offersPerSession + 1 {
		ticket, err := r.Offer(r.registry.row(t, "ann"))
		must(t, err)
		all = append(all, ticket)
	}
	must(t, readCheckpoint(all[1], func([]byte) {}))
	unknown := checkpoint.Ticket{Socket: r.cfg.Socket, Secret: make([]byte, secretSize)}
	for name, ticket := range map[string]checkpoint.Ticket{"oldest": all[0], "used": all[1], "unknown": unknown} {
		if err := readCheckpoint(ticket, func([]byte) {}); !errors.Is(err, errConnection) {
			t.Errorf("the %s ticket: %v; want a closed connection", name, err)
		}
	}
}

func TestWorkerThatDoesNotReadBlocksNoOtherSession(t *testing.T) {
	r := newRig(t)
	r.save("ann", largeDict(4))
	r.save("bob", dict("b"))
	for range offersPerSession {
		ticket, err := r.Offer(r.registry.row(t, "ann"))
		must(t, err)
		conn, err := connect(ticket)
		must(t, err)
		defer conn.Close()
		must(t, readTag(wire{conn}, tagManifest))
	}
	_, err := r.read("ann")
	wantWords(t, err, "too many reads")
	r.wantMemory("bob", "b")
}

func TestUnusedTicketExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ts := newTickets()
		ts.offer("ann", nil)
		time.Sleep(offerLife)
		synctest.Wait()
		if len(ts.all)+len(ts.offers) != 0 {
			t.Errorf("%d tickets of %d sessions are left", len(ts.all), len(ts.offers))
		}
	})
}

func TestSilentWorkerLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, worker := net.Pipe()
		defer worker.Close()
		if readTicket(t.Context(), conn, newTickets()) != nil {
			t.Error("a connection without a ticket is served")
		}
		w := wire{conn}
		for _, err := range []error{w.awaitManifest(nil), w.read(make([]byte, 1)), w.writeChunk([]byte("a"))} {
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("got %v; want a timeout", err)
			}
		}
	})
}

func TestWorkerThatAnswersWithoutConnectingIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answered := make(chan struct{})
		close(answered)
		wantReason(t, new(upload).readFirst(t.Context(), nil, answered), errdefs.Protocol, "hasn't connected")
	})
}

// The bytes of format 1 must stay readable.
func TestManifestOfFormatOneKeepsItsBytes(t *testing.T) {
	const want = "53504b4d" + "00000001" + "0000000000000007" + "0000000000000009" + "00000003616e6e" + "000000014c" +
		"00000024" + "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb" + "00000001"
	m, err := newManifest(checkpoint.Origin{Session: "ann", Epoch: 7, Number: 9}, []byte("L"), dict("a").list)
	must(t, err)
	if got := hex.EncodeToString(m.encoded); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestNewerFormatIsRefusedAndLeftAlone(t *testing.T) {
	old := newRig(t)
	old.save("ann", dict("a"))
	must(t, os.WriteFile(filepath.Join(old.cfg.Dir, formatFile), []byte("3\n"), 0o600))
	must(t, os.WriteFile(filepath.Join(old.cfg.Dir, tempFolder, "x"), nil, 0o600))
	r := makeRig(t, old.registry, old.cfg.Dir)
	r.runAll()
	_, err := r.receive("ann", dict("b"))
	wantReason(t, err, errdefs.VersionMismatch, "format 3")
	_, err = r.read("ann")
	wantWords(t, err, "format 3")
	r.registry.close(t, "ann")
	r.stop()
	if got := r.files(); got != [3]int{1, 1, 1} {
		t.Errorf("files: %v", got)
	}
}

func TestFullStoreCollectsAndThenRefuses(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Limit = 4 * blockSize })
	for _, chunk := range []string{"a", "b", "c"} { // The third fits only after the first is collected.
		r.save("ann", dict(chunk))
	}
	w := dict("d", "e")
	_, err := r.receive("ann", w)
	wantReason(t, err, errdefs.DiskFull, "max_memory_store")
	w.wantAsked(t)
	r.wantFiles(1, 1)
	r.wantMemory("ann", "c")
	if got, want := r.Usage(), (Usage{Bytes: 2 * blockSize, Limit: 4 * blockSize, Chunks: 1, Checkpoints: 1}); got != want {
		t.Errorf("usage %+v; want %+v", got, want)
	}
}

func TestDiskKeepsItsReserve(t *testing.T) {
	r := newRig(t)
	r.disk.space = func(string) (free, size int64) { return maxReserve + 2*blockSize, 1 << 40 }
	r.save("ann", dict("a"))
	_, err := r.receive("ann", dict("b", "c"))
	wantReason(t, err, errdefs.DiskFull, "max_memory_store", "512.00 MiB")
	r.wantFiles(1, 1)
}

func TestDiskThatFillsDuringAWriteKeepsTheLastCheckpoint(t *testing.T) {
	r := newRig(t)
	r.save("ann", dict("a"))
	for files := range 3 {
		room := make(slots, files)
		r.disk.fsync = func(*os.File) error {
			if !room.tryTake() {
				return syscall.ENOSPC
			}
			return nil
		}
		_, err := r.receive("ann", dict("a", "b", "c"))
		wantReason(t, err, errdefs.DiskFull, "max_memory_store")
		r.wantFiles(1, 1)
	}
	r.wantMemory("ann", "a")
}
