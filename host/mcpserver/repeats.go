package mcpserver

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/mcpjobs"
)

// A repeat with an idempotency key has a job of its own, but the tool sends its questions to the job of the
// first request. So the repeat's job poses copies of them, and passes the answers back.

// mirrorPoll is how often a repeat looks for questions. A call that ends sooner looks for no other job.
const mirrorPoll = 200 * time.Millisecond

// mirrorQuestions blocks until ctx ends. It looks for other jobs ever more rarely, since a node may miss one look.
func (n *node) mirrorQuestions(ctx context.Context, c *client, own *mcpjobs.Job, t driver.OfferedTool) {
	for wait := mirrorPoll; sleep(ctx, wait); wait *= 4 {
		n.mirrorAll(ctx, c, own, t)
	}
}

// mirrorAll blocks until ctx ends, or the other jobs that have the same call now have ended.
func (n *node) mirrorAll(ctx context.Context, c *client, own *mcpjobs.Job, t driver.OfferedTool) {
	byRelay := map[string][]string{"": n.jobs.OfCall(own.Call)}
	for relay, r := range n.broadcast(ctx, message{Call: own.Call}) {
		byRelay[relay] = r.Jobs
	}
	var mirroring sync.WaitGroup
	defer mirroring.Wait()
	for relay, ids := range byRelay {
		for _, id := range slices.DeleteFunc(ids, func(id string) bool { return id == own.ID }) {
			other := n.visitor(c, id, t)
			other.relay = relay
			mirroring.Go(func() { n.mirror(ctx, other, own) })
		}
	}
}

// mirror poses the questions of another job for as long as they are open there.
func (n *node) mirror(ctx context.Context, other *visitor, own *mcpjobs.Job) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	withdrawals := map[int]context.CancelFunc{} // by the numbers of the other job's open questions
	for isRunning := true; isRunning; isRunning = sleep(ctx, mirrorPoll) {
		news := other.visit(ctx, mcpjobs.Visit{Silence: new(own.Silence())})
		if news == nil || news.End != nil {
			return
		}
		for number, withdraw := range withdrawals {
			if !slices.ContainsFunc(news.Questions, func(q mcpjobs.Question) bool { return q.Number == number }) {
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
func (n *node) askCopy(ctx context.Context, other *visitor, own *mcpjobs.Job, q mcpjobs.Question) {
	q.IsCopy = true
	answer := n.jobs.Ask(ctx, own, q)
	if answer.Failure == "" || strings.HasPrefix(answer.Failure, refusedByClient) {
		other.visit(ctx, mcpjobs.Visit{Answers: map[int]mcpjobs.Answer{q.Number: answer}})
	}
}

// sleep reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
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
