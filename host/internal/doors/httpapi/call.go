package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/callerloss"
	"github.com/snakepit-go/snakepit/host/internal/doors/httptool"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// toolCall is an HTTP request that calls a tool.
type toolCall struct {
	API
	*request

	w      http.ResponseWriter
	r      *http.Request
	body   *web.BodyReader
	upload *httptool.Arguments // nil: the arguments are JSON
}

func (a API) call(w http.ResponseWriter, r *http.Request) (err error) {
	c := &toolCall{API: a, w: w, r: r, body: web.OpenBody(w, r, access.Of(r.Context()).MaxBody)}
	defer c.close()
	c.request, err = requestOf(r)
	if err != nil {
		return err
	}
	if c.wanted == typeEvents && r.Method != http.MethodPost && r.Header.Get(headerLastEvent) != "" {
		return refuseReconnect(w, r)
	}
	if err := c.readArguments(r.Context()); err != nil {
		return err
	}
	if c.async {
		return c.deferCall(r.Context())
	}
	web.LeaveStore(r.Context()) // The header may have the word in another meaning.
	return c.runUnlessJob(r.Context())
}

func (c *toolCall) run(ctx context.Context) error {
	if c.Named && !c.Stream {
		ctx = context.WithoutCancel(ctx) // a client that has lost its connection comes again for the result
	}
	if c.Named && c.r.Header.Get(headerGoOn) == "true" {
		ctx = callerloss.With(ctx, func() bool { return true })
	}
	if c.readsOnlyJSON() {
		c.Form = driver.FormJSON
	}
	ctx, cancel := c.bound(ctx)
	defer cancel()
	run := c.Run
	if c.Input {
		c.allowAnswerDuringBody()
		run = c.runWithChunks
	}
	if c.Stream {
		s := newEventStream(c.w, c.wanted, numberingOf(c.r))
		return s.end(run(ctx, c.Request, s.send))
	}
	c.Awaited = true
	return run(ctx, c.Request, func(m driver.Message) error { return writeResult(c.w, m, c.wanted) })
}

// readsOnlyJSON reports whether this request alone reads the result, and wants no pictures. Bytes and files
// may still be the answer, but a worker never writes those as JSON.
func (c *toolCall) readsOnlyJSON() bool {
	return !c.Named && !wantsPictures(c.r.Header, c.wanted)
}

func (c *toolCall) close() {
	if c.upload != nil {
		c.upload.Close()
	}
	if !c.body.Discard() && c.r.ProtoMajor == 1 {
		c.w.Header().Set("Connection", "close")
	}
}

// bound gives a context the request's timeout.
func (req *request) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if req.timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, req.timeout)
}

// spendSince takes the wait for a starting pool off the request's timeout.
func (req *request) spendSince(began time.Time) {
	if req.timeout > 0 {
		req.timeout = max(req.timeout-time.Since(began), time.Nanosecond)
	}
}
