package rpc

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/internal/access"
)

// tokenCheckInterval is how long a subscription may outlive its token.
const tokenCheckInterval = 250 * time.Millisecond

// isSubscription reports whether a method's stream lasts for as long as its client wants. A call's
// stream has a deadline.
func isSubscription(method string) bool { return policy.Of(method).GetSubscription() }

// endSubscriptions cancels each subscription when its token expires or is revoked.
func endSubscriptions(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p := access.Of(r.Context())
		if !isSubscription(r.URL.Path) {
			next.ServeHTTP(w, r)
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		var watching sync.WaitGroup
		defer watching.Wait()
		defer cancel()
		watching.Go(func() {
			defer cancel()
			awaitInvalid(ctx, p)
		})
		next.ServeHTTP(w, r.WithContext(ctx))
		if err := p.Valid(); err != nil { // A cancelled stream has no status, or one that doesn't name the cause.
			w.Header().Del("Grpc-Status-Details-Bin")
			w.Header().Set("Content-Type", "application/grpc")
			w.Header().Set("Grpc-Status", "16") // UNAUTHENTICATED
			w.Header().Set("Grpc-Message", "the token has expired or was revoked")
		}
	})
}

func awaitInvalid(ctx context.Context, p *access.Principal) {
	for p.Valid() == nil {
		select {
		case <-time.After(tokenCheckInterval):
		case <-ctx.Done():
			return
		}
	}
}
