package tables

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// maxGroup is how many claims, and how many ends, one command has.
	maxGroup = 1024
	// maxEnds bounds the ends that wait for a majority. A claim whose end is dropped only lasts longer.
	maxEnds = 1 << 16
)

// ClaimWriterConfig is what a [ClaimWriter] needs of its node.
type ClaimWriterConfig struct {
	Self    replicated.Holder
	Table   *Claims
	Propose func(*snakepitv1.WriteClaims) (*snakepitv1.ClaimRefusals, error) // blocks for a bounded time
	Leads   func() bool                                                      // reports whether the node is to advance the clock
	Ending  <-chan struct{}
}

// ClaimWriter is safe for concurrent use.
type ClaimWriter struct {
	cfg      ClaimWriterConfig
	requests chan *request
	moreEnds chan struct{} // capacity 1: the last command was full of ends, so further ones may wait

	mu         sync.Mutex // guards all below
	ends       []*snakepitv1.EndClaim
	lastTicket uint64
}

// request is a claim or a release whose caller waits.
type request struct {
	claim   *snakepitv1.NewClaim
	limit   int
	release *snakepitv1.EndClaim
	answer  chan answer     // unbuffered, so that the writer knows whether the caller has its claim
	left    <-chan struct{} // closed when the caller gives up
}

type answer struct {
	refusal *snakepitv1.ClaimRefusal
	err     error
}

// NewClaimWriter makes a writer. Requests wait until [ClaimWriter.Run] is called.
func NewClaimWriter(cfg ClaimWriterConfig) *ClaimWriter {
	return &ClaimWriter{cfg: cfg, requests: make(chan *request), moreEnds: make(chan struct{}, 1)}
}

// Self implements replicated.ClaimReader.
func (w *ClaimWriter) Self() replicated.Holder { return w.cfg.Self }

// Claim implements replicated.ClaimWriter, with the errors of ClaimWriterConfig.Propose.
func (w *ClaimWriter) Claim(ctx context.Context, r replicated.ClaimRequest) (c replicated.Claim, granted bool, err error) {
	wanted := &snakepitv1.NewClaim{Key: r.Key[:], Ticket: w.newTicket(), Digest: r.Digest, Seconds: seconds(r.Life), Replaces: r.Replaces}
	a := w.ask(ctx, &request{claim: wanted, limit: r.Limit})
	switch {
	case a.err != nil:
		return c, false, a.err
	case a.refusal == nil:
		return replicated.Claim{Holder: w.cfg.Self, Ticket: wanted.GetTicket(), Digest: r.Digest, Left: r.Life}, true, nil
	case a.refusal.GetHeld() == nil:
		return c, false, replicated.TooManyClaims(r.Limit)
	}
	return ClaimFromWire(a.refusal.GetHeld()), false, nil
}

// Release implements replicated.ClaimWriter.
func (w *ClaimWriter) Release(ctx context.Context, key replicated.ClaimKey, ticket uint64) error {
	end := &snakepitv1.EndClaim{Key: key[:], Ticket: ticket}
	err := w.ask(ctx, &request{release: end}).err
	if err != nil {
		w.endLater(end)
	}
	return err
}

// Shorten implements replicated.ClaimWriter.
func (w *ClaimWriter) Shorten(key replicated.ClaimKey, ticket uint64, life time.Duration) {
	end := &snakepitv1.EndClaim{Key: key[:], Ticket: ticket}
	if life > 0 {
		end.Seconds = seconds(life)
	}
	w.endLater(end)
}

// seconds rounds up, to at least one.
func seconds(d time.Duration) uint64 { return uint64(max(d-1, 0)/time.Second) + 1 }

func (w *ClaimWriter) newTicket() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	ticket := uint64(time.Now().UnixNano()) - rand.Uint64N(1<<16) //nolint:gosec // two nodes may read the same time
	if w.lastTicket-ticket < uint64(time.Second) {                // the clock is coarse; one that was set back is followed
		ticket = w.lastTicket + 1
	}
	w.lastTicket = ticket
	return ticket
}

