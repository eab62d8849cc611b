package leader

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
)

// TokenLife is how long a token may be used.
const TokenLife = 24 * time.Hour

// dropTokens drops the tokens that are a day old.
func (l *Leader) dropTokens(ctx context.Context) {
	for _, t := range l.Machine.Tokens() {
		if l.TokenAge(t.Added) < TokenLife {
			continue
		}
		if out, err := l.Propose(ctx, fsm.DropToken(t.Hash, t.Added, l.term)); err != nil && out.Err == nil {
			return
		}
	}
}
