package erasure_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly/internal/erasure"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// records is the log that the nodes share.
type records struct {
	*tables.Records

	mu      sync.Mutex // guards version
	version uint64
}

func (r *records) write(c *snakepitv1.WriteRecord) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.version++
	if err := r.Write(c, r.version); err != nil {
		return 0, err
	}
	return r.version, nil
}

func (r *records) Put(_ context.Context, table, key string, value []byte, expected uint64) (uint64, error) {
	return r.write(&snakepitv1.WriteRecord{Table: table, Key: key, Value: value, Expected: expected})
}

func (r *records) Delete(_ context.Context, table, key string, expected uint64) error {
	_, err := r.write(&snakepitv1.WriteRecord{Table: table, Key: key, Remove: true, Expected: expected})
	return err
}

// node is one of the members a and b, whose scrub takes a second.
type node struct {
	*erasure.Eraser

	id      string
	records *records
	ofB     fsm.Status
	scrubs  atomic.Int64
	erased  atomic.Int64 // sessions that its first step has got
	isStuck atomic.Bool  // its second step fails
}

func twoNodes(ofB fsm.Status) (a, b *node) {
	shared := &records{Records: tables.NewRecords()}
	a, b = &node{id: "a", records: shared, ofB: ofB}, &node{id: "b", records: shared, ofB: ofB}
	for _, n := range []*node{a, b} {
		steps := []erasure.Step{{Place: "the first", Erase: n.count}, {Place: "the second", Erase: n.failIfStuck}}
		n.Eraser = erasure.New(erasure.Config{Registry: n, Steps: steps, Log: hclog.NewNullLogger()})
	}
	return a, b
}

func (n *node) ID() string                                   { return n.id }
func (n *node) Records() replicated.RecordStore              { return n.records }
func (n *node) ListRecords(table string) []replicated.Record { return n.records.List(table) }

func (n *node) Members() []fsm.Member {
	return []fsm.Member{{ID: "a", Name: "node-a", Status: fsm.StatusUp}, {ID: "b", Name: "node-b", Status: n.ofB}}
}

func (n *node) Scrub(context.Context) error {
	n.scrubs.Add(1)
	time.Sleep(time.Second)
	return nil
}

func (n *node) count(_ context.Context, sessions []string) error {
	n.erased.Add(int64(len(sessions)))
	return nil
}

func (n *node) failIfStuck(context.Context, []string) error {
	if n.isStuck.Load() {
		return errors.New("/secret/path is stuck")
	}
	return nil
}

func (n *node) start(t *testing.T) {
	t.Helper()
	var running sync.WaitGroup
	running.Go(func() { n.Run(t.Context()) })
	t.Cleanup(running.Wait)
}

// wantSettled lets a minute of the bubble pass.
func (n *node) wantSettled(t *testing.T, erased int64) {
	t.Helper()
	time.Sleep(time.Minute)
	if open := n.ListRecords("erasures"); len(open) > 0 || n.erased.Load() != erased || len(n.Warnings()) > 0 {
		t.Errorf("%s has erased %d sessions, with %d open erasures and the warnings %q", n.id, n.erased.Load(), len(open), n.Warnings())
	}
}

func TestFloodOfErasuresSharesItsScrubs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(fsm.StatusUp)
		a.start(t)
		b.start(t)
		var callers sync.WaitGroup
		for i := range 100 {
			callers.Go(func() {
				if away, err := a.Erase(t.Context(), "", []string{strconv.Itoa(i)}); err != nil || len(away) > 0 {
					t.Error(away, err)
				}
			})
		}
		callers.Wait()
		b.wantSettled(t, 100)
		if got := b.scrubs.Load(); got > 6 {
			t.Errorf("100 erasures have taken %d scrubs", got)
		}
	})
}

func TestNodeThatIsDownIsNamedAndErasesLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(fsm.StatusDown)
		a.start(t)
		away, err := a.Erase(t.Context(), "", []string{"ann"})
		if err != nil || !slices.Equal(away, []string{"node-b"}) || len(a.Warnings()) != 1 {
			t.Error(away, err, a.Warnings())
		}
		b.start(t)
		b.wantSettled(t, 1)
	})
}

func TestLiveNodeThatIsSilentOrFailsIsNamedInTheError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := twoNodes(fsm.StatusUp)
		a.start(t)
		bounded, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := a.Erase(bounded, "", []string{"ann"}); errdefs.ReasonOf(err) != errdefs.Deadline || !strings.Contains(err.Error(), "node-b") {
			t.Errorf("with a silent node: %v", err)
		}

		b.isStuck.Store(true)
		b.start(t)
		_, err := a.Erase(t.Context(), "", []string{"eve"})
		if errdefs.ReasonOf(err) != errdefs.Conflict || !strings.Contains(err.Error(), "node-b may still have their data in the second") {
			t.Fatalf("with a failing node: %v", err)
		}
		if public := errdefs.Of(err).PublicText(); strings.Contains(public, "secret") || !strings.Contains(public, "node-b") {
			t.Errorf("a token reads %q", public)
		}
		b.isStuck.Store(false)
		b.wantSettled(t, 2) // The step that had succeeded isn't repeated.
	})
}

func TestOwnersLeaveRoomToEachOtherAndToOperators(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, _ := twoNodes(fsm.StatusDown)
		a.start(t)
		idsOf := func(prefix string, count int) []string {
			return slices.Repeat([]string{prefix + strings.Repeat("x", 240)}, count)
		}
		fill := func(prefix string) (admitted int) {
			for ; ; admitted++ {
				_, err := a.Erase(t.Context(), prefix, idsOf(prefix, 1000))
				if errdefs.ReasonOf(err) == errdefs.QueueFull {
					return admitted
				}
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		if _, err := a.Erase(t.Context(), "shop/", idsOf("shop/", 10_000)); errdefs.ReasonOf(err) != errdefs.PayloadTooLarge {
			t.Errorf("a request beyond the whole room: %v", err)
		}
		for _, prefix := range []string{"shop/", "shop2/", "a<b/", "d/"} {
			if admitted := fill(prefix); admitted != 8 {
				t.Errorf("%s has room for %d requests", prefix, admitted)
			}
		}
		if admitted := fill("e/"); admitted > 1 {
			t.Errorf("%d requests have taken the operators' room", admitted)
		}
		if _, err := a.Erase(t.Context(), "", idsOf("shop/", 10_000)); err != nil {
			t.Errorf("an operator: %v", err)
		}
	})
}