func (w *ClaimWriter) ask(ctx context.Context, r *request) answer {
	r.answer, r.left = make(chan answer), ctx.Done()
	select {
	case w.requests <- r:
	case <-ctx.Done():
		return answer{err: ctx.Err()}
	case <-w.cfg.Ending:
		return answer{err: errdefs.New(errdefs.NoQuorum, "the registry is closed")}
	}
	select {
	case a := <-r.answer:
		return a
	case <-ctx.Done():
		return answer{err: ctx.Err()}
	}
}

func (w *ClaimWriter) endLater(ends ...*snakepitv1.EndClaim) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.ends) < maxEnds {
		w.ends = append(w.ends, ends...)
	}
}

func (w *ClaimWriter) takeEnds() []*snakepitv1.EndClaim {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := min(len(w.ends), maxGroup)
	taken := slices.Clone(w.ends[:n])
	w.ends = slices.Delete(w.ends, 0, n)
	return taken
}

// Flush implements replicated.ClaimWriter.
func (w *ClaimWriter) Flush(ctx context.Context) {
	for hasMore := true; hasMore; {
		hasMore = w.ask(ctx, &request{}).err == nil && w.waitingEnds() > 0
	}
}

func (w *ClaimWriter) waitingEnds() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.ends)
}

// Run writes until ClaimWriterConfig.Ending is closed. The node has caught up before.
func (w *ClaimWriter) Run() {
	w.write(nil, w.downtime())
	seen, _ := w.cfg.Table.Clock()
	second := time.NewTimer(time.Second)
	defer second.Stop()
	for {
		select {
		case first := <-w.requests:
			w.write(w.gather(first), nil)
		case <-w.moreEnds:
			w.write(nil, nil)
		case <-second.C:
			w.write(nil, w.nextSecond(seen))
			seen, _ = w.cfg.Table.Clock()
			second.Reset(time.Second)
		case <-w.cfg.Ending:
			return
		}
	}
}

func (w *ClaimWriter) gather(first *request) []*request {
	group := []*request{first}
	for len(group) < maxGroup {
		select {
		case next := <-w.requests:
			group = append(group, next)
		default:
			return group
		}
	}
	return group
}

// write proposes one command, unless it would be empty, and answers the group.
func (w *ClaimWriter) write(group []*request, advance *snakepitv1.AdvanceClaimClock) {
	ends := w.takeEnds()
	c := &snakepitv1.WriteClaims{Node: w.cfg.Self.Node, Start: w.cfg.Self.Start, UnixTime: time.Now().Unix(), Ends: ends, Advance: advance}
	for _, r := range group {
		r.addTo(c)
	}
	refused, err := w.propose(c)
	if err != nil {
		w.endLater(ends...)
	} else if len(ends) == maxGroup {
		select {
		case w.moreEnds <- struct{}{}:
		default:
		}
	}
	for _, r := range group {
		w.reply(r, answer{refused[r.claim.GetTicket()], err})
	}
}

func (r *request) addTo(c *snakepitv1.WriteClaims) {
	if r.claim != nil {
		c.Claims = append(c.Claims, r.claim)
		c.Limit = uint64(max(r.limit, 0))
	}
	if r.release != nil {
		c.Ends = append(c.Ends, r.release)
	}
}

// propose returns the command's refusals by their tickets.
func (w *ClaimWriter) propose(c *snakepitv1.WriteClaims) (map[uint64]*snakepitv1.ClaimRefusal, error) {
	refused := map[uint64]*snakepitv1.ClaimRefusal{}
	if len(c.GetClaims())+len(c.GetEnds()) == 0 && c.GetAdvance() == nil {
		return refused, nil
	}
	outcome, err := w.cfg.Propose(c)
	for _, r := range outcome.GetRefusals() {
		refused[r.GetTicket()] = r
	}
	return refused, err
}

// reply answers a request. A claim that may be written and that no caller has got is released.
func (w *ClaimWriter) reply(r *request, a answer) {
	unused := a.err != nil
	select {
	case r.answer <- a:
	case <-r.left:
		unused = true
	}
	if unused && r.claim != nil && a.refusal == nil {
		w.endLater(&snakepitv1.EndClaim{Key: r.claim.GetKey(), Ticket: r.claim.GetTicket()})
	}
}
