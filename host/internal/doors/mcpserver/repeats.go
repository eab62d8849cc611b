package mcpserver

import (
	"bytes"
	"context"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// A repeat with an idempotency key has a job of its own, but the tool sends its questions to the job of the
// first request. So the repeat's job poses copies of them, and passes the answers back.

const (
	// mirrorPoll is how often a repeat looks for questions. A call that ends sooner looks for no other job.
	mirrorPoll = 200 * time.Millisecond
	// maxSearchPause is the longest time between two searches for other jobs. A node may miss a search.
	maxSearchPause = 10 * time.Second
)

// mirrorQuestions blocks until ctx ends.
func (n *node) mirrorQuestions(ctx context.Context, c *client, own *mcptool.Job, t driver.OfferedTool) {
	var mirrors sync.WaitGroup
	defer mirrors.Wait()
	var mirrored sync.Map // the relays of the mirrored jobs, by their ids
	for pause := mirrorPoll; sleep.For(ctx, pause); pause = min(4*pause, maxSearchPause) {
		for id, relay := range n.otherJobs(ctx, own) {
			if _, isMirrored := mirrored.LoadOrStore(id, relay); isMirrored {
				continue
			}
			other := n.visitor(c, id, t)
			other.relay = relay
			mirrors.Go(func() {
				defer mirrored.Delete(id)
				n.mirror(ctx, other, own)
			})
		}
	}
}

// otherJobs returns the relays of the other jobs with the same call, by their ids. This node's relay is empty.
func (n *node) otherJobs(ctx context.Context, own *mcptool.Job) map[string]string {
	relays := map[string]string{}
	for relay, r := range n.broadcast(ctx, message{Call: own.Call}) {
		for _, id := range r.Jobs {
			relays[id] = relay
		}
	}
	for _, id := range n.jobs.OfCall(own.Call) {
		relays[id] = ""
	}
	delete(relays, own.ID)
	return relays
}

// mirror poses the questions of another job for as long as they are open there.
func (n *node) mirror(ctx context.Context, other *visitor, own *mcptool.Job) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	withdrawals := map[int]context.CancelFunc{} // by the numbers of the other job's open questions
	for isRunning := true; isRunning; isRunning = sleep.For(ctx, mirrorPoll) {
		silence := time.Duration(math.MaxInt64) // A client without a copy doesn't attend the question.
		if len(withdrawals) > 0 {
			silence = own.Silence()
		}
		news := other.visit(ctx, mcptool.Visit{Silence: &silence})
		if news == nil || news.End != nil {
			return
		}
		for number, withdraw := range withdrawals {
			if !slices.ContainsFunc(news.Questions, func(q mcptool.Question) bool { return q.Number == number }) {
				withdraw()
				delete(withdrawals, number)
			}
		}
		for _, q := range news.Questions {
			if q.IsCopy || withdrawals[q.Number] != nil || !other.client.answers(q.Method) {
				continue
			}
			open, withdraw := context.WithCancel(ctx) //nolint:gosec // the loop above calls it, or stop ends its parent
			withdrawals[q.Number] = withdraw
			asking.Go(func() { n.askCopy(open, other, own, q) })
		}
	}
}

// askCopy passes the client's answer or refusal to the other job, whose question outlasts any other failure.
func (n *node) askCopy(ctx context.Context, other *visitor, own *mcptool.Job, q mcptool.Question) {
	q.IsCopy = true
	answer := n.jobs.Ask(ctx, own, q)
	if answer.Failure == "" || strings.HasPrefix(answer.Failure, refusedByClient) {
		other.visit(ctx, mcptool.Visit{Answers: map[int]mcptool.Answer{q.Number: answer}})
	}
}

// canonical writes arguments with sorted keys.
func canonical(arguments json.RawMessage) string {
	var value any
	d := json.NewDecoder(bytes.NewReader(arguments))
	d.UseNumber()
	_ = d.Decode(&value) // requestOf has refused malformed arguments.
	return string(encode(value))
}
