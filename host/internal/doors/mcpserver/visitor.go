package mcpserver

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/doors/mcptool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// visitor is one request's way to a job, which may be on another node.
type visitor struct {
	node   *node
	client *client
	job    string
	task   string // the id by which the client knows the job; empty: the job is no task
	tool   driver.OfferedTool
	relay  string // of the node that has the job; empty: this node
}

func (n *node) visitor(c *client, job string, t driver.OfferedTool) *visitor {
	return &visitor{node: n, client: c, job: job, tool: t}
}

// find makes a visit that doesn't wait, and notes which node has the job. It returns nil if no node has it.
func (v *visitor) find(ctx context.Context, visit mcptool.Visit) *mcptool.News {
	visit = v.signed(visit)
	if news := v.node.jobs.Visit(ctx, visit); news != nil {
		return news
	}
	for relay, r := range v.node.broadcast(ctx, message{Visit: &visit}) {
		if r.News != nil {
			v.relay = relay
			return r.News
		}
	}
	return nil
}

// visit returns the job's news, or nil if the job or its node is gone.
func (v *visitor) visit(ctx context.Context, visit mcptool.Visit) *mcptool.News {
	visit = v.signed(visit)
	if v.relay == "" {
		return v.node.jobs.Visit(ctx, visit)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*remoteWait)
	defer cancel()
	return v.node.send(ctx, v.relay, message{Visit: &visit}).News
}

func (v *visitor) signed(visit mcptool.Visit) mcptool.Visit {
	visit.Job, visit.Owner, visit.Tool = v.job, v.client.owner(), v.tool.Name
	return visit
}

// follow passes a job's notes and questions to the client until the job ends. For a client of a stateless
// revision it returns at the first questions. It fails if ctx ends, or the job is gone.
func (v *visitor) follow(ctx context.Context) (outcome, error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for asked := 0; ; {
		news := v.visit(ctx, mcptool.Visit{Follow: true, Asked: asked})
		if ctx.Err() != nil {
			return outcome{}, errdefs.Ended(ctx, "before the call's end")
		}
		if news == nil {
			return outcome{}, errCallGone()
		}
		for _, note := range news.Notes {
			v.client.tell(ctx, v.tool.Name, note)
		}
		if news.End != nil {
			return outcome{End: news.End}, nil
		}
		if v.client.stateless && len(news.Questions) > 0 {
			out := outcome{state: v.job}
			err := json.Unmarshal(encode(inputRequests(news.Questions)), &out.questions)
			return out, err
		}
		for _, q := range news.Questions {
			asked = q.Number
			asking.Go(func() { v.ask(ctx, q) })
		}
	}
}

// ask gives a job its client's answer. A task's question stays open for a client that comes back.
func (v *visitor) ask(ctx context.Context, q mcptool.Question) {
	if v.task != "" {
		q.Params = encode(extend(q.Params, object{"_meta": relatedTask(v.task)}))
	}
	answer, hasAnswered := v.client.ask(ctx, q)
	if hasAnswered || v.task == "" {
		v.visit(ctx, mcptool.Visit{Answers: map[int]mcptool.Answer{q.Number: answer}})
	}
}
