package sessions

import "context"

type byHandKey struct{}

// ByHand marks the context of moves that an operator has asked for. Their reason is [ForMoveByHand]. The mark
// is in the context because the released methods of the host have no parameter for it.
func ByHand(ctx context.Context) context.Context {
	return context.WithValue(ctx, byHandKey{}, byHandKey{})
}

func isByHand(ctx context.Context) bool { return ctx.Value(byHandKey{}) != nil }
