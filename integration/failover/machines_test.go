//go:build integration && linux

package failover_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// powerOff kills all processes of these nodes at once, and leaves their cables plugged in.
func (s *site) powerOff(nodes ...*node) {
	s.t.Helper()
	for ids := s.processesOf(nodes); len(ids) > 0; ids = s.processesOf(nodes) { // One may start during a scan.
		s.killAll(ids...)
	}
	for _, n := range nodes {
		n.kill()
	}
}

func (s *site) processesOf(nodes []*node) (ids []proc.ID) {
	for _, e := range s.entries(s.dir) {
		name := proc.Getenv(e.PID, "LEDGER_NODE")
		if slices.ContainsFunc(nodes, func(n *node) bool { return n.name == name }) {
			ids = append(ids, e.ID)
		}
	}
	return ids
}

// killAll returns when the processes have ended. It stops all of them first, so that none sees another's end.
func (s *site) killAll(ids ...proc.ID) {
	s.t.Helper()
	held, err := census.Hold(ids...)
	if err != nil {
		s.t.Fatal(err)
	}
	defer held.Close()
	held.Signal(unix.SIGSTOP)
	held.Signal(unix.SIGKILL)
	if slices.ContainsFunc(held.Ended(patience), time.Time.IsZero) {
		s.t.Fatalf("one of %v can't be killed", ids)
	}
}

// nextChildOf watches for a second whether one of these processes gets a child. It reads only new
// processes, because a child may live for less time than a census takes.
func (s *site) nextChildOf(parents map[int]proc.ID) (proc.Stat, bool) {
	seen := map[string]bool{}
	for began := time.Now(); time.Since(began) < time.Second; pause(s.t.Context(), time.Millisecond) {
		folders, _ := os.ReadDir("/proc") // After an error no child is found.
		for _, folder := range folders {
			pid, err := strconv.Atoi(folder.Name())
			if err != nil || seen[folder.Name()] {
				continue
			}
			seen[folder.Name()] = true
			stat, err := proc.Read(pid)
			if _, isChild := parents[stat.PPID]; err == nil && isChild {
				return stat, true
			}
		}
	}
	return proc.Stat{}, false
}

// freeze stops a process with SIGSTOP. It returns false if the process has ended before.
func (s *site) freeze(id proc.ID) bool {
	s.t.Helper()
	held, err := census.Hold(id)
	if err != nil {
		s.t.Fatal(err)
	}
	defer held.Close()
	held.Signal(unix.SIGSTOP)
	isAlive := false
	s.eventually("a stop or an end", func() bool {
		stat, err := proc.Read(id.PID)
		isAlive = err == nil && stat.ID == id && !stat.Dead()
		return !isAlive || stat.Stopped()
	})
	return isAlive
}

// insist repeats a command that an election or a starting worker may fail, and returns its output.
func (s *site) insist(n *node, args ...string) (out string) {
	s.t.Helper()
	s.eventually("success of "+strings.Join(args, " "), func() bool {
		var err error
		out, err = n.try(args...)
		if err != nil {
			s.t.Logf("%s on %s: %v", strings.Join(args, " "), n.name, err)
			pause(s.t.Context(), time.Second)
		}
		return err == nil
	})
	return out
}

// shareAuthority gives all nodes the authority's key, so that any of them may be lost.
func (s *site) shareAuthority(from *node) {
	s.t.Helper()
	for _, n := range s.nodes {
		if n != from {
			copyFile(s.t, filepath.Join(from.tls, "ca-key.pem"), filepath.Join(n.tls, "ca-key.pem"))
		}
	}
}
