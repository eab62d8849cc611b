package jobstore

import "io"

// ReleaseAtWrite returns the writer for a registry's backup. The registry has taken its snapshot when it begins to write, so
// the jobs that were held since their own copy may go on.
func ReleaseAtWrite(w io.Writer, release func()) io.Writer { return releasingWriter{w, release} }

type releasingWriter struct {
	io.Writer

	release func()
}

// Write implements io.Writer.
func (w releasingWriter) Write(p []byte) (int, error) {
	w.release()
	return w.Writer.Write(p)
}
