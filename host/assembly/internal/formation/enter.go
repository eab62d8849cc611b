package formation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// retryEvery is the shortest pause between two surveys of a node that waits.
	retryEvery = 200 * time.Millisecond
	// listenFor is how long a new node listens before it takes part in a founding. In that time the members
	// of a living cluster greet it, even if its own DNS doesn't name them.
	listenFor = watchEvery + 500*time.Millisecond
	// quietFor is how long a node waits for one thing before its log says so. Most reasons pass sooner.
	quietFor = 3 * time.Second
)

// Entry says how a node opens its port and its registry.
type Entry struct {
	Listen    string
	Advertise string        // empty: the address at which the port listens
	Join      *cluster.Join // nil: the node is the cluster's first
}

// Enter blocks until the node may open its registry, and has a certificate or the key to make one. A
// member that has its certificate waits for no other node. ctx bounds the wait.
//
// Errors: invalid_config for a port that can't be opened; wrong_cluster for a sole node beside another
// cluster; ctx's, with what the node waited for.
func (n *Node) Enter(ctx context.Context) (e Entry, err error) {
	self := n.self()
	isFirst := n.promise.Founded || (n.alone && n.cluster != "") || (n.cluster == "" && len(n.cfg.Join) == 0)
	e.Listen = n.cfg.Listen
	if err := n.awaitAddress(ctx); err != nil {
		return e, err
	}
	switch {
	case isFirst:
		err = n.resumeAlone(ctx)
	case !self.GetMember() || !self.GetCertified():
		e, err = n.wait(ctx)
	}
	if n.cluster != "" && !n.alone && len(n.cfg.Join) > 0 {
		e.Join = &cluster.Join{Addresses: n.cfg.Join}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.entered = true
	if _, port := split(n.address); port != 0 {
		e.Advertise = n.address
	}
	return e, err
}

// resumeAlone lets a node go on that is its cluster's only member, unless the other nodes have a cluster.
func (n *Node) resumeAlone(ctx context.Context) error {
	k, err := n.secret.key()
	if err != nil {
		return err
	}
	s := n.survey(ctx, k, resolve(ctx, n.cfg.Join, briefLookup))
	for _, p := range s.members() {
		if p.GetCluster() != "" && p.GetCluster() != n.cluster {
			e := errdefs.New(errdefs.WrongCluster, "this node would be a second cluster: it has a registry of its own, and %s is of another cluster, %s", describe(p.profile), p.GetCluster())
			e.Hint = secondClusterHint
			return e
		}
	}
	if s.self.GetCertified() {
		return nil
	}
	return n.makeAuthority()
}

// wait answers other nodes at a provisional port, and greets them, until this node founds the cluster or
// is admitted.
func (n *Node) wait(ctx context.Context) (Entry, error) {
	listen, closePort, err := n.openProvisionalPort(ctx)
	if err != nil {
		return Entry{}, err
	}
	defer closePort()
	n.log.Info("this node looks for its cluster", "join", n.cfg.Join, "bootstrap_expect", n.cfg.Expect)
	began := time.Now()
	reason, since := "", began
	for {
		join, err := n.tryEnter(ctx, listen, time.Since(began))
		if err == nil {
			return Entry{Listen: listen, Join: join}, nil
		}
		if !sleep.For(ctx, n.surveyPause()) {
			return Entry{}, errdefs.Ended(ctx, "while this node waited for its cluster: "+err.Error())
		}
		if err.Error() != reason {
			reason, since = err.Error(), time.Now()
		}
		if time.Since(since) > quietFor || time.Since(began) > repeatAfter || errors.Is(err, errSecondCluster) {
			n.log.tell("this node waits for its cluster: " + reason)
		}
	}
}

// surveyPause grows with the peers beyond two, and is random. All waiting nodes greet each other, and a port takes
// only a few greetings from one source at a time. Thirteen nodes that greeted in step never saw each other all at once.
func (n *Node) surveyPause() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	further := time.Duration(max(len(n.peers)-2, 0)) * retryEvery
	return retryEvery + further/2 + rand.N(further+1) //nolint:gosec // it only spreads the load
}

