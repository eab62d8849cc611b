package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	hostclient "github.com/snakepit-go/snakepit/host/client"
)

const nodes = 3

// servedHost is a running `snakepit serve`.
type servedHost struct {
	Address string `json:"cluster_address"`
	URL     string `json:"url"`

	program, data, socket string
	pid                   int
}

// serve starts a `snakepit serve` process with all telemetry on. Its node name, and the file name of its CPU profile,
// begin with name.
func (s *systems) serve(ctx context.Context, name string, w workload, flags ...string) (*servedHost, error) {
	name = fmt.Sprint(name, "-", len(s.closers))
	h := &servedHost{program: s.program, data: filepath.Join(s.dir, name), socket: filepath.Join(s.dir, name+".sock")}
	args := []string{"serve", "-o", "json", "--adapter", w.stage.adapter(), "--data-dir", h.data, "--set", "socket=" + h.socket, "--set", "node=" + name}
	for _, knob := range s.knobs(w, s.telemetryKnobs()...) {
		args = append(args, "--set", knob)
	}
	p, err := s.process(ctx, s.program, slices.Concat(args, flags)...)
	if err != nil {
		return nil, err
	}
	h.pid = p.pid
	if err := json.Unmarshal([]byte(p.ready), h); err != nil {
		return nil, err
	}
	token, err := h.ask(ctx, "token", "create", name, "--role", "read")
	if err != nil {
		return nil, err
	}
	s.scrape(ctx, h.URL, token)
	return h, nil
}

// ask runs a snakepit command against this host, and returns the command's output.
func (h *servedHost) ask(ctx context.Context, args ...string) (string, error) {
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, h.program, append(args, "--data-dir", h.data, "--set", "socket="+h.socket)...) //nolint:gosec // the user has chosen the program
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, &complaints)
	}
	return strings.TrimSpace(string(out)), nil
}

func (s *systems) dial(ctx context.Context, addresses ...string) (*hostclient.Client, error) {
	sp, err := hostclient.Dial(ctx, strings.Join(addresses, ","))
	if err == nil {
		s.closers = append(s.closers, sp.Close)
	}
	return sp, err
}

func (s *systems) startClient(ctx context.Context, w workload) (system, error) {
	h, err := s.serve(ctx, "client", w)
	if err != nil {
		return nil, err
	}
	sp, err := s.dial(ctx, h.socket)
	if err != nil {
		return nil, err
	}
	if !w.apart {
		return callsOf(sp), nil
	}
	pids, err := h.workerPIDs(ctx)
	return withMemory(callsOf(sp), h.pid, pids), err
}

func (h *servedHost) workerPIDs(ctx context.Context) (pids []int, _ error) {
	sp, err := hostclient.Dial(ctx, h.socket)
	if err != nil {
		return nil, err
	}
	all, err := sp.Workers(ctx, "")
	for _, worker := range all {
		pids = append(pids, int(worker.GetPid()))
	}
	return pids, errors.Join(err, sp.Close())
}

// openPort returns the flags of a node without TLS, like the systems that it's compared with. The last release is one of
// those, and needs no knob for it.
func (s *systems) openPort(ctx context.Context) []string {
	flags := []string{"--cluster-listen", anyPort}
	if exec.CommandContext(ctx, s.program, "help", "cluster_insecure").Run() == nil { //nolint:gosec // the user has chosen the program
		flags = append(flags, "--set", "cluster_insecure=true")
	}
	return flags
}

// startTCPClient starts a cluster of one node, and returns a system that calls the node over TCP.
func (s *systems) startTCPClient(ctx context.Context, w workload) (system, error) {
	h, err := s.serve(ctx, "tcp", w, s.openPort(ctx)...)
	if err != nil {
		return nil, err
	}
	sp, err := s.dial(ctx, h.Address)
	return callsOf(sp), err
}

// startCluster starts a new cluster, and returns a system that calls it through a client that knows all nodes.
func (s *systems) startCluster(ctx context.Context, w workload) (system, error) {
	hosts, err := s.formCluster(ctx, w)
	if err != nil {
		return nil, err
	}
	return s.callsOfCluster(ctx, hosts)
}

// formCluster forms a cluster with join tokens.
func (s *systems) formCluster(ctx context.Context, w workload) ([]*servedHost, error) {
	// One context stops all nodes together. If they stopped one by one, they would hand their sessions to each other.
	ctx, stop := context.WithCancel(ctx)
	defer func() { s.closers = append(s.closers, func() error { stop(); return nil }) }()
	founder, err := s.serve(ctx, "founder", w, s.openPort(ctx)...)
	if err != nil {
		return nil, err
	}
	token, err := founder.ask(ctx, "cluster", "token", "--uses", strconv.Itoa(nodes-1))
	if err != nil {
		return nil, err
	}
	hosts := []*servedHost{founder}
	for len(hosts) < nodes {
		h, err := s.serve(ctx, "joiner", w, append(s.openPort(ctx), "--join", founder.Address, "--join-token", token)...)
		if err != nil {
			return nil, err
		}
		hosts = append(hosts, h)
	}
	return hosts, founder.awaitVoters(ctx)
}

func addressesOf(hosts []*servedHost) (addresses []string) {
	for _, h := range hosts {
		addresses = append(addresses, h.Address)
	}
	return addresses
}

func (s *systems) callsOfCluster(ctx context.Context, hosts []*servedHost) (system, error) {
	var pids []int
	for _, h := range hosts {
		workers, err := h.workerPIDs(ctx)
		if err != nil {
			return nil, err
		}
		pids = slices.Concat(pids, workers, []int{h.pid})
	}
	sp, err := s.dial(ctx, addressesOf(hosts)...)
	return withOwnCPU(callsOf(sp), pids), err
}

// awaitVoters blocks until all nodes are Raft voters. Before that, a write may commit without a second node, and would
// look too fast.
func (h *servedHost) awaitVoters(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	type member struct{ Voter bool }
	for tick := time.Tick(100 * time.Millisecond); ; <-tick {
		text, err := h.ask(ctx, "cluster", "status", "-o", "json")
		if err != nil {
			return fmt.Errorf("wait for %d voters: %w", nodes, err)
		}
		var status struct{ Nodes []member }
		if err := json.Unmarshal([]byte(text), &status); err != nil {
			return err
		}
		if len(status.Nodes) == nodes && !slices.Contains(status.Nodes, member{Voter: false}) {
			return nil
		}
	}
}
