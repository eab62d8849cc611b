package rpc_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestSessionIsShownOverTheAPI(t *testing.T) {
	api, _ := serve(t, echo())
	r := call("echo", "", "\x80")
	r.Invocation.Session = "s"
	if _, err := api.Call(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	got, err := api.GetSession(t.Context(), &snakepitv1.GetSessionRequest{Session: "s"})
	if err != nil || got.GetStatus().GetId() != "s" || got.GetStatus().GetPool() != "main" || got.GetUse().GetUsedAt() == nil {
		t.Errorf("%v, %v", got, err)
	}
	if _, err = api.GetSession(t.Context(), &snakepitv1.GetSessionRequest{Session: "t"}); errdefs.ReasonOf(errdefs.FromStatus(err)) != errdefs.SessionNotFound {
		t.Errorf("%v", err)
	}
}

func TestOtherNodeSaysHowItsSessionIsUsed(t *testing.T) {
	o := newOtherNode(t, echo())
	f := forwarded("echo", []byte{0x80})
	f.Session = "s"
	run, _, err := o.peers.Open(t.Context(), "n2", f)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err = last(t.Context(), run); err != nil {
		t.Fatal(err)
	}
	peers := o.peers
	use, err := peers.SessionUse(t.Context(), "n2", "s")
	if want, _ := o.engine.Peer().SessionUse(t.Context(), "s"); err != nil || use.UsedAt.IsZero() || !use.ExpiresAt.Equal(want.ExpiresAt) {
		t.Errorf("%+v, %v; want %+v", use, err, want)
	}
	if _, err = peers.SessionUse(t.Context(), "n2", "t"); errdefs.ReasonOf(err) != errdefs.SessionNotFound {
		t.Errorf("%v", err)
	}
}
