package httpapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// keepAlive is the longest silence of a stream; proxies end one after a minute.
const keepAlive = 15 * time.Second

// An EventSource connects again whenever its stream ends, and sends the id of the last event that it has.
const (
	headerLastEvent = "Last-Event-ID"
	lastEvent       = "end" // the id of the events done and error
)

// numbering gives server-sent events their ids. An id is the number of chunks so far.
type numbering struct {
	isOn   bool
	chunks uint64
}

// numberingOf numbers the events of a request that may come from an EventSource.
func numberingOf(r *http.Request) numbering { return numbering{isOn: r.Method == http.MethodGet} }

// refuseReconnect stops an EventSource that connects again. Another run would repeat the chunks.
func refuseReconnect(w http.ResponseWriter, r *http.Request) error {
	if r.Header.Get(headerLastEvent) == lastEvent {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "the stream was cut off, and its call has ended")
	e.Hint = "call again without " + headerLastEvent + "; the stream of a job can be resumed"
	return e
}

// eventStream writes server-sent events or lines of JSON. Its status is sent with the first event, so
// that an error before that event can still have its own status.
type eventStream struct {
	w         http.ResponseWriter
	mediaType string

	mu           sync.Mutex // guards the fields below, and is held while w is written
	silence      *time.Timer
	begun, ended bool
	ids          numbering
}

func newEventStream(w http.ResponseWriter, mediaType string, ids numbering) *eventStream {
	s := &eventStream{w: w, mediaType: mediaType, ids: ids}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silence = time.AfterFunc(keepAlive, func() { _ = s.write("alive", struct{}{}) }) // if this fails, the next event fails too
	return s
}

func (s *eventStream) send(m driver.Message) error {
	if p := m.Progress; p != nil {
		_ = s.write("progress", progressOf(p)) // a NaN in it mustn't end the call
		return nil
	}
	if m.Last && len(m.Payload) == 0 {
		return nil
	}
	text, err := forms.JSON(m.Payload, jsontool.Result)
	if err != nil {
		return err
	}
	return s.write("chunk", text)
}

func progressOf(p *driver.Progress) object {
	return object{"done": tooltypes.Finite(p.Done), "total": tooltypes.Finite(p.Total), "message": p.Message}
}

// allowReconnect leaves the last event without an id, so that an EventSource comes back for the rest.
func (s *eventStream) allowReconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ids.isOn = false
}

// next returns the line with an event's id, or "".
func (n *numbering) next(event string) string {
	switch {
	case !n.isOn || event == "progress":
		return ""
	case event == "chunk":
		n.chunks++
		return fmt.Sprintf("id: %d\n", n.chunks)
	}
	return "id: " + lastEvent + "\n"
}

func (s *eventStream) write(event string, value any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeLocked(event, value)
}

func (s *eventStream) writeLocked(event string, value any) error {
	text, err := oneLine(value)
	if err != nil || s.ended {
		return err
	}
	if !s.begun {
		s.begun = true
		s.w.Header().Set("Content-Type", s.contentType())
		s.w.Header().Set("X-Accel-Buffering", "no")
	}
	s.silence.Reset(keepAlive)
	switch {
	case s.mediaType == typeLines:
		_, err = fmt.Fprintf(s.w, "{%q:%s}\n", event, text)
	case event == "chunk":
		_, err = fmt.Fprintf(s.w, "%sdata: %s\n\n", s.ids.next(event), text) //nolint:gosec // JSON in an event, which no browser runs
	case event == "alive":
		_, err = fmt.Fprint(s.w, ":\n\n")
	default:
		_, err = fmt.Fprintf(s.w, "%sevent: %s\ndata: %s\n\n", s.ids.next(event), event, text) //nolint:gosec // as above
	}
	return cmp.Or(err, http.NewResponseController(s.w).Flush())
}

// oneLine writes a value as JSON without a line break, which would end its event.
func oneLine(value any) ([]byte, error) {
	if text, isText := value.(json.RawMessage); isText && bytes.IndexByte(text, '\n') < 0 && bytes.IndexByte(text, '\r') < 0 {
		return text, nil
	}
	return json.Marshal(value)
}

// contentType names the charset of events, since some clients read any other text as Latin-1.
func (s *eventStream) contentType() string {
	if s.mediaType == typeEvents {
		return typeEvents + "; charset=utf-8"
	}
	return s.mediaType
}

// end writes the last event, or returns the error of a stream that hasn't begun.
func (s *eventStream) end(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() {
		s.ended = true
		s.silence.Stop()
	}()
	switch {
	case err == nil:
		_ = s.writeLocked("done", struct{}{}) // the client may have left
	case s.begun:
		_ = s.writeLocked("error", web.ProblemOf(err)) // the client may have left
	default:
		return err
	}
	return nil
}
