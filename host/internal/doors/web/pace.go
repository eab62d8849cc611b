package web

import (
	"net/http"
	"slices"
	"time"
)

// A client has readTimeout to send each part of a body, and writeTimeout to take each part of an
// answer. A deadline for the whole would cut streams.
const (
	partSize     = 64 << 10
	readTimeout  = 10 * time.Second
	writeTimeout = 30 * time.Second
)

// pacedWriter sets a deadline only while it writes, because HTTP/2 would also end a silent stream at
// its deadline.
type pacedWriter struct {
	http.ResponseWriter

	control *http.ResponseController
}

// allow sets the deadline of writes to d from now. Zero removes the deadline.
func (w *pacedWriter) allow(d time.Duration) {
	var at time.Time
	if d > 0 {
		at = time.Now().Add(d)
	}
	_ = w.control.SetWriteDeadline(at) // if this fails, the write fails too
}

func (w *pacedWriter) Write(data []byte) (written int, err error) {
	defer w.allow(0)
	for part := range slices.Chunk(data, partSize) {
		w.allow(writeTimeout)
		n, err := w.ResponseWriter.Write(part)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (w *pacedWriter) Flush() {
	w.allow(writeTimeout)
	defer w.allow(0)
	_ = w.control.Flush() // if this fails, the next write fails too
}

func (w *pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
