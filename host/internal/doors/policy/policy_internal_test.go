package policy

import (
	"fmt"
	"maps"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy/policytest"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestReleasedOperationsKeepTheirRoutes(t *testing.T) {
	t.Parallel()
	routes := maps.Collect(Routes())
	for _, row := range policytest.Rows() {
		if got := routes[row["route"]]; row["route"] != policytest.None && got != row["method"] {
			t.Errorf("%s leads to %q, and was released for %s", row["route"], got, row["method"])
		}
	}
}

func TestEachPolicyCanBeFollowed(t *testing.T) {
	t.Parallel()
	routes := maps.Collect(Routes())
	for m := range methods() {
		method := fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name())
		p := Of(method)
		if route := p.GetRoute(); route != "" && routes[route] != method {
			t.Errorf("%s and %s have the route %s", method, routes[route], route)
		}
		if p.GetAudit() == snakepitv1.OperationPolicy_AUDIT_BY_OPERATOR && (m.IsStreamingClient() || m.IsStreamingServer()) {
			t.Errorf("%s is a stream, and AUDIT_BY_OPERATOR is only for unary methods", method)
		}
	}
}

func TestAnIncompletePolicyCountsAsNone(t *testing.T) {
	t.Parallel()
	for field, forget := range map[string]func(*Policy){
		"role":     func(p *Policy) { p.Role = 0 },
		"audit":    func(p *Policy) { p.Audit = 0 },
		"repeat":   func(p *Policy) { p.Repeat = 0 },
		"answerer": func(p *Policy) { p.Answerer = 0 },
	} {
		p := unaudited(snakepitv1.OperationPolicy_ROLE_READ)
		forget(p)
		all := load()
		all.add("/snakepit.v1.Host/ToCome", p)
		if all.byMethod["/snakepit.v1.Host/ToCome"] != nil {
			t.Errorf("a policy without %s is taken", field)
		}
	}
}

func BenchmarkOf(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		Of(snakepitv1.Host_Call_FullMethodName)
	}
}
