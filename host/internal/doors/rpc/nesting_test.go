package rpc_test

import (
	"strings"
	"testing"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestUnknownParentHasNoEffect(t *testing.T) {
	api, _ := serve(t, echo())
	s, err := api.Serve(t.Context()) // so that there is a client whose calls could be named
	if err != nil {
		t.Fatal(err)
	}
	offer := &snakepitv1.HostTool{Tool: &snakepitv1.Tool{Name: "mine"}}
	if err := s.Send(&snakepitv1.ServeRequest{Kind: &snakepitv1.ServeRequest_Offer{Offer: offer}}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Recv(); err != nil {
		t.Fatal(err)
	}
	for _, parent := range []string{"1", "-", "-1", "x-1", "\x00-18446744073709551616", strings.Repeat("x", 1<<20) + "-1"} {
		req := call("echo", "", "\x80")
		req.Invocation.Parent = parent
		if _, err := api.Call(t.Context(), req); err != nil {
			t.Errorf("%.20q: %v", parent, err)
		}
	}
}
