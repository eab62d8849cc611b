package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// quietLogger is a logger for Raft. Raft's information is of use only for debugging, and its
// debugging only for tracing: both are logged one level lower. That another node can't be reached, or
// has hung up, is a warning: the registry goes on without it, and the cluster's status
// shows it.
type quietLogger struct {
	hclog.Logger

	recent *recentWarnings
}

func quietLog(log hclog.Logger) hclog.Logger {
	return quietLogger{log.Named("raft"), &recentWarnings{}}
}

// Error implements hclog.Logger.
func (l quietLogger) Error(msg string, args ...any) {
	if isAboutPeer(msg, args) {
		l.Warn(msg, args...)
		return
	}
	l.Logger.Error(msg, args...)
}

// Warn implements hclog.Logger. Raft repeats a warning several times a second while a node is away, so
// repeats are logged for debugging only.
func (l quietLogger) Warn(msg string, args ...any) {
	if l.recent.noteWarning(fmt.Sprint(msg, peerIn(args))) {
		l.Logger.Warn(msg, args...)
		return
	}
	l.Logger.Debug(msg, args...)
}

// Info implements hclog.Logger.
func (l quietLogger) Info(msg string, args ...any) { l.Logger.Debug(msg, args...) }

// Debug implements hclog.Logger.
func (l quietLogger) Debug(msg string, args ...any) { l.Trace(msg, args...) }

// With implements hclog.Logger.
func (l quietLogger) With(args ...any) hclog.Logger {
	return quietLogger{l.Logger.With(args...), l.recent}
}

// isAboutPeer reports whether a message of Raft's is about a conversation with another
// node: it names that node, or is about a connection that another node opened.
func isAboutPeer(msg string, args []any) bool {
	about := func(what string) bool { return strings.HasSuffix(msg, " "+what) }
	conversations := []string{"accept connection", "decode incoming command", "flush response", "copy snapshot", "receive whole snapshot"}
	if slices.ContainsFunc(conversations, about) || peerIn(args) != nil {
		return true
	}
	return about("get log") && slices.ContainsFunc(args, isMissing) // the entry is in a snapshot, which the other node gets now
}

// peerIn returns the node that a message's keys and values name; nil: none.
func peerIn(args []any) any {
	for i := 0; i+1 < len(args); i += 2 {
		if key, _ := args[i].(string); key == "peer" || key == "target" || key == "server-id" {
			return args[i+1]
		}
	}
	return nil
}

func isMissing(arg any) bool {
	err, ok := arg.(error)
	return ok && errors.Is(err, raft.ErrLogNotFound)
}

// recentWarnings are the warnings of the current minute.
type recentWarnings struct {
	mu    sync.Mutex // guards all below
	since time.Time
	seen  map[string]bool
}

// noteWarning reports whether a warning is new.
func (r *recentWarnings) noteWarning(key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.since) >= time.Minute {
		r.since = time.Now()
		r.seen = map[string]bool{}
	}
	isNew := !r.seen[key]
	r.seen[key] = true
	return isNew
}
