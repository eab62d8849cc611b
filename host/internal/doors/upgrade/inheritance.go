package upgrade

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/socket"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Handover is what a host passes to its successor.
type Handover struct {
	Listener net.Listener   // the API's socket in the run folder
	Shared   *socket.Shared // the socket of the knob socket; nil: the host has none
	Probes   net.Listener   // the port of the knob health_listen, which [InheritProbes] takes; nil: the host has none
	Locks    []*os.File     // the locks of the data directory and of the run folder
}

// optional returns the listeners that only some hosts have, in the protocol's order.
func (h Handover) optional() (all []net.Listener) {
	if h.Shared != nil {
		all = append(all, h.Shared.Listener)
	}
	if h.Probes != nil {
		all = append(all, h.Probes)
	}
	return all
}

// Inheritance is what a process got from the host that it takes over from.
type Inheritance struct {
	Handover

	// WantsPort asks the old process for its HTTP port. Only set it if that process's host.json offers the port.
	WantsPort bool
	Port      Parcel // set by AwaitRelease
	// Pools has a word for each pool, which is equal in two hosts if one can go on with the other's workers.
	Pools []string

	control  net.Conn
	results  []byte
	sessions []byte
}

// InheritProbes takes the port of health_listen out of the files that [Start] gave to this process.
// The listener is nil if the old process has no such port. The other files are for [Inherit].
func InheritProbes(files []*os.File) (net.Listener, []*os.File) {
	last := len(files) - 1
	if last < handedFiles {
		return nil, files
	}
	l, err := net.FileListener(files[last])
	if err != nil {
		return nil, files // Inherit reports what is wrong with the file.
	}
	if _, isTCP := l.(*net.TCPListener); !isTCP {
		_ = l.Close() // the file stays open
		return nil, files
	}
	_ = files[last].Close() // the listener has its own
	return l, files[:last]
}

// Inherit opens the files that [Start] gave to this process, whose data directory is dataDir. It
// returns nil if there are no files.
func Inherit(files []*os.File, dataDir string) (*Inheritance, error) {
	if len(files) == 0 {
		return nil, nil
	}
	complete := len(files) == handedFiles || len(files) == handedFiles+1
	if !complete || dataDir == "" {
		return nil, errdefs.New(errdefs.InvalidConfig, "%d files were handed over, want %d and a data directory", len(files), handedFiles)
	}
	control, err := net.FileConn(files[controlFile])
	if err != nil {
		return nil, fmt.Errorf("the old process's connection: %w", err)
	}
	listener, err := net.FileListener(files[listenerFile])
	if err != nil {
		return nil, errors.Join(fmt.Errorf("the old process's listener: %w", err), control.Close())
	}
	in := &Inheritance{Handover: Handover{Listener: listener, Locks: files[dataLockFile:handedFiles]}, control: control}
	if len(files) > handedFiles {
		if in.Shared, err = socket.Inherit(files[handedFiles]); err != nil {
			return nil, errors.Join(err, control.Close(), listener.Close())
		}
	}
	_ = files[controlFile].Close() // the connections have their own
	_ = files[listenerFile].Close()
	return in, nil
}

// lastLook is the time to read what has arrived already.
const lastLook = 100 * time.Millisecond

// AwaitRelease reports to the old process that this one is prepared, then waits until
// that process has handed over or died. ctx bounds the wait.
func (in *Inheritance) AwaitRelease(ctx context.Context) error {
	prepared := preparedLine
	if in.WantsPort {
		prepared = preparedForPortLine
	}
	pools := strings.Join(append([]string{poolsPrefix, takesSessionsWord}, in.Pools...), " ")
	if _, err := fmt.Fprintf(in.control, "%s"+rulesFormat+"%s\n", prepared, replicated.LatestRules, pools); err != nil {
		return fmt.Errorf("the old process is gone: %w", err)
	}
	stop := context.AfterFunc(ctx, func() { _ = in.control.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	// An error is the old process's death: what it left is ours all the same.
	received := &sockets.FileReader{Conn: in.control, Most: maxParcelFiles}
	from := bufio.NewReader(received)
	line, _ := from.ReadString('\n')
	if ctx.Err() != nil && !isGo(line) {
		// The old process may ask this one to stop right after the line, which then hasn't been read.
		_ = in.control.SetReadDeadline(time.Now().Add(lastLook))
		line, _ = from.ReadString('\n')
	}
	if ctx.Err() != nil && !isGo(line) {
		return errors.Join(context.Cause(ctx), in.control.Close())
	}
	_ = in.control.SetReadDeadline(time.Now().Add(resultsWait))
	if in.WantsPort {
		in.Port = readParcel(from)
		in.Port.Files = received.Files
	}
	if line == goWithSessionsLine {
		in.sessions = readBlock(from)
	}
	in.results, _ = io.ReadAll(from) // their reader notices a list that is cut off
	return in.control.Close()
}

func isGo(line string) bool { return line == goLine || line == goWithSessionsLine }

// TakeSessions returns the sessions that the old process has taken off their homes, once.
func (in *Inheritance) TakeSessions() []byte {
	sessions := in.sessions
	in.sessions = nil
	return sessions
}

// TakeResults returns the kept results that the old process has sent, once.
func (in *Inheritance) TakeResults() []byte {
	results := in.results
	in.results = nil
	return results
}
