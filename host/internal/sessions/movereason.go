package sessions

import "context"

type reasonKey struct{}

// ByHand marks the context of moves that an operator has asked for. Their reason is forMoveByHand. The mark
// is in the context because the released methods of the host have no parameter for it.
func ByHand(ctx context.Context) context.Context {
	return context.WithValue(ctx, reasonKey{}, forMoveByHand)
}

// ByDrain is ByHand for the moves of a drain.
func ByDrain(ctx context.Context) context.Context {
	return context.WithValue(ctx, reasonKey{}, forDrain)
}

func reasonOfMove(ctx context.Context) moveReason {
	if why, isMarked := ctx.Value(reasonKey{}).(moveReason); isMarked {
		return why
	}
	return forNodeStop
}
