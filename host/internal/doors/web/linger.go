package web

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// watchedBody notes whether a request's body was read to its end, or until it failed.
type watchedBody struct {
	io.ReadCloser

	isOver atomic.Bool // a relay reads in a goroutine of its own
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.isOver.Store(err != nil)
	return n, err
}

// lingering sends the answer to a large body that wasn't read, and then drops what comes for a short while.
// A connection that is closed with unread bytes is reset, and a proxy then answers 502 in our place.
func lingering(next http.Handler) http.Handler {
	const readByNetHTTP = 256 << 10
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 1 || r.Header.Get("Expect") != "" || (r.ContentLength >= 0 && r.ContentLength < readByNetHTTP) {
			next.ServeHTTP(w, r)
			return
		}
		watched := &watchedBody{ReadCloser: r.Body}
		r = r.WithContext(r.Context()) // net/http decides by its own body whether the connection is used again
		r.Body = watched
		next.ServeHTTP(w, r)
		if watched.isOver.Load() {
			return
		}
		control := http.NewResponseController(w)
		_ = control.SetReadDeadline(time.Now().Add(time.Second)) // the connection may have ended
		_ = control.Flush()                                      // likewise
		_, _ = io.Copy(io.Discard, watched)                      // ends at the deadline
	})
}
