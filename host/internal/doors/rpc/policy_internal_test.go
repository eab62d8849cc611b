package rpc

import (
	"context"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/host/internal/doors/policy/policytest"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestReleasedOperationsKeepTheirRights(t *testing.T) {
	t.Parallel()
	policytest.Check(t, "role", func(method string) string { return string(RoleOf(method)) })
	caller := access.With(t.Context(), access.NewCertified(access.Certificate{Expires: time.Now().Add(time.Hour)}, emptyRoster{}))
	policytest.CheckFlag(t, "callers", func(method string) bool { return checkPermission(caller, method) == nil })
	policytest.CheckFlag(t, "work", isWork)
	policytest.CheckFlag(t, "subscription", isSubscription)
}

func TestReleasedOperationsKeepTheirAudit(t *testing.T) {
	t.Parallel()
	local, byCommand := access.With(t.Context(), access.Trusted()), metadata.Pairs("snakepit-command", "yes")
	policytest.Check(t, "audit", func(method string) string {
		switch {
		case reachesAuditLog(local, t, method):
			return "always"
		case reachesAuditLog(metadata.NewIncomingContext(local, byCommand), t, method):
			return "operator"
		}
		return policytest.None
	})
}

func reachesAuditLog(ctx context.Context, t *testing.T, method string) (isLogged bool) {
	t.Helper()
	s := NewServer(nil, Config{Audit: func(context.Context, string, Target, error) { isLogged = true }})
	if _, err := intercept(ctx, s.api, method, isStream(method)); err != nil {
		t.Errorf("%s: %v", method, err)
	}
	return isLogged
}

// intercept passes a request through the server's interceptor, to a handler that does nothing.
func intercept(ctx context.Context, a *api, method string, asStream bool) (isHandled bool, err error) {
	if asStream {
		stream := &localCall{ctx: func() context.Context { return ctx }}
		err = a.stream(nil, stream, &grpc.StreamServerInfo{FullMethod: method}, func(any, grpc.ServerStream) error { //nolint:contextcheck // the stream has ctx
			isHandled = true
			return nil
		})
		return isHandled, err
	}
	_, err = a.unary(ctx, nil, &grpc.UnaryServerInfo{FullMethod: method}, func(_ context.Context, req any) (any, error) {
		isHandled = true
		return req, nil
	})
	return isHandled, err
}

func isStream(method string) bool {
	found, _ := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	m, ok := found.(protoreflect.MethodDescriptor)
	return ok && (m.IsStreamingClient() || m.IsStreamingServer())
}

func TestEachMethodThatIsServedHasAPolicy(t *testing.T) {
	t.Parallel()
	served := NewServer(nil, Config{
		Access:  snakepitv1.UnimplementedAccessServer{},
		CallLog: snakepitv1.UnimplementedCallLogServer{},
		Deploys: noDeploys{},
		Events:  &events.History{},
		Health:  func(context.Context, string) error { return nil },
	}).methods.byName
	if released := len(policytest.Rows()); len(served) < released {
		t.Fatalf("%d methods are served, and %d were released", len(served), released)
	}
	for method := range served {
		if policy.Of(method) == nil {
			t.Errorf("%s needs `option (policy)` with role, audit, repeat and answerer: see proto/snakepit/v1/policy.proto", method)
		}
	}
}

type noDeploys struct {
	snakepitv1.UnimplementedDeploysServer
}

func (noDeploys) Summary() *snakepitv1.DeployState { return nil }

func TestAMethodWithoutAPolicyIsRefusedEvenToAnAdmin(t *testing.T) {
	t.Parallel()
	a := NewServer(nil, Config{}).api
	for _, asStream := range []bool{false, true} {
		isHandled, err := intercept(t.Context(), a, "/snakepit.v1.Host/ToCome", asStream)
		if isHandled || errdefs.ReasonOf(errdefs.FromStatus(err)) != errdefs.Unimplemented || !strings.Contains(err.Error(), "no policy") {
			t.Errorf("as a stream: %t; handled: %t; error: %v", asStream, isHandled, err)
		}
	}
}

func TestOtherMethodsOfGRPCAreForAdmins(t *testing.T) {
	t.Parallel()
	const method = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
	if role := RoleOf(method); role != access.Admin {
		t.Errorf("its role is %s", role)
	}
	if !reachesAuditLog(access.With(t.Context(), access.Trusted()), t, method) {
		t.Error("it isn't audited")
	}
}