// openProvisionalPort serves greetings until closePort is called. listen has the port's number.
func (n *Node) openProvisionalPort(ctx context.Context) (listen string, closePort func(), err error) {
	identity, err := link.ProvisionalIdentity()
	if err != nil {
		return "", nil, err
	}
	port, err := link.Listen(ctx, link.Config{Addr: n.cfg.Listen, Identity: identity, Logger: n.cfg.Logger})
	if err != nil {
		return "", nil, err
	}
	enrolment := link.NewEnrolment(port, n.cfg.Enrol)
	n.Register(enrolment)
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() { _ = port.Run(ctx) }) // it fails only when its listener is closed
	serving.Go(func() { _ = enrolment.Run(ctx) })
	host, _ := split(n.cfg.Listen)
	_, number := split(port.Addr())
	return net.JoinHostPort(host, strconv.Itoa(int(number))), func() {
		cancel()
		serving.Wait()
	}, nil
}

// tryEnter makes one survey and acts on it. The error says why the node goes on waiting.
func (n *Node) tryEnter(ctx context.Context, listen string, listened time.Duration) (*cluster.Join, error) {
	k, err := n.secret.key()
	if err != nil {
		return nil, err
	}
	join := resolve(ctx, n.cfg.Join, lookupWait)
	n.locate(ctx, listen, func() resolved { return join })
	s := n.survey(ctx, k, join)
	n.tellWrongSecrets(s)
	if err := s.secondCluster(); err != nil {
		return nil, fmt.Errorf("%w; %s", err, secondClusterHint)
	}
	switch {
	case n.cluster != "":
		return nil, n.regainAuthority(ctx, k, s)
	case s.self.GetMember(): // it has founded, and couldn't write the authority
		return nil, n.makeAuthority()
	case len(s.members()) > 0:
		return n.join(ctx, k, s)
	case listened < listenFor:
		return nil, errors.New("no member has answered yet")
	}
	return nil, n.found(s)
}

// found takes the next step of the founding. It returns nil if this node is the founder.
func (n *Node) found(s survey) error {
	next, waiting := s.decide()
	if err := errors.Join(n.keep(next), waiting); err != nil {
		return err
	}
	n.log.Info("this node founds the cluster", "nodes", len(s.nodes()))
	if s.self.GetCertified() {
		return nil
	}
	return n.makeAuthority()
}

// join asks the members in turn for admission. A node that has seen a member founds no cluster any more.
func (n *Node) join(ctx context.Context, k key, s survey) (*cluster.Join, error) {
	members := s.members()
	if err := n.keep(promise{Pledge: pledgeTo(members[0].profile, "")}); err != nil {
		return nil, err
	}
	if err := s.checkName(); err != nil {
		return nil, err
	}
	var addresses []string
	for _, p := range members {
		addresses = append(addresses, p.at)
	}
	err := errors.New("no member that answers has the authority's key, ca-key.pem")
	for _, p := range members {
		if !p.GetSigns() && !s.self.GetCertified() {
			continue
		}
		var token string
		if token, err = n.beAdmitted(ctx, k, p, s.self); err == nil {
			return &cluster.Join{Addresses: addresses, Token: token}, nil
		}
	}
	return nil, err
}

// beAdmitted asks one member, and stores the authority that the member sends.
func (n *Node) beAdmitted(ctx context.Context, k key, by peer, self *profile) (token string, err error) {
	granted, err := askAdmission(ctx, k, by.at, self)
	if err != nil {
		return "", fmt.Errorf("%s doesn't admit this node: %w", describe(by.profile), err)
	}
	if len(granted.GetAuthorityKey()) > 0 {
		err = n.adopt(authority{granted.GetAuthority(), granted.GetAuthorityKey()})
	}
	return granted.GetToken(), err
}

// regainAuthority is for a member without a certificate. The cluster gets a new authority if no member has one.
func (n *Node) regainAuthority(ctx context.Context, k key, s survey) error {
	if signer, ok := s.signer(); ok {
		_, err := n.beAdmitted(ctx, k, signer, s.self)
		return err
	}
	if err := s.checkNewAuthority(); err != nil {
		return err
	}
	n.log.tell("no member has certificates, so this node makes a new authority: clients need new certificates")
	return n.makeAuthority()
}
