package putbuffer

import (
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/snakepit-go/snakepit/internal/arena"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Set has the buffers that aren't released yet. The zero value is empty.
type Set struct {
	askers askers

	mu       sync.Mutex          // guards all below
	releases map[*os.File]func() // each may be called again
	closed   bool
}

// Put makes the value that stands for a buffer in the arguments of calls. The value refers to shared
// memory, or to buffer itself where workers have no route to shared memory, and after Close.
func (s *Set) Put(buffer any, route Route) (value any, release func(), err error) {
	if data, ok := buffer.([]byte); ok {
		buffer = values.Array{Kind: values.MemoryView, DType: "|u1", Shape: []int{len(data)}, Data: data}
	}
	reference, file, err := values.Share(buffer, func(data []byte) (*os.File, error) {
		if route == Copy || len(data) == 0 { // nothing empty can be mapped
			return nil, errors.ErrUnsupported
		}
		return arena.NewBuffer(data)
	})
	if err == nil {
		release, err = s.keep(file, route)
	}
	var bad *values.Error
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		return buffer, func() {}, nil
	case errors.As(err, &bad):
		return nil, nil, errdefs.New(errdefs.InvalidArguments, "%s", bad.Message)
	case err != nil:
		return nil, nil, fmt.Errorf("put a buffer into shared memory: %w", err)
	}
	return reference, release, nil
}

// Close releases all buffers.
func (s *Set) Close() {
	s.mu.Lock()
	releases := s.releases
	s.releases, s.closed = nil, true
	s.mu.Unlock()
	for _, release := range releases {
		release()
	}
}

// keep takes over a buffer's file, also when it fails.
func (s *Set) keep(file *os.File, route Route) (release func(), err error) {
	stopServing := func() {}
	if route == Socket {
		if stopServing, err = serve(file, &s.askers); err != nil {
			return nil, errors.Join(err, file.Close())
		}
	}
	release = sync.OnceFunc(func() {
		stopServing()
		_ = file.Close() // nothing is written to it any more
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.releases, file)
	})
	if !s.add(file, release) {
		release()
		return nil, errors.ErrUnsupported
	}
	return release, nil
}

func (s *Set) add(file *os.File, release func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	if s.releases == nil {
		s.releases = map[*os.File]func(){}
	}
	s.releases[file] = release
	return true
}
