package cluster

import (
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// quietLogger is a logger for Raft. Raft's information is of use only for debugging, and its
// debugging only for tracing: both are logged one level lower. That another node can't be reached, or
// has hung up, is a warning: the registry goes on without it, and the cluster's status
// shows it.
type quietLogger struct {
	hclog.Logger
}

func quietLog(log hclog.Logger) hclog.Logger { return quietLogger{log.Named("raft")} }

// Error implements hclog.Logger.
func (l quietLogger) Error(msg string, args ...any) {
	if isAboutPeer(msg, args) {
		l.Warn(msg, args...)
		return
	}
	l.Logger.Error(msg, args...)
}

// Info implements hclog.Logger.
func (l quietLogger) Info(msg string, args ...any) { l.Logger.Debug(msg, args...) }

// Debug implements hclog.Logger.
func (l quietLogger) Debug(msg string, args ...any) { l.Trace(msg, args...) }

// With implements hclog.Logger.
func (l quietLogger) With(args ...any) hclog.Logger { return quietLogger{l.Logger.With(args...)} }

// isAboutPeer reports whether a message of Raft's is about a conversation with another
// node: it names that node, or is about a connection that another node opened.
func isAboutPeer(msg string, args []any) bool {
	about := func(what string) bool { return strings.HasSuffix(msg, " "+what) }
	conversations := []string{"accept connection", "decode incoming command", "flush response", "copy snapshot", "receive whole snapshot"}
	if slices.ContainsFunc(conversations, about) {
		return true
	}
	for i, arg := range args {
		key, _ := arg.(string)
		isKey := i%2 == 0 // keys and values alternate
		switch {
		case isKey && (key == "peer" || key == "target"):
			return true
		case !isKey && about("get log") && isMissing(arg):
			return true // the entry is in a snapshot, which the other node gets now
		}
	}
	return false
}

func isMissing(arg any) bool {
	err, ok := arg.(error)
	return ok && errors.Is(err, raft.ErrLogNotFound)
}
