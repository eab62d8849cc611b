package link

import (
	"cmp"
	"context"
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	maxEnrolling      = 8                // enrolments at a time
	enrolTimeout      = 10 * time.Second // for one enrolment
	forwardTimeout    = 3 * time.Second  // for the answer of one member that a request is forwarded to
	wrongTokenDelay   = time.Second      // before a wrong token is answered
	maxForwardTargets = 16               // members that a request is forwarded to, one after the other
	maxMembersSent    = 64               // members whose addresses a newcomer gets
)

// Tokens spends the tokens of newcomers.
type Tokens interface {
	// SpendToken spends the token with that hash ([Token.SecretHash]) on a node.
	// Repeated calls for the same node spend it once. It blocks until that's durable.
	//
	// Errors: permission_denied for a token that is unknown or used up; no_quorum and
	// other errors of the registry.
	SpendToken(ctx context.Context, hash [sha256.Size]byte, node string) error
}

// Members is what enrolment needs to know of the cluster.
type Members interface {
	// Addresses maps the id of each member to its address, this node's included.
	Addresses() map[string]string
	// Dial returns a connection to another member.
	Dial(ctx context.Context, id string) (grpc.ClientConnInterface, error)
}

// EnrolConfig says how newcomers are enrolled. Node, Tokens and Members must be set.
type EnrolConfig struct {
	Node    string       // this node's id
	Dir     string       // this node's folder of certificates; if it's empty, this node can't sign
	Tokens  Tokens       // spends the cluster's tokens
	Members Members      // finds the cluster's members
	Logger  hclog.Logger // if it's nil, nothing is logged
}

// Enrolment answers the newcomers of a link: it checks their tokens and signs their
// certificates.
type Enrolment struct {
	cfg      EnrolConfig
	link     *Link
	log      hclog.Logger
	throttle *throttle
	slots    chan struct{}         // one token per enrolment under way
	services *[]func(*grpc.Server) // each registers a further service for newcomers; a pointer keeps the type comparable
}

// NewEnrolment makes an Enrolment. It answers no newcomer before [Enrolment.Run].
func NewEnrolment(l *Link, cfg EnrolConfig) *Enrolment {
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	return &Enrolment{cfg: cfg, link: l, log: cfg.Logger.Named("enrol"), throttle: newThrottle(), services: new([]func(*grpc.Server)), slots: make(chan struct{}, maxEnrolling)}
}

// Run answers newcomers until ctx ends or the link does. It also renews this node's
// certificate, if a member has the authority's key. It returns after all its goroutines
// have ended.
func (e *Enrolment) Run(ctx context.Context) error {
	s := grpc.NewServer(
		grpc.Creds(Credentials()), grpc.WaitForHandlers(true),
		grpc.MaxRecvMsgSize(2*maxRequest), grpc.MaxConcurrentStreams(1), grpc.MaxHeaderListSize(8<<10),
		grpc.InitialWindowSize(64<<10), grpc.InitialConnWindowSize(64<<10), grpc.ConnectionTimeout(handshakeTimeout),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: joinConnLifetime / 2, MaxConnectionAgeGrace: enrolTimeout}),
	)
	snakepitv1.RegisterEnrolServer(s, newcomerServer{e: e})
	for _, register := range *e.services {
		register(s)
	}
	stop := context.AfterFunc(ctx, s.Stop)
	defer stop()
	renewing, done := context.WithCancel(ctx)
	var renewal sync.WaitGroup
	renewal.Go(func() { e.renew(renewing) })
	err := s.Serve(e.link.Joins())
	s.Stop()
	done()
	renewal.Wait()
	if ctx.Err() != nil || e.link.ended() {
		return nil
	}
	return err
}

// Register adds the service that other members call, to forward a newcomer's request or
// to renew their own certificate. The server must use [Credentials].
func (e *Enrolment) Register(r grpc.ServiceRegistrar) {
	snakepitv1.RegisterEnrolServer(r, memberServer{e: e})
}

// RegisterService implements [grpc.ServiceRegistrar]. It adds a service for newcomers, and must be
// called before Run. The service must authenticate its callers, who have shown no certificate. For that,
// a call's AuthInfo has the method ConnectionState of [crypto/tls.Conn].
func (e *Enrolment) RegisterService(desc *grpc.ServiceDesc, service any) {
	*e.services = append(*e.services, func(s *grpc.Server) { s.RegisterService(desc, service) })
}

// newcomerServer answers nodes that aren't members yet.
type newcomerServer struct {
	snakepitv1.UnimplementedEnrolServer

	e *Enrolment
}

// Enrol implements [snakepitv1.EnrolServer].
func (n newcomerServer) Enrol(ctx context.Context, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, enrolTimeout)
	defer cancel()
	response, err := n.e.enrolLimited(ctx, r)
	if err != nil {
		n.e.log.Warn("a newcomer was refused", "node", names.Cut(r.GetNode()), "from", sourceOfCall(ctx), "error", err)
		return nil, errdefs.ToStatus(err)
	}
	n.e.log.Info("a newcomer has enrolled", "node", r.GetNode(), "from", sourceOfCall(ctx))
	return response, nil
}

