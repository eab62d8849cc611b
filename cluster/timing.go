package cluster

import (
	"context"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The timing profiles: see [Config.Timing].
const (
	TimingLAN  = "lan"
	TimingSlow = "slow"
	TimingWAN  = "wan"
)

const (
	// heartbeat is how long a node goes without its leader before it stands for election.
	heartbeat = 300 * time.Millisecond
	// leaderLease is how long a leader goes without a majority before it steps down.
	leaderLease = 250 * time.Millisecond
)

// timing is a profile. All bounds that depend on each other are those of a fast network,
// times one factor. So what was shown of them for one profile holds for each, and failovers
// take three and six times as long:
//
//	                                    lan      slow     wan
//	heartbeat, election                 300 ms   900 ms   1.8 s
//	leader lease                        250 ms   750 ms   1.5 s
//	node lease                          1 s      3 s      6 s
//	renewal                             200 ms   600 ms   1.2 s
//	grace                               250 ms   750 ms   1.5 s
//	a write waits for a leader          2 s      6 s      12 s
//	a disk hangs after                  1 s      3 s      6 s
//
// The node lease is at least three heartbeats and half a renewal. When a leader is lost, the last
// renewal is half an interval old on average, and the next leader must be there before the lease ends.
type timing struct {
	name   string
	factor time.Duration
}

// timingOf finds a profile by its name. The empty name stands for TimingLAN.
func timingOf(name string) (timing, error) {
	switch name {
	case "", TimingLAN:
		return timing{TimingLAN, 1}, nil
	case TimingSlow:
		return timing{TimingSlow, 3}, nil
	case TimingWAN:
		return timing{TimingWAN, 6}, nil
	}
	return timing{}, errdefs.New(errdefs.InvalidConfig, "timing %q is neither %s, %s nor %s", name, TimingLAN, TimingSlow, TimingWAN)
}

// Patience scales d, a time for a fast network, to a timing profile. An unknown profile counts as
// TimingLAN.
func Patience(profile string, d time.Duration) time.Duration {
	t, err := timingOf(profile)
	if err != nil {
		return d
	}
	return t.scale(d)
}

func (t timing) scale(d time.Duration) time.Duration { return t.factor * d }

// timingKey is the key of the metadata in which a node that joins sends its profile.
const timingKey = "snakepit-timing"

// sendTo adds the profile to a request to join.
func (t timing) sendTo(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, timingKey, t.name)
}

// passTimingOn adds the profile of a node that joins to the request that is passed on to the leader.
func passTimingOn(ctx context.Context) context.Context {
	if theirs := metadata.ValueFromIncomingContext(ctx, timingKey); len(theirs) > 0 {
		return metadata.AppendToOutgoingContext(ctx, timingKey, theirs[0])
	}
	return ctx
}

// checkPeer refuses a node with another profile, for a registry that doesn't have the lengths of
// all leases: a leader would declare a node down while that node's lease lasts.
func (t timing) checkPeer(ctx context.Context, id string) error {
	for _, theirs := range metadata.ValueFromIncomingContext(ctx, timingKey) {
		if theirs != t.name {
			e := errdefs.New(errdefs.InvalidConfig, "node %q has the timing %q, and the cluster %q", names.Cut(id), names.Cut(theirs), t.name)
			e.Hint = "timings can differ once all nodes run this version: upgrade them first, with the timing that they have"
			return e
		}
	}
	return nil
}

// LeaseGrace is for how long after the end of a node's lease no other node gets its
// sessions, under a timing profile.
func LeaseGrace(profile string) time.Duration { return Patience(profile, leaseGrace) }
