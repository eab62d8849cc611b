package tables

import (
	"maps"
	"sync"
	"time"
	"unique"

	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// MaxClaimLife is the most seconds that a claim lasts: a year.
	MaxClaimLife = 365 * 24 * 3600
	// shards is the number of values of a key's first byte.
	shards = 256
	// sweepShards is from how many shards expired rows are removed when the clock advances.
	sweepShards = 8
)

// Claims holds all claims. It's safe for concurrent use.
type Claims struct {
	mu sync.RWMutex // guards content
	content
}

type content struct {
	clock    ClaimClock
	rows     [shards]map[replicated.ClaimKey]row // has expired rows too, which count as absent
	expiring map[uint64]int                      // how many claims expire in each second
	live     int                                 // the sum of expiring
}

// ClaimClock is the table's time.
type ClaimClock struct {
	Now      uint64 // in seconds; it stands still while there are no claims
	Writes   uint64 // counts the commands
	Writer   string // the node of the last command
	Written  int64  // when that node made the command, in Unix seconds by its own clock
	Migrated bool   // before second zero, several nodes ran calls without claims
}

type row struct {
	holder                  unique.Handle[replicated.Holder]
	ticket, digest, expires uint64
}

// NewClaims makes a table without claims.
func NewClaims() *Claims { return &Claims{content: content{expiring: map[uint64]int{}}} }

// Write runs a command, and lists the claims that it refuses.
func (t *Claims) Write(c *snakepitv1.WriteClaims) *snakepitv1.ClaimRefusals {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.advance(c.GetAdvance())
	t.clock.Writes++
	t.clock.Writer, t.clock.Written = c.GetNode(), c.GetUnixTime()
	for _, end := range c.GetEnds() {
		t.end(end)
	}
	holder := unique.Make(replicated.Holder{Node: c.GetNode(), Start: c.GetStart()})
	refusals := &snakepitv1.ClaimRefusals{}
	for _, wanted := range c.GetClaims() {
		if refusal := t.claim(wanted, holder, c.GetLimit()); refusal != nil {
			refusals.Refusals = append(refusals.Refusals, refusal)
		}
	}
	return refusals
}

// advance moves the clock. Each claim has a second to spare, so a step of one second is safe whenever
// the claims came. A longer step is safe only if no claim has come since its time began.
func (t *content) advance(a *snakepitv1.AdvanceClaimClock) {
	by := min(a.GetSeconds(), MaxClaimLife+1)
	if by == 0 || a.GetFrom() != t.clock.Now || (by > 1 && a.GetWrites() != t.clock.Writes) {
		return
	}
	t.clock.Now += by
	for second, n := range t.expiring {
		if second <= t.clock.Now {
			t.count(second, -n)
		}
	}
	t.sweep()
}

// sweep frees the memory of some expired rows.
func (t *content) sweep() {
	if t.live == 0 {
		clear(t.rows[:])
		return
	}
	for i := range uint64(sweepShards) {
		shard := t.rows[(t.clock.Now*sweepShards+i)%shards]
		maps.DeleteFunc(shard, func(_ replicated.ClaimKey, r row) bool { return r.expires <= t.clock.Now })
	}
}

// claim returns nil if it has granted the claim.
func (t *content) claim(c *snakepitv1.NewClaim, holder unique.Handle[replicated.Holder], limit uint64) *snakepitv1.ClaimRefusal {
	key := keyOf(c.GetKey())
	former, held := t.find(key)
	switch {
	case held && former.ticket != c.GetReplaces():
		return &snakepitv1.ClaimRefusal{Ticket: c.GetTicket(), Held: t.toWire(former)}
	case held:
		t.remove(key, former)
	case uint64(t.live) >= limit: //nolint:gosec // a count
		return &snakepitv1.ClaimRefusal{Ticket: c.GetTicket()}
	}
	t.add(key, row{holder: holder, ticket: c.GetTicket(), digest: c.GetDigest(), expires: t.after(c.GetSeconds())})
	return nil
}

func (t *content) end(c *snakepitv1.EndClaim) {
	key := keyOf(c.GetKey())
	r, held := t.find(key)
	if !held || r.ticket != c.GetTicket() {
		return
	}
	t.remove(key, r)
	if c.GetSeconds() > 0 {
		r.expires = t.after(c.GetSeconds())
		t.add(key, r)
	}
}

// after adds one second, because the present second may be nearly over.
func (t *content) after(seconds uint64) uint64 { return t.clock.Now + min(seconds, MaxClaimLife) + 1 }

func (t *content) find(key replicated.ClaimKey) (r row, held bool) {
	r = t.rows[key[0]][key]
	return r, r.expires > t.clock.Now
}

func (t *content) add(key replicated.ClaimKey, r row) {
	if t.rows[key[0]] == nil {
		t.rows[key[0]] = map[replicated.ClaimKey]row{}
	}
	t.rows[key[0]][key] = r
	t.count(r.expires, 1)
}

func (t *content) remove(key replicated.ClaimKey, r row) {
	delete(t.rows[key[0]], key)
	t.count(r.expires, -1)
}

func (t *content) count(second uint64, n int) {
	t.live += n
	t.expiring[second] += n
	if t.expiring[second] == 0 {
		delete(t.expiring, second)
	}
}

func keyOf(b []byte) (key replicated.ClaimKey) {
	copy(key[:], b)
	return key
}

// Find returns the claim of an id.
func (t *Claims) Find(key replicated.ClaimKey) replicated.Claim {
	t.mu.RLock()
	defer t.mu.RUnlock()
	r, held := t.find(key)
	if !held {
		return replicated.Claim{}
	}
	return ClaimFromWire(t.toWire(r))
}

// Clock returns the table's time, and the number of its claims.
func (t *Claims) Clock() (c ClaimClock, live int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.clock, t.live
}

// MarkMigrated records that several nodes have run calls without claims until now.
func (t *Claims) MarkMigrated() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clock.Migrated = true
}

func (t *content) toWire(r row) *snakepitv1.HeldClaim {
	h := r.holder.Value()
	return &snakepitv1.HeldClaim{Node: h.Node, Start: h.Start, Ticket: r.ticket, Digest: r.digest, Seconds: r.expires - t.clock.Now}
}

// ClaimFromWire reads a claim. It returns the zero Claim for nil.
func ClaimFromWire(w *snakepitv1.HeldClaim) replicated.Claim {
	return replicated.Claim{
		Holder: replicated.Holder{Node: w.GetNode(), Start: w.GetStart()}, Ticket: w.GetTicket(), Digest: w.GetDigest(),
		Left: time.Duration(min(w.GetSeconds(), MaxClaimLife)) * time.Second, //nolint:gosec // bounded
	}
}
