package rpc

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/access"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func methodsOf(d grpc.ServiceDesc) (all []string) {
	for _, m := range d.Methods {
		all = append(all, "/"+d.ServiceName+"/"+m.MethodName)
	}
	for _, s := range d.Streams {
		all = append(all, "/"+d.ServiceName+"/"+s.StreamName)
	}
	return all
}

// emptyRoster has no revocations and no owners.
type emptyRoster struct{}

func (emptyRoster) IsRevoked(*access.Certificate) bool { return false }
func (emptyRoster) HasOwner(string) bool               { return false }

func TestEachMethodIsOpenOnlyToItsKindsOfPrincipal(t *testing.T) {
	t.Parallel()
	all := slices.Concat(methodsOf(snakepitv1.Host_ServiceDesc), methodsOf(snakepitv1.Cluster_ServiceDesc), methodsOf(snakepitv1.Access_ServiceDesc),
		methodsOf(snakepitv1.Deploys_ServiceDesc), methodsOf(snakepitv1.Debug_ServiceDesc), methodsOf(snakepitv1.Events_ServiceDesc),
		methodsOf(snakepitv1.CallLog_ServiceDesc), []string{"/snakepit.v1.Host/ToCome"})
	certified := func(isOperator bool, life time.Duration) *access.Principal {
		return access.NewCertified(access.Certificate{Name: "api", IsOperator: isOperator, Expires: time.Now().Add(life)}, emptyRoster{})
	}
	allowed := func(p *access.Principal) (names []string) {
		for _, method := range all {
			if checkPermission(access.With(t.Context(), p), method) == nil {
				names = append(names, strings.TrimPrefix(method, "/snakepit.v1."))
			}
		}
		slices.Sort(names)
		return names
	}
	for _, p := range []*access.Principal{access.Trusted(), certified(true, time.Hour)} {
		if got := allowed(p); len(got) != len(all) {
			t.Errorf("%+v may use only %q", p, got)
		}
	}
	for _, p := range []*access.Principal{nil, certified(true, -time.Hour)} {
		if got := allowed(p); got != nil {
			t.Errorf("%+v may use %q", p, got)
		}
	}
	want := strings.Fields("Cluster/Status Host/Call Host/CloseSession Host/CopySession Host/EraseSessions Host/ListSessions Host/ListTools Host/ListWorkers Host/Ping Host/Serve Host/Status Host/Stream")
	if got := allowed(certified(false, time.Hour)); !slices.Equal(got, want) {
		t.Errorf("a client may use %q, want %q", got, want)
	}
}
