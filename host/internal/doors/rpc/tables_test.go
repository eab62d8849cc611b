package rpc_test

import (
	"bytes"
	"context"
	"sync"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
	"github.com/snakepit-go/snakepit/proto/values"
)

func encode(t *testing.T, v any) []byte {
	t.Helper()
	data, err := values.Encode(v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestWorkersLearnWhetherTheCallerReadsTables(t *testing.T) {
	seen := make(chan bool, 1)
	api, _ := serve(t, tool("look", func(_ context.Context, call *drivertest.Call) ([]byte, error) {
		seen <- call.Tables
		return nil, nil
	}))
	for _, tables := range []bool{false, true} {
		r := call("look", "", "\x80")
		r.Invocation.Tables = tables
		if _, err := api.Call(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		if got := <-seen; got != tables {
			t.Errorf("the worker is told %v, want %v", got, tables)
		}
	}
}

// A client that was written before there were tables offers a tool. Its arguments hold maps instead.
func TestOfferedToolsGetTablesOnlyWhereTheyReadThem(t *testing.T) {
	frame := values.Table{Kind: "pandas", Columns: []values.Column{{Name: "n", Type: "object", Values: []any{int64(7), nil}}}}
	sent := encode(t, map[string]any{"frame": frame})
	maps := encode(t, map[string]any{"frame": values.Map{{Key: "n", Value: values.Map{{Key: 0, Value: 7}, {Key: 1, Value: nil}}}}})
	for tables, want := range map[string][]byte{"read": sent, "not read": maps} {
		t.Run(tables, func(t *testing.T) { offerAndCall(t, tables == "read", sent, want) })
	}
}

func offerAndCall(t *testing.T, tables bool, sent, want []byte) {
	t.Helper()
	api, _ := serve(t, echo())
	s, err := api.Serve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	offer := &snakepitv1.HostTool{Tool: &snakepitv1.Tool{Name: "mine"}, Tables: tables}
	if err := s.Send(&snakepitv1.ServeRequest{Kind: &snakepitv1.ServeRequest_Offer{Offer: offer}}); err != nil {
		t.Fatal(err)
	}
	if r, err := s.Recv(); err != nil || r.GetOffered() != "mine" {
		t.Fatalf("%v, %v", r, err)
	}
	var caller sync.WaitGroup
	caller.Go(func() {
		if _, err := api.Call(t.Context(), call("mine", "", string(sent))); err != nil {
			t.Error(err)
		}
	})
	r, err := s.Recv()
	if err != nil || !bytes.Equal(r.GetCall().GetPayload(), want) {
		t.Errorf("tables %v: got %x, %v, want %x", tables, r.GetCall().GetPayload(), err, want)
	}
	result := &snakepitv1.ServeResult{Id: r.GetCall().GetId(), Payload: []byte{0xc0}}
	if err := s.Send(&snakepitv1.ServeRequest{Kind: &snakepitv1.ServeRequest_Result{Result: result}}); err != nil {
		t.Fatal(err)
	}
	caller.Wait()
}
