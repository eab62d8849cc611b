package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/boltfile"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// silentWait is how long a start may go on before the log says what it waits for. The cause
// may need an operator.
const silentWait = 10 * time.Second

// catchUp makes this node a member, or registers its new start, and waits until it has
// applied what the registry had by then.
func (m *membership) catchUp(ctx context.Context) error {
	if err := m.n.checkAlone(); err != nil {
		return err
	}
	if m.n.isSoleMember() {
		m.n.callElection()
	}
	incarnation, err := m.register(ctx)
	if err != nil {
		return err
	}
	close(m.registered)
	if err := m.n.awaitApplied(ctx, fsm.IndexOf(incarnation)); err != nil {
		return err
	}
	if err := m.awaitRaisedLevel(ctx); err != nil {
		return err
	}
	if err := m.recordStart(m.cluster()); err != nil {
		return err
	}
	return m.n.disk.noteGeneration(m.n.machine.Generation())
}

// awaitRaisedLevel waits until the leader has raised the level of a new or an old registry. It fails if the leader's
// program is too old. It doesn't wait while a member hasn't started with a newer program: see checkRules.
func (m *membership) awaitRaisedLevel(ctx context.Context) error {
	machine := m.n.machine
	_, leaderID := m.n.raft.LeaderWithID() // known, since this node has just had entries from the leader
	isOld := func(row *fsm.Member) bool { return row.Status != fsm.StatusLeft && row.CheckProgram() != nil }
	for {
		index := machine.Index()
		if level, _ := machine.Level(); level >= replicated.OldestLiveRules {
			return nil
		}
		if row := machine.Member(string(leaderID)); row != nil && isOld(row) {
			return row.CheckProgram()
		}
		if slices.ContainsFunc(machine.Members(), isOld) {
			return nil
		}
		if err := m.n.awaitApplied(ctx, index+1); err != nil {
			return err
		}
	}
}

// isSoleMember reports whether this node is the only member. A damaged log may end before the others have joined.
func (n *Node) isSoleMember() bool {
	if n.abstention.isActive() {
		return false
	}
	servers := serversOf(n.raft)
	return len(servers) == 1 && servers[0].ID == raft.ServerID(n.ID())
}

// checkAlone refuses to begin a second cluster on a node that was told to join a cluster.
func (n *Node) checkAlone() error {
	if n.cfg.Join == nil || !n.isSoleMember() || n.disk.currentIdentity().Member {
		return nil
	}
	e := errdefs.New(errdefs.WrongCluster, "the registry in %s is that of a cluster of its own, and can't join another", n.cfg.Dir)
	e.Hint = "start without joining, or move the directory away"
	return e
}

// register goes on until a leader has registered this start, or the refusal is permanent.
func (m *membership) register(ctx context.Context) (incarnation uint64, err error) {
	var since time.Time // since when every answer has been that another node has this id
	began := m.clock.Now()
	told := false
	for {
		_, changed := m.observer.leader()
		incarnation, err := m.tryRegister(ctx)
		if err == nil {
			return incarnation, nil
		}
		if errdefs.ReasonOf(err) != errdefs.Exists {
			since = time.Time{}
		} else {
			since = firstTime(since)
		}
		if m.isPermanent(err, since) {
			return 0, err
		}
		m.n.log.Debug("not registered yet", "error", err)
		if !told && m.clock.Now()-began > m.n.timing.scale(silentWait) {
			told = true
			m.n.log.Error("this node isn't registered yet, and goes on trying: too few of the members that it knows answer; `snakepit cluster status` on another says more", "error", err)
		}
		select {
		case <-m.n.ending:
			return 0, m.n.ended()
		default:
		}
		if ctx.Err() != nil {
			return 0, notWrittenError(ctx)
		}
		m.waitForLeader(ctx, retryEvery, changed)
	}
}

// isPermanent reports whether a refusal won't change: by its reason, or because another
// node has been alive for too long under this node's id.
func (m *membership) isPermanent(err error, since time.Time) bool {
	finals := []errdefs.Reason{errdefs.WrongCluster, errdefs.NodeRemoved, errdefs.VersionMismatch, errdefs.PermissionDenied, errdefs.InvalidArguments, errdefs.InvalidConfig}
	r := errdefs.ReasonOf(err)
	idStaysTaken := r == errdefs.Exists && time.Since(since) > m.existsWait()
	return slices.Contains(finals, r) || idStaysTaken
}

// existsWait is how long a node waits for the death of another node that has its id. That other node
// may be its own former start, which had a lease until now, perhaps a longer lease than this start
// asks for. A new leader gives the former start a full lease, so the wait begins anew when any other
// answer comes between.
func (m *membership) existsWait() time.Duration {
	usual := m.n.timing.scale(leaseTTL)
	former := usual + m.n.cfg.StallAllowance
	if row := m.n.machine.Member(m.n.ID()); row != nil {
		former = max(former, row.LeaseLength)
	}
	return leader.LeaseExpiry(0, former+2*usual)
}

func firstTime(t time.Time) time.Time {
	if t.IsZero() {
		return time.Now()
	}
	return t
}

