package mcpjobs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOldQuestionOfAStatelessClientGivesWayInItsPool(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table Table
		answers := make(chan Answer, 1)
		_, _ = table.Start(t.Context(), Spec{ID: "a", Pool: "p", Stateless: true}, func(ctx context.Context, j *Job) *End {
			answers <- table.Ask(ctx, j, Question{})
			return &End{}
		})
		synctest.Wait()
		young := table.GiveWay("p")
		time.Sleep(giveWayAfter)
		if !young || table.GiveWay("other") || !table.GiveWay("p") || (<-answers).Failure == "" {
			t.Error("it hasn't waited for a minute, and then given way")
		}
	})
}
