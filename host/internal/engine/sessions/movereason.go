package sessions

import "context"

type reasonKey struct{}

// ByHand returns a context that marks moves as requested by an operator, so that their reason is forMoveByHand. The mark
// travels in the context because the host's public methods have no parameter for it.
func ByHand(ctx context.Context) context.Context {
	return context.WithValue(ctx, reasonKey{}, forMoveByHand)
}

// ByDrain returns a context that marks moves as part of a node's drain, so that their reason is forDrain.
func ByDrain(ctx context.Context) context.Context {
	return context.WithValue(ctx, reasonKey{}, forDrain)
}

func reasonOfMove(ctx context.Context) moveReason {
	if why, isMarked := ctx.Value(reasonKey{}).(moveReason); isMarked {
		return why
	}
	return forNodeStop
}