func (m *membership) tryRegister(ctx context.Context) (incarnation uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, m.n.timing.scale(2*askWait))
	defer cancel()
	return m.registerOnce(ctx)
}

// registerOnce asks the leader to register this start. If no leader is known, it asks every address at
// which a node may know the leader.
func (m *membership) registerOnce(ctx context.Context) (incarnation uint64, err error) {
	request := &snakepitv1.JoinRequest{Node: fsm.MemberToWire(m.selfMember()), Cluster: m.n.disk.currentIdentity().Cluster, Succeeds: m.n.predecessor(m.nonce)}
	if m.n.cfg.Join != nil {
		request.Token = m.n.cfg.Join.Token
	}
	if err := m.n.disk.probe(); err != nil { // each registration is an entry for all nodes
		return 0, openError(m.n.cfg.Dir, err)
	}
	sent := m.clock.Now()
	response, err := m.requestJoin(ctx, request)
	if err != nil {
		return 0, err
	}
	if err := m.recordStart(response.GetCluster()); err != nil {
		refused := boltfile.Refused(err)
		err = openError(m.n.cfg.Dir, err)
		stillStarting := m.n.isReady() != nil
		if !refused || stillStarting { // a node that serves already tries again after a refusal
			m.n.fail(err)
		}
		return 0, err
	}
	m.extendLease(response.GetIncarnation(), sent, nil)
	return response.GetIncarnation(), nil
}

// recordStart writes down that a cluster has registered this start. It writes nothing for a new node
// that has no entry yet: after a crash, that node would count as a member that has lost its log.
func (m *membership) recordStart(cluster string) error {
	if m.n.raft.LastIndex() == 0 {
		return nil
	}
	as := start{Nonce: m.nonce, Machine: m.n.cfg.Machine, Process: m.n.cfg.Process}
	amongOthers := !m.n.isSoleMember()
	return m.n.disk.register(cluster, amongOthers, as)
}

// predecessor returns the nonce of the node's previous start, if that start's process is verifiably
// gone: it ran on this machine, in this directory. A copy of the directory can't say that of a live
// node. And only one start can succeed a given start, since the leader then knows the new nonce.
func (n *Node) predecessor(now string) (nonce string) {
	before := n.disk.currentIdentity().Start
	if before.Nonce == now || n.cfg.Gone == nil || !before.Machine.Same(n.cfg.Machine) || !n.cfg.Gone(before.Process) {
		return ""
	}
	return before.Nonce
}

func (m *membership) requestJoin(ctx context.Context, request *snakepitv1.JoinRequest) (response *snakepitv1.JoinResponse, err error) {
	if l := m.leading.Load(); l != nil {
		return l.Admit(ctx, request)
	}
	join := func(ctx context.Context, c snakepitv1.NodeClient) error {
		response, err = c.Join(m.n.timing.sendTo(ctx), request)
		return err
	}
	if leader, _ := m.observer.leader(); leader != "" {
		err = m.askLeader(ctx, join)
		return response, err
	}
	if m.n.isSoleMember() {
		return nil, errdefs.New(errdefs.NotLeader, "this node doesn't lead yet")
	}
	addresses := m.addresses.all(serversOf(m.n.raft))
	if m.n.cfg.Discover != nil {
		addresses = slices.Concat(m.n.cfg.Discover(), addresses)
	}
	m.introduce(ctx, addresses)
	err = errdefs.New(errdefs.NotLeader, "nobody is known to lead")
	for _, address := range addresses {
		if err = m.peers.ask(ctx, peer{"", address}, join); err == nil || isFinal(err) {
			return response, err
		}
	}
	return nil, err
}

// isFinal reports whether another node would give the same answer.
func isFinal(err error) bool {
	passing := []errdefs.Reason{errdefs.HostUnreachable, errdefs.NotLeader, errdefs.Deadline, errdefs.NoQuorum, errdefs.OutcomeUnknown, errdefs.Cancelled}
	return !slices.Contains(passing, errdefs.ReasonOf(err))
}

// introduce tells all other nodes where this node is, and learns where they are. So Raft
// finds them when addresses have changed.
func (m *membership) introduce(ctx context.Context, addresses []string) {
	ctx, cancel := context.WithTimeout(ctx, m.n.timing.scale(askWait))
	defer cancel()
	own := &snakepitv1.IntroduceRequest{
		Self:    &snakepitv1.NodeAddress{Id: m.n.ID(), Address: m.n.cfg.Transport.address()},
		Cluster: m.n.disk.currentIdentity().Cluster,
	}
	var asking sync.WaitGroup
	for _, address := range addresses {
		asking.Go(func() {
			_ = m.peers.ask(ctx, peer{"", address}, func(ctx context.Context, c snakepitv1.NodeClient) error {
				response, err := c.Introduce(ctx, own)
				if known := response.GetKnown(); len(known) > 0 { // the first entry is the node that answers
					m.addresses.note(known[0].GetId(), known[0].GetAddress())
				}
				return err
			})
		})
	}
	asking.Wait()
}
