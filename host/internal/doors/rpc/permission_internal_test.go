package rpc

import (
	"context"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/proto/errdefs"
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

func TestCallersMayCallAndLookAndNothingElse(t *testing.T) {
	t.Parallel()
	operates := false
	a := &api{cfg: Config{MayOperate: func(context.Context) bool { return operates }}}
	var allowed []string
	for _, method := range slices.Concat(methodsOf(snakepitv1.Host_ServiceDesc), methodsOf(snakepitv1.Cluster_ServiceDesc), []string{"/snakepit.v1.Host/ToCome"}) {
		operates = true
		if err := a.checkPermission(t.Context(), method); err != nil {
			t.Errorf("an operator: %v", err)
		}
		operates = false
		err := a.checkPermission(t.Context(), method)
		if err == nil {
			allowed = append(allowed, strings.TrimPrefix(method, "/snakepit.v1."))
		} else if errdefs.ReasonOf(err) != errdefs.PermissionDenied || !strings.Contains(err.Error(), "init-tls --operator") {
			t.Errorf("%s: %v", method, err)
		}
	}
	slices.Sort(allowed)
	want := strings.Fields("Cluster/Status Host/Call Host/CloseSession Host/CopySession Host/EraseSessions Host/ListSessions Host/ListTools Host/ListWorkers Host/Ping Host/Status Host/Stream")
	if !slices.Equal(allowed, want) {
		t.Errorf("a caller may use %q, want %q", allowed, want)
	}
}
