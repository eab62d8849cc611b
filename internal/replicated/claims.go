package replicated

import (
	"context"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ErrUnrecorded says that the registry's only node has a full disk. No other node can run the id, so
// the host may go on with what it has in memory.
var ErrUnrecorded = errors.New("the claim can't be written")

// ClaimKey stands for an id: the first half of its SHA-256.
type ClaimKey [16]byte

// ClaimKeyOf returns the key of an id.
func ClaimKeyOf(id string) ClaimKey {
	sum := sha256.Sum256([]byte(id))
	return ClaimKey(sum[:len(ClaimKey{})])
}

// Holder is one start of one node.
type Holder struct {
	Node  string
	Start uint64
}

// clockBits is how many bits of Holder.Start stand for the wall clock's setting. The others are random.
const clockBits = 20

// NewHolder makes the holder of this start. uptime is by a clock that can't be set.
func NewHolder(node string, uptime time.Duration) Holder {
	const resolution = 50 // milliseconds
	boot := uint64(time.Now().Add(-uptime).UnixMilli() / resolution)
	return Holder{Node: node, Start: rand.Uint64()<<clockBits | boot%(1<<clockBits)} //nolint:gosec // it's no secret
}

// SharesClock reports whether two starts are of one node, whose wall clock wasn't set between them.
func (h Holder) SharesClock(other Holder) bool {
	return h.Node == other.Node && (h.Start^other.Start)%(1<<clockBits) == 0
}

// Claim is a holder's right to run a call. The zero Claim stands for a free id.
type Claim struct {
	Holder Holder
	// Ticket tells the claims of one id apart. It's when the claim was asked for, in Unix nanoseconds by
	// the holder's clock.
	Ticket uint64
	Digest uint64        // of the call's tool, pool, session and arguments
	Left   time.Duration // until it expires
}

// Exists reports whether the id is claimed.
func (c Claim) Exists() bool { return c.Ticket != 0 }

// IsTicket reports whether a number can be a ticket, which is a time in Unix nanoseconds.
func IsTicket(n uint64) bool { return n != 0 && n < 1<<63 }

// ClaimRequest asks for a claim.
type ClaimRequest struct {
	Key      ClaimKey
	Digest   uint64
	Life     time.Duration // the claim lasts at least so long
	Replaces uint64        // the ticket of a claim that doesn't stand in the way; zero: none
	Limit    int           // how many claims there may be
}

// ClaimRegistry is a node's access to the claims. It's safe for concurrent use.
type ClaimRegistry interface {
	ClaimReader
	ClaimWriter
}

// ClaimReader answers from this node's memory, and never blocks.
type ClaimReader interface {
	// Self is the holder of this node's claims.
	Self() Holder
	// Others lists the other members, also those that are down.
	Others() []string
	// Label is a member's name for people.
	Label(id string) string
	// Covers is false if a call may have run without a claim within the given time, or if this node
	// hasn't caught up, and so can't tell.
	Covers(time.Duration) bool
	// Find returns the claim of an id, as far as this node has heard.
	Find(ClaimKey) Claim
	// Count is the number of all nodes' claims.
	Count() int
}

// ClaimWriter reaches a majority of the nodes. Requests that are made at the same time share one write.
type ClaimWriter interface {
	// Claim blocks until the id is claimed. It returns the id's claim, and whether that is the new one.
	// After an error the call must not run. Errors: no_quorum, rate_limited, disk_full, [ErrUnrecorded],
	// and the context's.
	Claim(context.Context, ClaimRequest) (c Claim, granted bool, err error)
	// Read is Find after everything that any node was granted before.
	Read(context.Context, ClaimKey) (Claim, error)
	// Release frees an id whose claim has that ticket, and blocks until that is written or has failed.
	// A release that has failed is repeated.
	Release(ctx context.Context, key ClaimKey, ticket uint64) error
	// Shorten lets a claim expire after life, or with zero at once. It doesn't block, and is written with the next claims.
	Shorten(key ClaimKey, ticket uint64, life time.Duration)
	// Flush writes what Shorten has left, and blocks until that is done or has failed.
	Flush(context.Context)
}

// TooManyClaims refuses a new id. No caller's id is forgotten early, since its call could then run twice.
func TooManyClaims(limit int) error {
	e := errdefs.New(errdefs.RateLimited, "%d calls are remembered by their ids already; this call hasn't run", limit)
	e.Hint = "try again later, raise the knob max_call_ids, or lower the knob result_ttl"
	return e
}
