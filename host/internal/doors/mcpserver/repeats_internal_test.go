package mcpserver

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// askedCall has a job whose tool asks one question, and a job for each repeat of its call.
type askedCall struct {
	*node

	answer chan mcptool.Answer
}

func newAskedCall(t *testing.T, abilitiesOfRepeats ...string) askedCall {
	t.Helper()
	call := askedCall{newNode(Config{}), make(chan mcptool.Answer, 1)}
	for i, abilities := range append([]string{canElicit}, abilitiesOfRepeats...) {
		job, err := call.jobs.Start(t.Context(), mcptool.JobSpec{ID: strconv.Itoa(i), Call: "same"}, func(ctx context.Context, j *mcptool.Job) *mcptool.End {
			var asking sync.WaitGroup
			defer asking.Wait()
			if i == 0 {
				asking.Go(func() { call.answer <- call.jobs.Ask(ctx, j, mcptool.Question{Method: "elicitation/create"}) })
			}
			call.mirrorQuestions(ctx, &client{abilities: abilities}, j, driver.OfferedTool{})
			return &mcptool.End{}
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(job.Stop)
	}
	time.Sleep(time.Second)
	return call
}

func (c askedCall) questionsOf(job int) []mcptool.Question {
	return c.jobs.Visit(context.Background(), mcptool.Visit{Job: strconv.Itoa(job)}).Questions
}

func TestEachRepeatThatCanAnswerGetsTheQuestionUntilOneHas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const last = 40
		abilities := []string{canSample}
		for len(abilities) < last {
			abilities = append(abilities, canElicit)
		}
		call := newAskedCall(t, abilities...)
		if len(call.questionsOf(1)) != 0 || len(call.questionsOf(2)) != 1 || len(call.questionsOf(last)) != 1 {
			t.Fatal("only the clients that can elicit must have the question, and each once")
		}
		call.jobs.Visit(t.Context(), mcptool.Visit{Job: strconv.Itoa(last), Answers: map[int]mcptool.Answer{1: {Result: []byte("7")}}})
		time.Sleep(time.Second)
		if got := <-call.answer; string(got.Result) != "7" || len(call.questionsOf(2)) != 0 {
			t.Errorf("the tool has got %+v, and another repeat still has %v", got, call.questionsOf(2))
		}
	})
}

func TestQuestionGivesWayOnlyWhenTheClientsOfAllRepeatsAreSilent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		call := newAskedCall(t, canElicit, canElicit, canSample)
		for range 4 {
			call.questionsOf(2)
			time.Sleep(50 * time.Second)
			call.jobs.GiveWay("")
		}
		synctest.Wait()
		if len(call.answer) != 0 {
			t.Fatal("it has given way while a repeat's client was there")
		}
		call.questionsOf(3) // This client can't answer.
		time.Sleep(11 * time.Second)
		call.jobs.GiveWay("")
		if got := <-call.answer; got.Failure == "" {
			t.Errorf("the tool has got %+v", got)
		}
	})
}
