package httpapi

import (
	"context"
	"mime"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// fetchResult waits for the result of a call with an idempotency key.
func (a API) fetchResult(w http.ResponseWriter, r *http.Request) error {
	req, err := requestOf(r)
	if err != nil {
		return err
	}
	req.Payload, _ = jsontool.Arguments(nil) // can't fail
	return writeEnd(w, r, req, a.Run)
}

// writeEnd answers with the end of a call or a job that another request has begun.
func writeEnd(w http.ResponseWriter, r *http.Request, req *request, door jobs.Door) error {
	ctx, cancel := req.bound(r.Context())
	defer cancel()
	if req.Stream {
		s := newEventStream(w, req.wanted, numbering{})
		return s.end(explainWait(r.Context(), door, req.CallID, door(ctx, req.Request, s.send)))
	}
	req.Awaited = true
	err := door(ctx, req.Request, func(m driver.Message) error { return writeResult(w, m, req.wanted) })
	return explainWait(r.Context(), door, req.CallID, err)
}

// explainWait tells the deadline of a request that waits for a result from that of the call itself.
func explainWait(ctx context.Context, door jobs.Door, id string, err error) error {
	if errdefs.ReasonOf(err) != errdefs.Deadline {
		return err
	}
	job, unknown := door.Look(ctx, id)
	if unknown != nil || job.Phase == jobs.Failed {
		return err
	}
	e := withStatus(err, http.StatusGatewayTimeout)
	e.Message, e.Hint = "this request's time has passed, and the call goes on", "ask again"
	return e
}

// withStatus returns a copy of an error that is sent with the status.
func withStatus(err error, status int) *errdefs.Error {
	e := *errdefs.Of(err)
	e.Response = &errdefs.Response{Status: status}
	return &e
}

func writeResult(w http.ResponseWriter, m driver.Message, wanted string) error {
	if !m.Last || (wanted != typeJSON && writeFile(w, m.Payload)) {
		return nil
	}
	if strings.HasPrefix(wanted, "image/") {
		if picture := media.PNG(m.Payload); picture != nil {
			web.Write(w, media.PNGType, picture)
			return nil
		}
	}
	text, err := forms.JSON(m.Payload, jsontool.Result)
	if err == nil {
		web.WriteLine(w, typeJSON, text)
	}
	return err
}

// writeFile writes a result that is bytes or a file, and reports false for any other result.
func writeFile(w http.ResponseWriter, payload []byte) bool {
	var mediaType string
	file, isNamed := values.FileOf(payload)
	if isNamed {
		mediaType = media.TypeOf(file.Name, file.Content)
	} else {
		file.Content, mediaType = jsontool.File(payload)
	}
	if mediaType == "" {
		return false
	}
	if name := media.BaseName(file.Name); name != "" {
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	}
	if strings.HasPrefix(mediaType, "text/") && utf8.Valid(file.Content) {
		mediaType += "; charset=utf-8"
	}
	w.Header().Set("Content-Security-Policy", "sandbox")
	web.Write(w, mediaType, file.Content)
	return true
}
