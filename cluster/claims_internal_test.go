package cluster

import (
	"bytes"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const claimLife = 5 * time.Second

func (r *rig) claim(on, id string) (granted bool) {
	r.Helper()
	_, granted, err := r.nodes[on].Claims().Claim(r.Context(), replicated.ClaimRequest{Key: replicated.ClaimKeyOf(id), Life: claimLife, Limit: 1000})
	if err != nil {
		r.Errorf("claim %s on %s: %v", id, on, err)
	}
	return granted
}

func TestEachIDIsGrantedOnceInFewWritesUntilItExpires(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		const ids = 200
		leader := r.leader()
		before, began := r.nodes[leader].raft.LastIndex(), time.Now()
		var granted atomic.Int64
		var claiming sync.WaitGroup
		for i := range 3 * ids {
			claiming.Go(func() {
				if r.claim(r.names[i%3], strconv.Itoa(i/3)) {
					granted.Add(1)
				}
			})
		}
		claiming.Wait()
		if writes := r.nodes[leader].raft.LastIndex() - before; granted.Load() != ids || writes > ids/10 {
			r.Errorf("%d grants in %d writes", granted.Load(), writes)
		}
		survivor := r.others(leader)[0]
		r.kill(leader)
		r.eventually(3*claimLife, "the claim expires", func() bool { return !r.nodes[survivor].Claims().Find(replicated.ClaimKeyOf("0")).Exists() })
		if lasted := time.Since(began); lasted < claimLife || !r.claim(survivor, "0") {
			r.Errorf("the claim lasted %s", lasted)
		}
	})
}

func TestClaimOutlivesAShortStopAndNotALongOne(t *testing.T) {
	t.Parallel()
	inBubble(t, 1, func(r *rig) {
		r.claim("n1", "a")
		for _, away := range []time.Duration{time.Second, time.Hour} {
			r.kill("n1")
			time.Sleep(away)
			r.start("n1")
			if granted := r.claim("n1", "a"); granted != (away > claimLife) {
				r.Errorf("granted after %s: %t", away, granted)
			}
		}
	})
}

func TestRecordsAreComparedAnnouncedAndRestored(t *testing.T) {
	t.Parallel()
	inBubble(t, 2, func(r *rig) {
		ctx, one, other := r.Context(), r.nodes["n1"].Records(), r.nodes["n2"].Records()
		changed := other.Changed("t")
		version, err := one.Put(ctx, "t", "k", []byte("v"), replicated.Absent)
		if err != nil {
			r.Fatal(err)
		}
		<-changed
		_, err = other.Put(ctx, "t", "k", nil, replicated.Absent)
		wantReason(r, err, errdefs.Conflict)
		_, err = other.Put(ctx, "t", "k", make([]byte, replicated.MaxRecordValue+1), version)
		wantReason(r, err, errdefs.PayloadTooLarge)

		var saved bytes.Buffer
		snapshot, _ := r.nodes["n2"].Node.machine.Copy()
		copied := fsm.New(replicated.LatestRules, func(error) {})
		tables := copied.Records()
		changed = tables.Changed("t")
		if err := firstOf(other.Delete(ctx, "t", "k", version), snapshot.Write(&saved), copied.Restore(io.NopCloser(&saved))); err != nil {
			r.Fatal(err)
		}
		<-changed
		if got, _ := tables.Get("t", "k"); string(got.Value) != "v" || got.Version != version || len(other.List("t")) != 0 {
			r.Errorf("the snapshot has %v, and the node %v", got, other.List("t"))
		}
	})
}

func TestFollowerDoesNotWaitToHearOfItsOwnCommit(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		follower := r.others(r.leader())[0]
		r.open(follower, "first")
		began := time.Now()
		r.open(follower, "second")
		if took := time.Since(began); took >= r.nodes[follower].raftConfig().CommitTimeout/2 {
			r.Errorf("the write took %s", took)
		}
	})
}

func TestNoticeCommitsOnlyWhatALaterLeaderHasSent(t *testing.T) {
	t.Parallel()
	var early earlyCommits
	early.learn(commitNotice{index: 8, term: 3})
	for _, c := range []struct{ term, last, want uint64 }{{2, 9, 0}, {3, 7, 7}, {4, 9, 8}} {
		r := &raft.AppendEntriesRequest{Term: c.term, Entries: []*raft.Log{{Index: c.last, Term: c.term}}}
		early.amend(raft.RPC{Command: r})
		if r.LeaderCommitIndex != c.want {
			t.Errorf("%+v: it commits %d", c, r.LeaderCommitIndex)
		}
	}
}
