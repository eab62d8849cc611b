package web

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// pauseTimeout is the longest silence of a body that may pause.
	pauseTimeout = time.Minute
	// discardTimeout is for how long the unwanted rest of a body is read. Many clients miss an answer that
	// comes while they send.
	discardTimeout = 2 * time.Second

	// maxPayload is the highest value of the knob max_payload.
	maxPayload = 256 << 20
	// maxJSON bounds a body that is held as JSON. JSON needs up to six bytes for a byte of a text.
	maxJSON = 6*maxPayload + 1<<20
	// maxPresized is up to which Content-Length a body's memory is taken before the body has come.
	maxPresized = 512 << 10
	// maxUnpackedJSON is lower, since a packed body costs its sender little. It has room for base64.
	maxUnpackedJSON = maxPayload*4/3 + 1<<20
)

// body is a request's body that has been read into memory.
type body struct{ *bytes.Buffer }

func (*body) Close() error { return nil }

// Body returns the body of a request whose route doesn't stream.
func Body(r *http.Request) []byte {
	if b, ok := r.Body.(*body); ok {
		return b.Bytes()
	}
	return nil
}

// readBody replaces r.Body by an unpacked copy in memory, or returns the error of a [BodyReader].
func readBody(w http.ResponseWriter, r *http.Request, most int64) error {
	if r.ContentLength == 0 {
		return nil
	}
	content, err := OpenBody(w, r, most).ReadJSON()
	if err != nil {
		return err
	}
	r.Body, r.ContentLength = &body{bytes.NewBuffer(content)}, int64(len(content))
	r.Header.Del("Content-Encoding")
	return nil
}

// BodyReader reads a request's body, and unpacks gzip. Its errors are refusals: the body is too large,
// too slow, damaged or cut off. It gives io.EOF only after a whole body.
type BodyReader struct {
	wire           pacedReader
	isPacked       bool
	unpacked       io.Reader // nil before the first Read
	ahead          []byte    // what IsEmpty has read
	awaitsContinue bool      // the client sends nothing before the first Read
	announced      int64     // the Content-Length; -1: unknown
	most           int64
	size           int64
	err            error
}

// OpenBody returns the reader for a body of at most so many bytes, both packed and unpacked.
func OpenBody(w http.ResponseWriter, r *http.Request, most int64) *BodyReader {
	b := &BodyReader{most: most, announced: r.ContentLength, awaitsContinue: r.ContentLength != 0 && r.Header.Get("Expect") != ""}
	b.wire.body, b.wire.control = http.MaxBytesReader(w, r.Body, most), http.NewResponseController(w)
	encoding := strings.ToLower(strings.Join(r.Header.Values("Content-Encoding"), ","))
	b.isPacked = encoding == "gzip" || encoding == "x-gzip"
	switch {
	case r.ContentLength == 0:
		b.err, b.wire.err = io.EOF, io.EOF
	case r.ContentLength > most:
		b.err = b.tooLarge()
	case !b.isPacked && encoding != "" && encoding != "identity":
		b.err = Refusal(http.StatusUnsupportedMediaType, "the Content-Encoding must be gzip, or absent")
	}
	return b
}

// Read implements io.Reader.
func (b *BodyReader) Read(p []byte) (int, error) {
	if len(b.ahead) > 0 {
		n := copy(p, b.ahead)
		b.ahead = b.ahead[n:]
		return n, nil
	}
	if b.err != nil {
		return 0, b.err
	}
	b.awaitsContinue = false
	n, err := b.unpack(p)
	b.size += int64(n)
	b.err = b.explain(err)
	return n, b.err
}

// ReadJSON reads the whole body into memory. Whatever the token allows, it refuses a body that is too
// large to be the JSON of a call's arguments.
func (b *BodyReader) ReadJSON() ([]byte, error) {
	most := int64(maxJSON)
	if b.isPacked {
		most = maxUnpackedJSON
	}
	if b.err == nil && b.announced > most {
		return nil, errTooLargeToHold(most)
	}
	content, err := b.readUpTo(most)
	if err != nil {
		return nil, err
	}
	if int64(len(content)) < most {
		return content, nil
	}
	return nil, errTooLargeToHold(most)
}

// readUpTo reads a body of a known, moderate size into one buffer. Any other takes memory only as it arrives.
func (b *BodyReader) readUpTo(most int64) ([]byte, error) {
	if b.isPacked || b.announced <= 0 || b.announced > min(maxPresized, b.most) {
		return io.ReadAll(io.LimitReader(b, most))
	}
	content := bytes.NewBuffer(make([]byte, 0, b.announced+bytes.MinRead))
	_, err := content.ReadFrom(io.LimitReader(b, most))
	return content.Bytes(), err
}

