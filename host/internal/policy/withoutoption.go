package policy

import snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"

// health isn't taken from grpc_health_v1. That package registers health.proto, and a client program with its own
// generated copy of that file would panic.
const health = "/grpc.health.v1.Health/"

// withoutOption has the policies of the methods whose files can't have the option. The health service is gRPC's. Each
// worker loads debug.proto when it starts, and would have to load policy.proto with it.
func withoutOption() map[string]*Policy {
	check := unaudited(snakepitv1.OperationPolicy_ROLE_READ)
	check.ForCallers = true
	watch := unaudited(snakepitv1.OperationPolicy_ROLE_READ)
	watch.ForCallers, watch.Subscription = true, true
	stacks := unaudited(snakepitv1.OperationPolicy_ROLE_OPERATE)
	stacks.Route = "GET /v1/workers/{worker}/stacks"
	return map[string]*Policy{
		health + "Check":                       check,
		health + "Watch":                       watch,
		health + "List":                        unaudited(snakepitv1.OperationPolicy_ROLE_ADMIN),
		snakepitv1.Debug_Stacks_FullMethodName: stacks,
	}
}

// OfForeignMethod is for a method that [Of] doesn't know, of a service that isn't Snakepit's. A program may be built with a later gRPC,
// whose own services have more methods.
func OfForeignMethod() *Policy {
	p := unaudited(snakepitv1.OperationPolicy_ROLE_ADMIN)
	p.Audit = snakepitv1.OperationPolicy_AUDIT_ALWAYS
	return p
}

func unaudited(role snakepitv1.OperationPolicy_Role) *Policy {
	return &Policy{
		Role:     role,
		Audit:    snakepitv1.OperationPolicy_AUDIT_NEVER,
		Repeat:   snakepitv1.OperationPolicy_REPEAT_UNLESS_RUN,
		Answerer: snakepitv1.OperationPolicy_ANSWERER_NAMED_NODE,
	}
}
