package cli

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/output"
)

// notifier talks to the service manager that started the host and wants to know the host's state, in
// the way of sd_notify(3). The zero value stands for no service manager, and its methods do nothing.
// What can't be told is noted on stderr, and the host goes on.
type notifier struct {
	send     func(message []byte) error
	watchdog time.Duration // how long the manager waits for a sign of life; zero: for ever
	ownPIDs  bool          // this process's pids mean nothing to the manager
	stderr   io.Writer
}

func (p *program) serviceManager() notifier {
	socket := p.getenv("NOTIFY_SOCKET")
	if socket == "" {
		return notifier{}
	}
	m := notifier{send: func(message []byte) error { return notifySocket(socket, message) }, stderr: p.stderr, ownPIDs: hasOwnPIDs()}
	if pid := p.getenv("WATCHDOG_PID"); pid == "" || pid == strconv.Itoa(os.Getpid()) {
		us, err := strconv.ParseInt(p.getenv("WATCHDOG_USEC"), 10, 64)
		if err == nil && us > 0 && us < int64(maxWatchdog/time.Microsecond) {
			m.watchdog = time.Duration(us) * time.Microsecond
		}
	}
	return m
}

// maxWatchdog is the time from which a watchdog is too slow to count, and is ignored.
const maxWatchdog = 365 * 24 * time.Hour

// tell sends the fields of one message, such as READY=1.
func (m notifier) tell(fields ...string) {
	if m.send == nil || len(fields) == 0 {
		return
	}
	if err := m.send([]byte(strings.Join(fields, "\n"))); err != nil {
		_, _ = fmt.Fprintf(m.stderr, "snakepit: the service manager wasn't told %s: %s\n", fields[0], output.Clean(err.Error())) // a failed write can't be reported
	}
}

// ready says that the host serves.
func (m notifier) ready(pid int) { m.tell(m.withPID(pid, "READY=1", "STATUS=")...) }

// handOver says which process is the service's main process from now on.
func (m notifier) handOver(pid int) { m.tell(m.withPID(pid)...) }

func (m notifier) withPID(pid int, fields ...string) []string {
	if m.ownPIDs {
		return fields
	}
	return append(fields, "MAINPID="+strconv.Itoa(pid))
}

// reloading says that the host changes, and that the change may take atMost. The change ends with
// ready or reloaded, here or in the host's successor.
func (m notifier) reloading(atMost time.Duration) {
	m.tell("RELOADING=1", "MONOTONIC_USEC="+monotonic(), extension(atMost))
}

// reloaded says that the host serves as before; err is why it didn't change, or nil.
func (m notifier) reloaded(err error) {
	status := ""
	if err != nil {
		status = output.Cell(err.Error()) // a second line would be a field of its own
	}
	if text := []rune(status); len(text) > maxStatus {
		status = string(text[:maxStatus]) + "…"
	}
	m.tell("READY=1", "STATUS="+status)
}

// maxStatus bounds what `systemctl status` shows. systemd drops messages above 4 KiB.
const maxStatus = 400

// stopping says that the host ends, and how long its running calls may take.
func (m notifier) stopping(atMost time.Duration) { m.tell("STOPPING=1", extension(atMost)) }

// extendForBuilds returns an observer that asks for more time as long as an environment is built,
// and then for the time afterwards, which the rest of a start, reload or upgrade may take.
func (m notifier) extendForBuilds(afterwards time.Duration) envbuilder.Observer {
	return func(pool string) (ended func()) {
		status := "STATUS=" + output.Cell(envbuilder.Notice(pool))
		stop := envbuilder.Repeat(extendEvery, func() { m.tell(extension(extendBy), status) })
		return func() {
			stop()
			m.tell(extension(afterwards), "STATUS=")
		}
	}
}

func extension(d time.Duration) string {
	return "EXTEND_TIMEOUT_USEC=" + strconv.FormatInt(d.Microseconds(), 10)
}

// stopMargin is what a host needs beyond its calls to stop its workers.
const stopMargin = 15 * time.Second

// stopTime is how long a host may take to stop.
func stopTime(c *config.Config) time.Duration {
	return c.StopWait() + c.ShutdownTimeout + cancelGrace(c) + checkpoint.SealTime(c.ShutdownTimeout) + stopMargin
}

// startTime is how long a host may take to start, if its workers start one after the other.
func startTime(c *config.Config) time.Duration {
	all := stopMargin
	for _, pool := range c.Pools {
		all += time.Duration(max(pool.Settings.PoolSize, 1)) * pool.Settings.StartTimeout
		if pool.Settings.Start == "fork" { // for a forkserver that turns out unfit
			all += pool.Settings.StartTimeout
		}
	}
	return all
}

// upgradeTime is how long it may take until another process serves.
func upgradeTime(c *config.Config) time.Duration {
	wait := c.UpgradeWait
	if c.HTTPListen != "" { // An HTTP call that begins meanwhile gets upgrade_wait too.
		wait *= 2
	}
	return wait + cancelGrace(c) + startTime(c)
}

func cancelGrace(c *config.Config) (longest time.Duration) {
	for _, pool := range c.Pools {
		longest = max(longest, pool.Settings.CancelGrace)
	}
	return longest
}