func errTooLargeToHold(most int64) error {
	e := errdefs.New(errdefs.PayloadTooLarge, "the body has %d MiB of JSON or more, and arguments have at most %d MiB", most>>20, maxPayload>>20)
	e.Hint = "a parameter of the type Input takes a body of any size"
	return e
}

// IsEmpty waits for the body's first bytes, and reports whether there are none.
func (b *BodyReader) IsEmpty() bool {
	if b.size == 0 && b.err == nil {
		first := make([]byte, 512)
		n, _ := io.ReadAtLeast(b, first, 1) // the next Read repeats the error
		b.ahead = first[:n]
	}
	return b.size == 0 && errors.Is(b.err, io.EOF)
}

// AllowPauses lifts the demand for speed, for a body that is a live stream.
func (b *BodyReader) AllowPauses() { b.wire.mayPause = true }

// Abandon ends a Read that waits, after a short while. Another goroutine may call it.
func (b *BodyReader) Abandon() { b.wire.endAt(time.Now().Add(discardTimeout)) }

// Discard reads what is left for a short while, and reports whether it has reached the body's end.
func (b *BodyReader) Discard() bool {
	if errors.Is(b.wire.err, io.EOF) || b.awaitsContinue {
		return !b.awaitsContinue
	}
	b.Abandon()
	_, err := io.Copy(io.Discard, &b.wire)
	return err == nil
}

func (b *BodyReader) unpack(p []byte) (_ int, err error) {
	if !b.isPacked {
		return b.wire.Read(p)
	}
	if b.unpacked == nil {
		b.unpacked, err = gzip.NewReader(&b.wire)
		if err != nil {
			return 0, err
		}
	}
	return b.unpacked.Read(p)
}

func (b *BodyReader) explain(err error) error {
	_, isOverLimit := errors.AsType[*http.MaxBytesError](err)
	switch {
	case isOverLimit || b.size > b.most:
		return b.tooLarge()
	case err == nil || errors.Is(err, io.EOF):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded) && b.wire.mayPause:
		return Refusal(http.StatusRequestTimeout, "the body paused for %s", pauseTimeout)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return Refusal(http.StatusRequestTimeout, "the body came slower than %d KiB in %s", partSize>>10, readTimeout)
	case b.isPacked:
		return Refusal(http.StatusBadRequest, "the body isn't whole gzip, although its Content-Encoding says so")
	}
	return Refusal(http.StatusBadRequest, "the body is incomplete or malformed")
}

func (b *BodyReader) tooLarge() error {
	e := errdefs.New(errdefs.PayloadTooLarge, "the body has more than %d bytes", b.most)
	if b.isPacked {
		e.Message += " when it's unpacked"
	}
	e.Hint = "`snakepit token create --max-body` sets a token's limit, and the knob jwt_max_body that of a JWT"
	return e
}

// pacedReader gives a client readTimeout for each part of a body. Only the time inside Read counts, so
// a slow tool isn't held against the client.
type pacedReader struct {
	body     io.Reader
	control  *http.ResponseController
	mayPause bool
	got      int           // of the present part
	waited   time.Duration // for the present part
	err      error

	mu        sync.Mutex // guards the fields below, and the connection's deadline
	end       time.Time  // zero: the body is wanted
	isReading bool
}

func (r *pacedReader) Read(p []byte) (n int, _ error) {
	if r.err != nil {
		return 0, r.err
	}
	began, allowed := time.Now(), readTimeout-r.waited
	if r.mayPause {
		allowed = pauseTimeout
	}
	r.setDeadline(began.Add(allowed))
	n, r.err = r.body.Read(p)
	if r.err == nil || errors.Is(r.err, io.EOF) { // After a failure, the deadline bounds net/http's own reads.
		r.setDeadline(time.Time{})
	}
	r.got += n
	r.waited += time.Since(began)
	if r.got >= partSize {
		r.got, r.waited = 0, 0
	}
	return n, r.err
}

// setDeadline is called before a read, and with zero after it.
func (r *pacedReader) setDeadline(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isReading = !at.IsZero()
	if r.isReading && !r.end.IsZero() {
		at = r.end
	}
	_ = r.control.SetReadDeadline(at) // if this fails, the read fails too
}

func (r *pacedReader) endAt(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.end.IsZero() {
		r.end = at
	}
	if r.isReading {
		_ = r.control.SetReadDeadline(r.end) // the connection may have ended
	}
}
