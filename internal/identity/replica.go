package identity

import "context"

type replicaKey struct{}

// WithReplica returns the context for the call of a host tool that the named client should run, if it offers the tool.
func WithReplica(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, replicaKey{}, name)
}

// ReplicaOf returns the name that [WithReplica] has set, or "".
func ReplicaOf(ctx context.Context) string {
	name, _ := ctx.Value(replicaKey{}).(string)
	return name
}
