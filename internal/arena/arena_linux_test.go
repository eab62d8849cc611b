package arena_test

import (
	"bytes"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/arena"
)

const size = 1 << 20

func open(t *testing.T) (*arena.Arena, *os.File) {
	t.Helper()
	a, file, err := arena.New(size)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close(); _ = file.Close() })
	return a, file
}

// FuzzArena lends, frees and trims in any order, and reads at any place. No loan changes
// another, no room is lost, and nothing outside is read.
func FuzzArena(f *testing.F) {
	f.Add([]byte{200, 100, 8, 1, 3, 40, 254, 254, 254, 254, 254, 5, 3, 2, 0}, uint64(size-1), uint64(2))
	f.Add([]byte{}, uint64(math.MaxUint64), uint64(2))
	f.Add([]byte{}, uint64(0), uint64(size))
	f.Fuzz(func(t *testing.T, steps []byte, offset, length uint64) {
		a, _ := open(t)
		var offsets []int
		lent := map[int][]byte{}
		free := func(i int) {
			at := offsets[i]
			if got, err := a.Read(uint64(at), uint64(len(lent[at]))); err != nil || !bytes.Equal(got, lent[at]) {
				t.Fatalf("the loan at %d has changed: %v", at, err)
			}
			a.Free(at)
			offsets = slices.Delete(offsets, i, i+1)
		}
		for i, step := range steps[:min(len(steps), 100)] {
			switch {
			case step%2 == 0:
				message := bytes.Repeat([]byte{byte(i + 1)}, int(step)*1000)
				if at, ok := a.Lend(message[:step], message[step:]); ok {
					offsets, lent[at] = append(offsets, at), message
				}
			case step%4 == 3:
				a.Trim()
			case len(offsets) > 0:
				free(int(step/4) % len(offsets))
			}
		}
		for len(offsets) > 0 {
			free(0)
		}
		if !a.Trim() {
			t.Error("something is still lent")
		}
		inside := length > 0 && offset < size && length <= size && offset+length <= size
		if _, err := a.Read(offset, length); (err == nil) != inside {
			t.Errorf("%d bytes at %d: %v", length, offset, err)
		}
	})
}

// The sizes are at the edges of a piece, and of a further goroutine.
func TestLargeMessagesArriveWhole(t *testing.T) {
	a, file, err := arena.New(8 * size)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { a.Close(); _ = file.Close() }()
	random := rand.NewChaCha8([32]byte{})
	for _, edge := range []int{size / 4, size / 2, 2 * size, 5 * size} {
		for n := edge - 1; n <= edge+1; n++ {
			message := make([]byte, 3+n+5)
			_, _ = random.Read(message)
			at, ok := a.Lend(message[:3], message[3:3+n], message[3+n:])
			if got, err := a.Read(uint64(at), uint64(len(message))); !ok || err != nil || !bytes.Equal(got, message) {
				t.Errorf("a part of %d bytes has changed; lent: %t, %v", n, ok, err)
			}
			a.Free(at)
		}
	}
}

func TestOtherProcessCannotChangeTheSize(t *testing.T) {
	_, file := open(t)
	if file.Truncate(0) == nil || file.Truncate(2*size) == nil {
		t.Error("it can")
	}
}

func TestFullArenaRefusesAndTrimGivesItsMemoryBack(t *testing.T) {
	a, file := open(t)
	at, ok := a.Lend(make([]byte, size))
	if _, more := a.Lend([]byte{1}); !ok || more {
		t.Fatalf("all of it lent: %t, and a byte more: %t", ok, more)
	}
	a.Free(at)
	a.Trim()
	var stat unix.Stat_t
	if err := unix.Fstat(int(file.Fd()), &stat); err != nil || stat.Blocks != 0 {
		t.Errorf("%d blocks are left: %v", stat.Blocks, err)
	}
}

func TestClosedArenaRefuses(t *testing.T) {
	a, _ := open(t)
	a.Close()
	_, lent := a.Lend([]byte{1})
	if _, err := a.Read(0, 1); lent || err == nil {
		t.Errorf("lent: %t, read: %v", lent, err)
	}
}

func TestBufferCannotBeChanged(t *testing.T) {
	file, err := arena.NewBuffer([]byte("fixed"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	if _, err := file.WriteAt([]byte("m"), 0); err == nil {
		t.Error("it can")
	}
}
