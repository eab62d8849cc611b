package mcpserver

import (
	"context"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/mcpjobs"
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
	n := &node{}
	n.Host = hostWithLostNode{}
	lostTask := task{visitor: &visitor{node: n}}
	news, err := lostTask.lookAtCall(t.Context(), mcpjobs.Visit{})
	if err != nil {
		t.Fatal(err)
	}
	for _, end := range []*mcpjobs.End{news.End, lostTask.fetch(t.Context())} {
		if end.Reason != errdefs.OutcomeUnknown || strings.Contains(end.Failure, " id") || !strings.Contains(end.Failure, "check what it has done") {
			t.Errorf("%s: %s", end.Reason, end.Failure)
		}
	}
}
