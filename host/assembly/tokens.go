package assembly

import (
	"context"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/tokens"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// hostTokens are the tokens of a host. Both fields are nil without a data directory.
type hostTokens struct {
	set   *tokens.Set
	store *access.Store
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
		h.tokens.store = access.NewStore(dir.Folder(), func(err error) { log.Warn("some token files are invalid", "error", err) })
	}
	h.tokens.set = tokens.Open(tokens.Config{
		Dir: dir, Store: h.tokens.store, Records: h.registry.Records(), CaughtUp: h.registry.Ready(), IsNode: h.node != nil, Logger: log,
		OnFileRemoved: func(ctx context.Context, name string) {
			h.audit(ctx, "RemoveAccessTokenFile", rpc.Target{Tokens: []string{name}}, nil)
		},
	})
}

// followTokens keeps the tokens up to date until ctx ends.
func (h *Host) followTokens(ctx context.Context) {
	if h.tokens.set == nil {
		return
	}
	var reading sync.WaitGroup
	defer reading.Wait()
	if h.web == nil && h.node != nil { // A listener runs its store itself.
		reading.Go(func() { h.tokens.store.Run(ctx) })
	}
	h.tokens.set.Run(ctx)
}

func (h *Host) accessServer() snakepitv1.AccessServer {
	if h.tokens.set == nil {
		return nil
	}
	return tokens.Server{Admin: h.tokens.set, PageURL: h.PageURL}
}

func (h *Host) tokenWarnings() []string {
	if h.tokens.set == nil {
		return nil
	}
	all := slices.Clone(h.tokens.set.Warnings())
	if h.web != nil && h.checkLease() != nil {
		all = append(all, "this node is cut off from the majority, or behind it: it accepts the tokens that it last knew, also those that were revoked elsewhere since; "+
			"what it shows of other nodes and their versions may be outdated")
	}
	return all
}
