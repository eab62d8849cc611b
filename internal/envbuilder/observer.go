package envbuilder

import (
	"context"
	"strings"
	"sync"
	"time"
)

// Observer is called when the build of a pool's environment begins. The function that it returns
// is called once, when that build has ended in any way.
type Observer func(pool string) (ended func())

type observerKey struct{}

// WithObserver returns a context whose builds o observes, in place of the observer of ctx.
func WithObserver(ctx context.Context, o Observer) context.Context {
	return context.WithValue(ctx, observerKey{}, o)
}

// ObserverOf returns the observer of ctx. If ctx has none, the result does nothing.
func ObserverOf(ctx context.Context) Observer {
	if o, ok := ctx.Value(observerKey{}).(Observer); ok {
		return o
	}
	return func(string) func() { return func() {} }
}

// Repeat calls f at once, and then at each interval in the background. stop returns when f isn't
// called any more.
func Repeat(interval time.Duration, f func()) (stop func()) {
	f()
	stopped := make(chan struct{})
	var repeating sync.WaitGroup
	repeating.Go(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				f()
			case <-stopped:
				return
			}
		}
	})
	return func() {
		close(stopped)
		repeating.Wait()
	}
}

// noticePrefix is how commands find a Notice among a host's warnings, also in other versions.
const noticePrefix = "an environment is being built for pool "

// Notice returns the sentence that tells an operator of a build.
func Notice(pool string) string { return noticePrefix + pool }

// IsNotice reports whether a warning of a host is a [Notice].
func IsNotice(warning string) bool { return strings.HasPrefix(warning, noticePrefix) }
