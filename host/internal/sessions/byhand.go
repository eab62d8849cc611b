package sessions

import "context"

type reasonKey struct{}

// ByHand marks the context of moves that an operator has asked for. Their reason is [ForMoveByHand]. The mark
// is in the context because the released methods of the host have no parameter for it.
func ByHand(ctx context.Context) context.Context {
	return context.WithValue(ctx, reasonKey{}, ForMoveByHand)
}

// ByDrain is ByHand for the moves of a drain.
func ByDrain(ctx context.Context) context.Context {
	return context.WithValue(ctx, reasonKey{}, ForDrain)
}

func reasonOfMove(ctx context.Context) Reason {
	if why, isMarked := ctx.Value(reasonKey{}).(Reason); isMarked {
		return why
	}
	return ForNodeStop
}
