package policy

import snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"

// health is the prefix of the methods of gRPC's health service. It's spelled out because importing grpc_health_v1 would
// register health.proto, and a client program with its own generated copy of that file would then panic.
const health = "/grpc.health.v1.Health/"

// withoutOption returns the policies of the methods whose .proto files can't declare the policy option. The health
// service's file belongs to gRPC. And if debug.proto used the option, each worker would have to load policy.proto too when
// it starts.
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

// OfForeignMethod returns the policy for unknown methods of services that aren't Snakepit's, such as those that a later
// gRPC version adds: admin only, and always audited.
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
