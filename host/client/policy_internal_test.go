package client

import (
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy/policytest"
)

func TestReleasedOperationsAreRepeatedAndRoutedAsBefore(t *testing.T) {
	t.Parallel()
	policytest.CheckFlag(t, "repeat", mayRepeat)
	policytest.CheckFlag(t, "sent", runsOnce)
	policytest.CheckFlag(t, "any-node", anyNodeAnswers)
}
