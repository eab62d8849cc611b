package rpc

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/names"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// maxAuditNames bounds how many knobs or tokens a line of the audit log names. No valid request has more.
const maxAuditNames = 128

// Target is what an operator's request is about. The values of knobs are left out: they can be secret.
type Target struct {
	Pool    string   `json:"pool,omitempty"`
	Worker  string   `json:"worker,omitempty"`
	Session string   `json:"session,omitempty"`
	To      string   `json:"to,omitempty"` // the id of a session's copy
	Node    string   `json:"node,omitempty"`
	Bundle  string   `json:"bundle,omitempty"`  // its hash
	Version uint64   `json:"version,omitempty"` // of a rollback, or of a rollout that has ended
	Knobs   []string `json:"knobs,omitempty"`
	Tokens  []string `json:"tokens,omitempty"` // their names
	Role    string   `json:"role,omitempty"`   // of a new token
	Force   bool     `json:"force,omitempty"`  // a session's calls are cancelled

	Certificate string `json:"certificate,omitempty"` // its name or its serial number

	Jobs map[string]string `json:"jobs,omitempty"` // the rest of a filter of jobs
}

func targetOf(req any) (t Target) {
	if r, ok := req.(interface{ GetPool() string }); ok {
		t.Pool = r.GetPool()
	}
	if r, ok := req.(interface{ GetWorker() string }); ok {
		t.Worker = r.GetWorker()
	}
	if r, ok := req.(interface{ GetSession() string }); ok {
		t.Session = r.GetSession()
	}
	if r, ok := req.(interface{ GetNode() string }); ok {
		t.Node = r.GetNode()
	}
	switch r := req.(type) {
	case *snakepitv1.DeployRequest:
		t.Bundle = r.GetBundle()
	case *snakepitv1.RollBackDeployRequest:
		t.Version = r.GetNumber()
	case *snakepitv1.RemoveDeployRequest:
		t.Pool = strings.Join(r.GetPools(), ",")
	case *snakepitv1.SetPoolOverridesRequest:
		t.Knobs = slices.Sorted(maps.Keys(r.GetKnobs()))
	case *snakepitv1.UnsetPoolOverridesRequest:
		t.Knobs = slices.Clone(r.GetKnobs())
	case *snakepitv1.CloseSessionRequest:
		t.Force = r.GetTerminate()
	case *snakepitv1.EraseSessionsRequest:
		t.Session = strings.Join(r.GetSessions(), ",")
	case *snakepitv1.CopySessionRequest:
		t.To = r.GetTo()
	case *snakepitv1.CreateAccessTokenRequest:
		t.Tokens, t.Role = []string{r.GetToken().GetName()}, r.GetToken().GetRole()
	case *snakepitv1.RevokeAccessTokenRequest:
		t.Tokens = []string{r.GetName()}
	case *snakepitv1.RotateAccessTokenRequest:
		t.Tokens = []string{r.GetName()}
	case *snakepitv1.ConfirmAccessTokensRequest:
		t.Tokens = r.GetNames()
	case *snakepitv1.RevokeCertificateRequest:
		t.Certificate = r.GetName() + r.GetSerial()
	case *snakepitv1.ImportAccessTokensRequest:
		t.Tokens = r.GetNames()
	}
	return t
}

// isAudited reports whether the audit log gets a request.
func isAudited(ctx context.Context, op *policy.Policy, req any) bool {
	if op.GetAudit() == snakepitv1.OperationPolicy_AUDIT_BY_OPERATOR {
		return isByOperator(ctx, req)
	}
	return op.GetAudit() == snakepitv1.OperationPolicy_AUDIT_ALWAYS
}

func (a *api) audit(ctx context.Context, method string, op *policy.Policy, req any, err error) {
	if a.cfg.Audit == nil || !isAudited(ctx, op, req) {
		return
	}
	t := targetOf(req)
	t = Target{
		Pool:    names.Cut(t.Pool),
		Worker:  names.Cut(t.Worker),
		Session: names.Cut(t.Session),
		To:      names.Cut(t.To),
		Node:    names.Cut(t.Node),
		Bundle:  names.Cut(t.Bundle),
		Version: t.Version,
		Knobs:   cutAll(t.Knobs),
		Tokens:  cutAll(t.Tokens),
		Role:    names.Cut(t.Role),
		Force:   t.Force,

		Certificate: names.Cut(t.Certificate),
	}
	a.cfg.Audit(ctx, path.Base(method), t, err)
}

// isByOperator reports whether a session is closed or copied with an operator's token, by force, or by the
// command line. Programs on the socket do that to their own sessions so often that they would push all else
// out of the audit log.
func isByOperator(ctx context.Context, req any) bool {
	if p := access.Of(ctx); p.IsBearer() || !p.Has(access.Operate) {
		return p.Has(access.Operate)
	}
	r, _ := req.(*snakepitv1.CloseSessionRequest)
	return r.GetTerminate() || len(metadata.ValueFromIncomingContext(ctx, "snakepit-command")) > 0
}

func cutAll(all []string) (cut []string) {
	for _, name := range all[:min(len(all), maxAuditNames)] {
		cut = append(cut, names.Cut(name))
	}
	return cut
}

// checkedStream checks the scope of its first request, and keeps that request for the audit log.
type checkedStream struct {
	grpc.ServerStream

	api   *api
	op    *policy.Policy
	first any
}

func (s *checkedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil || s.first != nil {
		return err
	}
	s.first = m
	return s.api.checkScope(s.Context(), s.op, m)
}
