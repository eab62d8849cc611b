package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestHostThatLostItsDiskTakesItsOwnPlace(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.others(r.leader())[0]
		former, memory := r.nodes[victim].ID(), r.nodes[victim].memory
		s := r.open(victim, "a")
		r.kill(victim)
		r.nodes[victim].memory = newMemory()
		began := time.Now()
		r.start(victim)
		if took := time.Since(began); took > 2*(leaseTTL+leaseGrace) {
			r.Errorf("it took %s", took)
		}
		r.voters(3)
		if row := r.nodes[r.leader()].Node.machine.Member(former); row == nil || row.Status != fsm.StatusLeft {
			r.Errorf("its former self is %+v", row)
		}
		r.eventually(5*time.Second, "its session has an owner", func() bool {
			owner, epoch, err := r.nodes[victim].Owner(r.Context(), "a")
			return err == nil && epoch > s.Epoch && owner.Node != former
		})
		if n := len(serversOf(r.nodes[victim].raft)); n != 3 {
			r.Errorf("Raft knows %d", n)
		}
		r.open(victim, "b")
		if err := r.nodes[victim].Close(); err != nil {
			r.Fatal(err)
		}
		r.nodes[victim].Node = nil
		r.nodes[victim].memory = memory
		wantReason(r, r.tryStart(victim, 10*time.Second), errdefs.NodeRemoved)
	})
}

// TestCopiedDirectoryIsRefusedAndGetsNoneOfItsOriginalsMessages starts one elsewhere.
func TestCopiedDirectoryIsRefusedAndGetsNoneOfItsOriginalsMessages(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		original := r.nodes[r.others(r.leader())[0]]
		lease, term := original.Lease(), original.Overview().Term
		r.add("copy")
		r.nodes["copy"].memory = &memory{identity: original.memory.identity, logs: raft.NewInmemStore(), snapshots: raft.NewInmemSnapshotStore()}
		refused := make(chan error, 1)
		go func() { refused <- r.tryStart("copy", 20*time.Second) }()
		for len(refused) == 0 {
			for _, name := range []string{"n1", "n2", "n3"} {
				if at := r.nodes[name].membership.address(original.ID()); at != original.address {
					r.Fatalf("%s looks for it at %s", name, at)
				}
			}
			time.Sleep(50 * time.Millisecond)
		}
		wantReason(r, <-refused, errdefs.Exists)
		if now := original.Lease(); now.Incarnation != lease.Incarnation || !now.Valid(original.membership.clock.Now()) || original.Overview().Term != term {
			r.Errorf("the original has %+v after %+v, in term %d after %d", now, lease, original.Overview().Term, term)
		}
		r.open(original.name, "a")
	})
}

// Under TLS, Raft refuses a connection to any node but the one that NodeAt names. Ids are random,
// and the ids of former nodes may sort before or after the present one.
func TestAddressOfAReplacedNodeBelongsToItsReplacement(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		victim := r.nodes[r.others(r.leader())[0]]
		for round := range 6 {
			former := victim.ID()
			r.kill(victim.name)
			victim.memory = newMemory()
			r.start(victim.name)
			r.voters(3)
			if round%2 == 1 {
				if err := victim.Forget(r.Context(), former); err != nil {
					r.Fatal(err)
				}
			}
			for _, n := range r.nodes {
				n.membership.addresses.note("never-joined", victim.address)
				r.eventually(5*time.Second, n.name+" knows the replacement", func() bool { return n.Node.machine.Member(victim.ID()) != nil })
				if at := n.NodeAt(victim.address); at != victim.ID() {
					r.Errorf("round %d: %s expects %q at %s, where %q is", round, n.name, at, victim.address, victim.ID())
				}
			}
		}
	})
}

func TestAddressThatAnotherMemberHasTakenBelongsToThatMember(t *testing.T) {
	t.Parallel()
	inBubble(t, 3, func(r *rig) {
		r.voters(3)
		for asked, pair := range map[string][2]string{"n1": {"n2", "n3"}, "n2": {"n3", "n1"}} {
			n, mover, former := r.nodes[asked], r.nodes[pair[0]], r.nodes[pair[1]]
			n.membership.addresses.note(mover.ID(), former.address)
			if at := n.NodeAt(former.address); at != mover.ID() {
				r.Errorf("%s expects %q where %q has moved to", asked, at, mover.ID())
			}
			if to, _ := n.membership.addresses.ServerAddr(raft.ServerID(former.ID())); string(to) == former.address {
				r.Errorf("%s sends the messages for %s to %s", asked, former.name, mover.name)
			}
			n.membership.addresses.note(mover.ID(), mover.address)
		}
	})
}