// sourceOfCall is the source of a call, see [sourceOf].
func sourceOfCall(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok {
		return sourceOf(p.Addr)
	}
	return ""
}

// enrolLimited limits how much work newcomers can cause, since anybody may call it.
func (e *Enrolment) enrolLimited(ctx context.Context, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	if err := e.throttle.check(sourceOfCall(ctx)); err != nil {
		return nil, err
	}
	select {
	case e.slots <- struct{}{}:
	default:
		busy := errdefs.New(errdefs.RateLimited, "others are enrolling now")
		busy.RetryAfter = time.Second
		return nil, busy
	}
	response, err := e.enrol(ctx, r)
	<-e.slots
	if errdefs.ReasonOf(err) == errdefs.Unauthenticated {
		e.throttle.recordWrongToken(sourceOfCall(ctx))
		sleep.For(ctx, wrongTokenDelay)
	}
	return response, err
}

func (e *Enrolment) enrol(ctx context.Context, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	t, err := e.checkRequest(r)
	if err != nil {
		return nil, err
	}
	if !e.hasAuthorityKey() && e.link.cfg.Identity != nil {
		return e.forward(ctx, r)
	}
	return e.spendAndSign(ctx, r, t)
}

// checkRequest refuses what can be refused without the registry.
func (e *Enrolment) checkRequest(r *snakepitv1.EnrolRequest) (Token, error) {
	if err := names.CheckID("node", r.GetNode()); err != nil {
		return Token{}, err
	}
	t, err := ParseToken(r.GetToken())
	if err != nil {
		return Token{}, errdefs.Wrap(errdefs.Unauthenticated, err, "the newcomer's token")
	}
	if t.hasAuthority() != (e.link.cfg.Identity != nil) {
		return Token{}, errdefs.New(errdefs.WrongCluster, "this token is another cluster's")
	}
	if _, member := e.cfg.Members.Addresses()[r.GetNode()]; member {
		err := errdefs.New(errdefs.Exists, "node %q is a member already", names.Cut(r.GetNode()))
		err.Hint = "a host that has lost its certificates joins as a new node, in a new directory; remove the old one then"
		return Token{}, err
	}
	if t.hasAuthority() {
		_, err = parseRequest(r.GetCertificateRequest())
	}
	return t, err
}

// spendAndSign spends the token, and then signs the certificate. It opens the authority
// first, so that no token is spent if nothing can be signed.
func (e *Enrolment) spendAndSign(ctx context.Context, r *snakepitv1.EnrolRequest, t Token) (*snakepitv1.EnrolResponse, error) {
	var a *Authority
	if e.link.cfg.Identity != nil {
		var err error
		if a, err = OpenAuthority(e.cfg.Dir); err != nil {
			return nil, err
		}
	}
	err := e.cfg.Tokens.SpendToken(ctx, t.SecretHash(), r.GetNode())
	if errdefs.ReasonOf(err) == errdefs.PermissionDenied {
		e := errdefs.New(errdefs.Unauthenticated, "this token isn't known, has been used, or is too old")
		e.Hint = tokenHint
		return nil, e
	}
	if err != nil {
		return nil, err
	}
	if a == nil {
		return &snakepitv1.EnrolResponse{Members: e.memberAddresses()}, nil
	}
	return e.signRequest(a, r)
}

// signRequest signs a certificate, and adds the authority and the members' addresses.
func (e *Enrolment) signRequest(a *Authority, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	authority, err := readFile(filepath.Join(e.cfg.Dir, authorityFile))
	if err != nil {
		return nil, err
	}
	certificate, err := a.Sign(r.GetCertificateRequest(), r.GetNode())
	if err != nil {
		return nil, err
	}
	return &snakepitv1.EnrolResponse{Certificate: certificate, Authority: authority, Members: e.memberAddresses()}, nil
}

// renewCertificate signs a new certificate for a member, without a token.
func (e *Enrolment) renewCertificate(r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	a, err := OpenAuthority(e.cfg.Dir)
	if err != nil {
		return nil, err
	}
	return e.signRequest(a, r)
}

// memberAddresses lists the members for a newcomer, sorted by id.
func (e *Enrolment) memberAddresses() []*snakepitv1.NodeAddress {
	var told []*snakepitv1.NodeAddress
	for id, address := range e.cfg.Members.Addresses() {
		told = append(told, &snakepitv1.NodeAddress{Id: id, Address: address})
	}
	slices.SortFunc(told, func(a, b *snakepitv1.NodeAddress) int {
		return cmp.Compare(a.GetId(), b.GetId())
	})
	return told[:min(len(told), maxMembersSent)]
}

// hasAuthorityKey reports whether the authority's key is in this node's folder.
func (e *Enrolment) hasAuthorityKey() bool {
	if e.cfg.Dir == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(e.cfg.Dir, authorityKeyFile))
	return err == nil
}
