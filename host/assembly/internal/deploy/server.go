package deploy

import (
	"context"
	"net/http"
	"strings"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Server implements snakepit.v1.Deploys. Package rpc checks roles and writes the audit log.
type Server struct {
	snakepitv1.UnimplementedDeploysServer

	Reconciler *Reconciler                      // nil: the host takes no deploys
	Who        func(ctx context.Context) string // names the client of a request
}

// Deploy implements snakepitv1.DeploysServer.
func (d Server) Deploy(stream snakepitv1.Deploys_DeployServer) error {
	if d.Reconciler == nil {
		return errNoDeploys()
	}
	first, err := stream.Recv()
	if err != nil {
		return errdefs.Wrap(errdefs.InvalidArguments, err, "no bundle was sent")
	}
	store, hash := d.Reconciler.cfg.Store, first.GetBundle()
	store.uploads.RLock()
	defer store.uploads.RUnlock()
	d.Reconciler.uploaded.Store(true)
	var pools []string
	err = store.addIf(hash, bundle.Receive(first, stream.Recv), func(dir string) (err error) {
		pools, err = d.inspect(dir)
		return err
	})
	if err != nil {
		return uploadError(err)
	}
	v, err := d.change(stream.Context(), protects(first), func(s bundle.Rollout) (*bundle.Version, error) { return deployOrCheck(s, hash, pools) })
	if err != nil {
		return err
	}
	return stream.SendAndClose(&snakepitv1.DeployResponse{Version: v})
}

// RollBackDeploy implements snakepitv1.DeploysServer.
func (d Server) RollBackDeploy(ctx context.Context, req *snakepitv1.RollBackDeployRequest) (*snakepitv1.RollBackDeployResponse, error) {
	v, err := d.change(ctx, req.GetProtectSessions(), func(s bundle.Rollout) (*bundle.Version, error) { return s.RollBack(req.GetNumber()) })
	return &snakepitv1.RollBackDeployResponse{Version: v}, err
}

// RemoveDeploy implements snakepitv1.DeploysServer.
func (d Server) RemoveDeploy(ctx context.Context, req *snakepitv1.RemoveDeployRequest) (*snakepitv1.RemoveDeployResponse, error) {
	v, err := d.change(ctx, protects(req), func(s bundle.Rollout) (*bundle.Version, error) { return s.Remove(req.GetPools()) })
	return &snakepitv1.RemoveDeployResponse{Version: v}, err
}

// ListDeploys implements snakepitv1.DeploysServer.
func (d Server) ListDeploys(ctx context.Context, req *snakepitv1.ListDeploysRequest) (*snakepitv1.ListDeploysResponse, error) {
	if d.Reconciler != nil && req.GetConsistent() {
		if err := d.Reconciler.record.catchUp(ctx); err != nil {
			return nil, err
		}
	}
	return &snakepitv1.ListDeploysResponse{State: d.Reconciler.State(), TriesCheckpoints: true}, nil
}

// Summary is the part of the state that a host's status has.
func (d Server) Summary() *snakepitv1.DeployState { return d.Reconciler.Summary() }

func (d Server) inspect(dir string) ([]string, error) {
	pools, err := d.Reconciler.cfg.Pools.Inspect(dir)
	if err != nil {
		e := errdefs.Of(err)
		return nil, &errdefs.Error{Reason: e.Reason, Message: "nothing was deployed: " + relative(e.Message, dir), Hint: e.Hint}
	}
	return pools, nil
}

// changeRequest is what the requests for a deploy and a removal share.
type changeRequest interface {
	GetProtectSessions() bool
	GetStrandSessions() bool
}

// protects reports whether a version fails rather than strand sessions. A rollback must ask for that, since it's the
// way out of a bad version.
func protects(req changeRequest) bool { return req.GetProtectSessions() || !req.GetStrandSessions() }

// change records an admin's request, and returns the version that it's about.
func (d Server) change(ctx context.Context, protectsSessions bool, apply func(bundle.Rollout) (*bundle.Version, error)) (v *bundle.Version, err error) {
	if d.Reconciler == nil {
		return nil, errNoDeploys()
	}
	if err := d.Reconciler.record.catchUp(ctx); err != nil {
		e := *errdefs.Of(err)
		e.Message += ", and nothing has changed"
		return nil, &e
	}
	err = d.Reconciler.record.update(ctx, func(s bundle.Rollout) (err error) {
		v, err = apply(s)
		if err == nil && v.GetAt() == nil {
			v.By, v.At = names.Line(d.Who(ctx), names.MaxName), timestamppb.Now()
			v.ProtectSessions = protectsSessions
		}
		if protectsSessions && v.GetOutcome() == bundle.Rolling && !v.GetProtectSessions() {
			return errdefs.New(errdefs.Conflict, "version %d is being rolled out already, and doesn't protect sessions, so this request has changed nothing", v.GetNumber())
		}
		return err
	})
	if reason := errdefs.ReasonOf(err); reason == errdefs.OutcomeUnknown || reason == errdefs.Deadline {
		e := errdefs.Wrap(errdefs.OutcomeUnknown, err, "the rollout may have begun")
		e.Hint = "`snakepit deploy history` shows whether it has"
		return nil, e
	}
	return v, err
}

// uploadError names the cause if the HTTP port has cut an upload off. gRPC passes on only that error's text.
func uploadError(err error) error {
	if strings.Contains(err.Error(), new(http.MaxBytesError).Error()) {
		return errdefs.Wrap(errdefs.PayloadTooLarge, err, "the bundle is larger than this token may send")
	}
	return errdefs.FromStatus(err)
}

func errNoDeploys() error {
	e := errdefs.New(errdefs.Conflict, "this host takes no deploys: it has no data directory, or it watches its adapter's files")
	e.Hint = "start it with `snakepit serve --data-dir DIR`, and without --watch"
	return e
}
