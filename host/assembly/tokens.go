package assembly

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/tokens"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// hostTokens are the tokens of a host. All fields are zero without a data directory.
type hostTokens struct {
	set       *tokens.Set
	store     *access.Store
	runsStore bool // false where a listener runs the store itself, or nothing reads it
	roster    roster
}

// openTokens joins the token files with the registry's tokens. A node without http_listen does so
// too, since tokens can be made and revoked on any node.
func (h *Host) openTokens() {
	if h.registry == nil {
		return
	}
	dir, log := tokens.DataDir(h.dirs.Data()), h.logger.Named("http")
	if h.web != nil {
		h.tokens.store = h.web.Tokens()
	} else {
		h.tokens.runsStore = h.node != nil
		h.tokens.store = access.NewStore(dir.Folder(), func(err error) { log.Warn("some token files are invalid", "error", err) })
	}
	h.tokens.set = tokens.Open(tokens.Config{
		Dir: dir, Store: h.tokens.store, Records: h.registry.Records(), CaughtUp: h.registry.Ready(), IsNode: h.node != nil, Logger: log,
		AreAllCurrent: func() bool { return h.node == nil || h.registry.Level() >= replicated.FormRules }, HasData: h.hasDataOf,
		Issued: func() []access.Certificate {
			return link.Issued(cmp.Or(h.set.host.TLSDir, h.dirs.InData(defaultTLSFolder)))
		},
		OnFileRemoved: func(ctx context.Context, name string) {
			h.audit.record(ctx, "RemoveAccessTokenFile", rpc.Target{Tokens: []string{name}}, nil)
		},
	})
	h.tokens.roster.tokens.Store(h.tokens.set)
}

// hasDataOf is tokens.Config.HasData.
func (h *Host) hasDataOf(ctx context.Context, name string) (bool, error) {
	first, _, err := h.registry.SessionPage(ctx, replicated.SessionQuery{After: name + "/", Limit: 1})
	if hasSession := len(first) > 0 && strings.HasPrefix(string(first[0].ID), name+"/"); hasSession || err != nil {
		return hasSession, err
	}
	return h.jobs.HasJobsOf(ctx, name)
}

// run keeps the tokens up to date until ctx ends.
func (t *hostTokens) run(ctx context.Context) {
	if t.set == nil {
		return
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	if t.runsStore {
		reading.Go(func() { t.store.Run(ctx) })
	}
	t.set.Run(ctx)
}

func (t *hostTokens) server(pageURL func() string) snakepitv1.AccessServer {
	if t.set == nil {
		return nil
	}
	return tokens.Server{Admin: t.set, PageURL: pageURL}
}

// warnings has one more if the host takes tokens although it may have missed a revocation.
func (t *hostTokens) warnings(mayBeOutdated bool) []string {
	if t.set == nil {
		return nil
	}
	all := slices.Clone(t.set.Warnings())
	if mayBeOutdated {
		all = append(all, "this node is cut off from the majority, or behind it: it accepts the tokens that it last knew, also those that were revoked elsewhere since; "+
			"what it shows of other nodes and their versions may be outdated")
	}
	return all
}

func (t *hostTokens) byName(name string) (*access.Principal, error) {
	if name == identity.Console {
		return access.NewPrincipal(access.Token{Name: name, Role: access.Operate}), nil
	}
	if t.store == nil {
		return nil, access.Unauthenticated("this host has no tokens")
	}
	return t.store.ByName(name)
}
