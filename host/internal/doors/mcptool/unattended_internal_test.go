package mcptool

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestOldQuestionOfASilentClientGivesWayInItsPool(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table Jobs
		answers := make(chan Answer, 1)
		_, _ = table.Start(t.Context(), JobSpec{ID: "a", Pool: "p"}, func(ctx context.Context, j *Job) *End {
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

func TestQuestionStaysWhileItsClientPollsOrFollows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var table Jobs
		job, _ := table.Start(t.Context(), JobSpec{ID: "a", Pool: "p", Task: true}, func(ctx context.Context, j *Job) *End {
			table.Ask(ctx, j, Question{})
			return &End{}
		})
		isOpen := func() bool {
			table.GiveWay("p")
			news, _ := job.read(Visit{})
			return len(news.Questions) == 1
		}
		for range 3 {
			time.Sleep(taskGivesWayAfter - time.Second)
			if !isOpen() {
				t.Fatal("it has given way between two polls")
			}
			table.Visit(t.Context(), Visit{Job: "a"})
		}
		ctx, leave := context.WithCancel(t.Context())
		var following sync.WaitGroup
		following.Go(func() { table.Visit(ctx, Visit{Job: "a", Follow: true, Asked: 1}) })
		time.Sleep(2 * taskGivesWayAfter)
		whileFollowed := isOpen()
		leave()
		following.Wait()
		time.Sleep(taskGivesWayAfter)
		if !whileFollowed || isOpen() {
			t.Errorf("open while followed: %t; it must give way after that", whileFollowed)
		}
	})
}
