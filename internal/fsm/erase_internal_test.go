package fsm

import (
	"bytes"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestErasedSessionLeavesTheOutcomesOfSilentOrigins(t *testing.T) {
	t.Parallel()
	s := newState()
	applyFrom := func(origin string, c *snakepitv1.RegistryCommand) {
		c.Number = 1
		s.apply(&snakepitv1.RegistryEntry{Origin: origin, Commands: []*snakepitv1.RegistryCommand{c}}, s.index+1, 1)
	}
	count := func(id string) int {
		var snapshot bytes.Buffer
		if err := s.write(&snapshot); err != nil {
			t.Fatal(err)
		}
		return bytes.Count(snapshot.Bytes(), []byte(id))
	}
	applyFrom("opener", OpenSession(driver.Session{ID: "ann@shop"}, Owner{}, 10))
	applyFrom("other", OpenSession(driver.Session{ID: "bob@shop"}, Owner{}, 10))
	applyFrom("sweeper", ForgetSession("ann@shop", true, 0))
	applyFrom("refused", BindSession("ann@shop", "w", 1))
	if got := count("ann@shop"); got != 3 {
		t.Fatalf("the snapshot has the id %d times, want it in an outcome, in an error and as expired", got)
	}

	applyFrom("eraser", EraseSession("ann@shop"))
	if ann, bob := count("ann@shop"), count("bob@shop"); ann != 0 || bob != 2 {
		t.Errorf("the snapshot has the erased id %d times, and the other one %d times", ann, bob)
	}
	if got := RulesFor(EraseSession("ann@shop")); got != replicated.FormRules {
		t.Errorf("nodes of level %d would get the command", got)
	}
}
