package link

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// forward sends a request to the other members in turn, until one with the authority's
// key has answered.
func (e *Enrolment) forward(ctx context.Context, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	last := errNoAuthority()
	asked := 0
	for id := range e.cfg.Members.Addresses() {
		if id == e.cfg.Node || asked == maxForwardTargets || ctx.Err() != nil {
			continue
		}
		asked++
		response, err := e.askMember(ctx, id, r)
		if err == nil || isFinal(err) {
			return response, err
		}
		e.log.Debug("another member couldn't sign", "node", id, "error", err)
		if r := errdefs.ReasonOf(err); r == errdefs.InvalidConfig || r == errdefs.NoQuorum {
			last = err
		}
	}
	return nil, last
}

// isFinal reports whether every other member would give the same answer.
func isFinal(err error) bool {
	return slices.Contains([]errdefs.Reason{
		errdefs.Unauthenticated, errdefs.PermissionDenied, errdefs.Exists, errdefs.InvalidArguments, errdefs.NodeRemoved, errdefs.WrongCluster,
	}, errdefs.ReasonOf(err))
}

func (e *Enrolment) askMember(ctx context.Context, id string, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	conn, err := e.cfg.Members.Dial(ctx, id)
	if err != nil {
		return nil, err
	}
	response, err := snakepitv1.NewEnrolClient(conn).Enrol(ctx, r)
	if err != nil {
		return nil, errdefs.FromStatus(err)
	}
	return response, nil
}

// errNoAuthority is the error of a cluster where no reachable member can sign.
func errNoAuthority() error {
	e := errdefs.New(errdefs.InvalidConfig, "no member that can be reached has the authority's key, ca-key.pem in its tls_dir")
	e.Hint = "start the host where `snakepit cluster init-tls` ran, or put a copy of its ca-key.pem into the tls_dir of a member; where somebody else signs, put the newcomer's node.pem, node-key.pem and ca.pem into its tls_dir"
	return e
}

// memberServer answers other members.
type memberServer struct {
	snakepitv1.UnimplementedEnrolServer

	e *Enrolment
}

// Enrol implements [snakepitv1.EnrolServer]. It never forwards a request a second time.
func (m memberServer) Enrol(ctx context.Context, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, enrolTimeout)
	defer cancel()
	response, err := m.answer(ctx, r)
	return response, errdefs.ToStatus(err)
}

func (m memberServer) answer(ctx context.Context, r *snakepitv1.EnrolRequest) (*snakepitv1.EnrolResponse, error) {
	if !m.e.hasAuthorityKey() {
		return nil, errdefs.New(errdefs.NotLeader, "this member hasn't the authority's key")
	}
	if r.GetToken() != "" {
		t, err := m.e.checkRequest(r)
		if err != nil {
			return nil, err
		}
		return m.e.spendAndSign(ctx, r, t)
	}
	if who := Caller(ctx); who.Kind != Node || who.Name == "" || who.Name != r.GetNode() {
		return nil, errdefs.New(errdefs.PermissionDenied, "%s %q asks for the certificate of node %q", who.Kind, names.Cut(who.Name), names.Cut(r.GetNode()))
	}
	return m.e.renewCertificate(r)
}

// isTransient reports whether it may help to ask again, or to ask another member.
func isTransient(err error) bool {
	return slices.Contains([]errdefs.Reason{
		errdefs.HostUnreachable, errdefs.Deadline, errdefs.NoQuorum, errdefs.NotLeader, errdefs.OutcomeUnknown, errdefs.RateLimited, errdefs.Draining,
	}, errdefs.ReasonOf(err))
}
