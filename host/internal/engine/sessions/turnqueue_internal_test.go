package sessions

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
)

func TestTurnThatComesAsItsWaiterLeavesIsPassedOn(t *testing.T) {
	t.Parallel()
	cfg := pool.Config{Name: "p", Command: driver.Command{Path: "fake"}, Size: 1, QueueSize: 10}.WithDefaults(time.Hour)
	p := pool.New(cfg, pool.Env{Node: "n", Log: hclog.NewNullLogger()})
	table := New(Engine{}, registry.NewLocal(0), nil, 10, 0, hclog.NewNullLogger())
	s, err := table.findOrAdd("s", p)
	if err != nil {
		t.Fatal(err)
	}
	arrive := func() *turnWaiter {
		w, err := s.takeOrQueue(pool.NewTicket(p, "", driver.Request{}, nil), false)
		if err != nil {
			t.Fatal(err)
		}
		return w
	}
	if arrive() != nil {
		t.Fatal("the first has to wait")
	}
	second, third := arrive(), arrive()
	s.Pass() // to the second, which leaves in the same moment
	s.leaveQueue(second)
	select {
	case <-third.turn:
	default:
		t.Error("the third has no turn, and nobody else has")
	}
	s.leaveQueue(third)
	if s.holders != 0 {
		t.Error("a turn is out that nobody has")
	}
	if table.Len() != 0 {
		t.Error("the table keeps a session that was never opened")
	}
}
