package mcpserver

import (
	"context"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// hostWithLostNode answers each call as if the node with its id were away.
type hostWithLostNode struct{ Host }

func (hostWithLostNode) Run(context.Context, driver.Request, func(driver.Message) error) error {
	e := errdefs.New(errdefs.OutcomeUnknown, "a call with this id was accepted before")
	e.Hint = "repeat the id when that node is back"
	return e
}

func TestLostTaskDoesNotAdviseToRepeatAnID(t *testing.T) {
	n := newNode(Config{})
	n.Host = hostWithLostNode{}
	lostTask := task{visitor: &visitor{node: n}}
	news, err := lostTask.lookAtCall(t.Context(), mcptool.Visit{})
	if err != nil {
		t.Fatal(err)
	}
	for _, end := range []*mcptool.End{news.End, lostTask.fetch(t.Context())} {
		if end.Reason != errdefs.OutcomeUnknown || strings.Contains(end.Failure, " id") || !strings.Contains(end.Failure, "check what it has done") {
			t.Errorf("%s: %s", end.Reason, end.Failure)
		}
	}
}

// hostWithCall has one ended call, whichever id is asked for.
type hostWithCall struct {
	Host

	state jobs.State
}

func (h hostWithCall) Run(_ context.Context, r driver.Request, each func(driver.Message) error) error {
	if r.Job != "" {
		return each(driver.Message{Payload: h.state.Encode(), Last: true})
	}
	return each(driver.Message{Payload: []byte("\xa6result"), Last: true})
}

func TestEndedTaskNeverGivesTheResultOfALaterCallWithItsKey(t *testing.T) {
	for state, isOwn := range map[jobs.State]bool{{Tool: "echo", Digest: 2}: true, {Tool: "echo", Digest: 4}: false, {Tool: "other", Digest: 2}: false} {
		n := newNode(Config{})
		n.Host = hostWithCall{state: state}
		ended := task{&visitor{node: n, tool: driver.OfferedTool{Tool: driver.Tool{Name: "echo"}}}, taskID{Key: "k", Digest: 2}}
		if got := ended.result(t.Context(), &mcptool.End{}); got.IsError == isOwn {
			t.Errorf("beside the call %+v: %+v", state, got.Content[0])
		}
	}
}
