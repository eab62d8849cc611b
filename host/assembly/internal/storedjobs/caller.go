package storedjobs

import (
	"context"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// caller is who asks about jobs.
type caller struct {
	identity string
	owner    string // the name of its token or JWT subject; empty: it's a program or user of the host
	prefix   string // is in front of the ids and sessions that it can name

	principal *access.Principal
	worker    *worker // nil: it's no worker
}

// worker is the tool that asks for its own caller.
type worker struct{ pool, session, call string }

// callerOf fails for a request without a principal.
func callerOf(ctx context.Context, encodedIdentity string) (caller, error) {
	p := access.Of(ctx)
	return caller{identity: encodedIdentity, owner: p.Owner(), prefix: prefixOf(p), principal: p}, p.Require(access.Any)
}

// callerOfWorker trusts what a worker says of its call, because a worker without a sandbox has the host's own rights.
// Its ids have the prefix that its caller's own have.
func (l *Layer) callerOfWorker(w worker, encodedIdentity string) caller {
	c := caller{identity: encodedIdentity, owner: ownerOf(encodedIdentity), worker: &w, principal: access.Trusted()}
	if c.owner == "" {
		return c
	}
	c.prefix = c.owner + "/"
	if token, err := l.cfg.Token(c.owner); err == nil {
		c.prefix = prefixOf(token)
	}
	return c
}

func prefixOf(p *access.Principal) string { return strings.TrimSuffix(p.Own("."), ".") }

func ownerOf(encodedIdentity string) string {
	switch who := identity.Decode(encodedIdentity); who.Kind {
	case identity.Token, identity.Certificate:
		return who.Name
	case identity.JWT:
		return edge.OwnerOf(who)
	}
	return ""
}

// ownerNamed takes a name that no job has as its owner for a JWT's subject, unless a token has that name.
func (l *Layer) ownerNamed(ctx context.Context, store jobstore.Store, name string) string {
	if _, err := l.cfg.Token(name); err == nil || name == "" || l.cfg.Issuer == "" {
		return name
	}
	if page, err := store.List(ctx, jobstore.Filter{Owner: name}, "", 1); err != nil || len(page.Jobs) > 0 {
		return name
	}
	return edge.OwnerOf(identity.Caller{Name: name, Issuer: l.cfg.Issuer})
}

func (c caller) isOperator() bool {
	return c.worker == nil && c.prefix == "" && c.principal.Has(access.Operate)
}

// id returns the host's name for a job's id. A tool's ids are those of its session.
func (c caller) id(id string) string {
	if c.worker != nil && c.worker.session != "" {
		return c.worker.session + "/" + id
	}
	return c.prefix + id
}

// neededID is id for a job that another needs. A tool may also give the id that its submission has returned, which begins
// with its session. The SDK takes that part off only for a request's own id.
func (c caller) neededID(id string) string {
	if c.worker == nil || c.worker.session == "" {
		return c.id(id)
	}
	for _, session := range []string{c.worker.session, c.known(c.worker.session)} {
		if short, isLong := strings.CutPrefix(id, session+"/"); isLong && short != "" {
			return c.id(short)
		}
	}
	return c.id(id)
}

// session returns the host's name for a session. A tool may name its own session as the host does.
func (c caller) session(id string) string {
	if id == "" || (c.worker != nil && id == c.worker.session) {
		return id
	}
	return c.prefix + id
}

// view returns a job under the names that a caller has for it, and with the error that the caller may read.
func (l *Layer) view(c caller, j jobwire.Job) jobwire.Job {
	reader := c.identity
	if c.worker != nil { // The tool reads the job, not the tool's caller.
		reader = identity.Local
	}
	j.Error, j.WaitsFor = l.failureFor(reader, j), l.waitsFor(j)
	return j.WithoutPrefix(c.prefix)
}

// known returns the caller's name for a job.
func (c caller) known(id string) string { return strings.TrimPrefix(id, c.prefix) }

func getsOnlyPublicTexts(reader string) bool {
	return identity.Decode(reader).Role == string(access.Call)
}

// failureFor returns a job's error as the caller with an encoded identity may read it.
func (l *Layer) failureFor(reader string, j jobwire.Job) *jobwire.Failure {
	if j.Error == nil {
		return nil
	}
	if getsOnlyPublicTexts(reader) {
		j.Error = l.concealed.Failure(j)
	}
	return &jobwire.Failure{Reason: j.Error.Reason, Message: j.Error.Message}
}
