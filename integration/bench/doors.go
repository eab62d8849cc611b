package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/host/sqlite"
)

// The systems that only the matrix of doors has.
const (
	pythonClient = "Python client"
	asyncClient  = "async client"
	overMCP      = "MCP"
	commandLine  = "command line"
	awaitedPool  = "awaited ProcessPoolExecutor"
	fastMCP      = "FastMCP"
	script       = "Python script"
)

// The operations that each door is timed with. All but submitOp are tools of echo.py, and byhand.py has all for the yardsticks.
const (
	echoOp   = "echo_text"
	keepOp   = "keep"
	streamOp = "repeat_text"
	submitOp = "submit"
)

const (
	doorChunks = 200       // of a stream
	jobDelay   = time.Hour // no job runs during the measurements
)

// door is a way into a host, with the system that it's compared with.
type door struct {
	name, yardstick string
	lacks           []string // the operations that it doesn't have
}

func doors() []door {
	return []door{
		{embedded, grpcBidi, nil},
		{client, grpcBidi, nil},
		{pythonClient, processPool, nil},
		{asyncClient, awaitedPool, nil},
		{overHTTP, fastAPI, nil},
		{overMCP, fastMCP, []string{streamOp, submitOp}},
		{commandLine, script, nil},
	}
}

// doorWorkloads returns a workload for each operation, in which each door is next to its yardstick.
func doorWorkloads() []workload {
	all := []workload{
		{Name: "door: a plain call", operation: echoOp, Size: 230},
		{Name: "door: a change of memory", operation: keepOp, Size: 700},
		{Name: "door: 200 chunks", operation: streamOp, Size: 60, chunks: doorChunks},
		{Name: "door: a text of 1 MiB", operation: echoOp, Size: 1 << 20},
		{Name: "door: a submission", operation: submitOp, Size: 230},
	}
	for i := range all {
		w := &all[i]
		w.Callers, w.stage = 1, doorStage
		for _, d := range doors() {
			if slices.Contains(d.lacks, w.operation) {
				continue
			}
			w.systems = append(w.systems, d.name)
			if !slices.Contains(w.systems, d.yardstick) {
				w.systems = append(w.systems, d.yardstick)
			}
		}
	}
	return all
}

func doorRatios() (all []ratio) {
	for _, w := range doorWorkloads() {
		for _, d := range doors() {
			ours := rowName{w.Name, d.name}
			if slices.Contains(w.systems, d.name) {
				all = append(all, ratio{ours.String(), latency, ours, rowName{w.Name, d.yardstick}})
			}
		}
	}
	return all
}

// operate does the workload's operation once, and returns how many bytes of text have come back. A submission counts as
// its text.
type operate func(ctx context.Context, w workload, text string) (int, error)

// measure implements system.
func (o operate) measure(ctx context.Context, w workload, d time.Duration) (figures, error) {
	text := hex.EncodeToString(w.data())[:w.Size]
	return timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) {
		if w.operation == keepOp {
			text = w.newText()
		}
		return o(ctx, w, text)
	})
}

// startDoor starts a door or a yardstick. All doors but the embedded one lead to the same host.
func (s *systems) startDoor(ctx context.Context, name string, w workload) (_ system, err error) {
	if s.behindDoors == nil {
		if s.behindDoors, err = s.serve(ctx, "doors", w); err != nil {
			return nil, err
		}
	}
	var o operate
	switch h := s.behindDoors; name {
	case embedded:
		o, err = s.embeddedDoor(ctx, w)
	case client:
		sp, failure := s.dial(ctx, h.socket)
		o, err = operationsOf(sp), failure
	case grpcBidi:
		o, err = s.grpcDoor(ctx)
	case overHTTP, overMCP, fastAPI, fastMCP:
		o, err = s.httpDoor(ctx, name)
	case commandLine:
		o = h.runCommand
	case script:
		o = func(ctx context.Context, w workload, text string) (int, error) {
			return runWithText(ctx, w, text, s.python, folder+"byhand.py", w.operation, s.dir)
		}
	default:
		p, err := s.process(ctx, s.python, folder+"callers.py", name, s.dir, h.socket)
		return func(_ context.Context, w workload, d time.Duration) (figures, error) {
			return p.measure(fmt.Sprint(w.operation, " ", w.Size, d.Seconds()))
		}, err
	}
	return o.measure, err
}

func (s *systems) embeddedDoor(ctx context.Context, w workload) (operate, error) {
	sp, err := s.embedWithJobs(ctx, w)
	return operationsOf(sp), err
}

// embedWithJobs starts an embedded host with a data directory, stored jobs and all telemetry.
func (s *systems) embedWithJobs(ctx context.Context, w workload) (*embed.Host, error) {
	data := fmt.Sprint(s.dir, "/embedded-", len(s.closers))
	sp, err := embed.Start(ctx, embed.Config{Adapter: w.stage.adapter(), DataDir: data, Jobs: sqlite.Driver(), Set: s.knobs(w, s.telemetryKnobs()...)})
	if err == nil {
		s.closers = append(s.closers, sp.Close)
	}
	return sp, err
}

func operationsOf(sp snakepit.Caller) operate {
	return func(ctx context.Context, w workload, text string) (int, error) {
		var options []snakepit.CallOption
		switch w.operation {
		case submitOp:
			_, err := snakepit.Submit(ctx, sp, echoOp, arguments{text}, snakepit.Plan{After: jobDelay})
			return len(text), err
		case streamOp:
			return streamBy[string](ctx, sp, streamOp, arguments{text})
		case keepOp:
			options = append(options, snakepit.Session("go"))
		}
		got, err := snakepit.Call[string](ctx, sp, w.operation, arguments{text}, options...)
		return len(got), err
	}
}

// grpcDoor keeps one bidirectional stream open for each operation.
func (s *systems) grpcDoor(ctx context.Context) (operate, error) {
	conn, err := s.dialGRPC(ctx, grpcBidi)
	streams := map[string]grpc.ClientStream{}
	return func(_ context.Context, w workload, text string) (_ int, err error) {
		if streams[w.operation] == nil {
			if streams[w.operation], err = conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/Echo/"+w.operation); err != nil {
				return 0, err
			}
		}
		stream, size := streams[w.operation], 0
		err = stream.SendMsg(wrapperspb.String(text))
		for i := 0; i < max(w.chunks, 1) && err == nil; i++ {
			var got wrapperspb.StringValue
			err = stream.RecvMsg(&got)
			size += len(got.GetValue())
		}
		return size, err
	}, err
}

func (h *servedHost) runCommand(ctx context.Context, w workload, text string) (int, error) {
	args := map[string][]string{
		echoOp:   {"call", echoOp},
		keepOp:   {"call", keepOp, "--session", "command"},
		streamOp: {"call", streamOp},
		submitOp: {"submit", echoOp, "--after", jobDelay.String(), "--id", rand.Text()},
	}[w.operation]
	return runWithText(ctx, w, text, h.program, append(args, "--json", "-", "--data-dir", h.data, "--set", "socket="+h.socket)...)
}

// runWithText runs a program that reads its arguments as JSON.
func runWithText(ctx context.Context, w workload, text, path string, args ...string) (int, error) {
	cmd := exec.CommandContext(ctx, path, args...) //nolint:gosec // the user has chosen the program
	cmd.Stdin = strings.NewReader(jsonOf(text))
	out, err := cmd.CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("%s: %w: %.300s", cmd, err, out)
	}
	return w.textIn(out, text), nil
}

func jsonOf(text string) string { return `{"data":"` + text + `"}` }

// textIn returns how many bytes of text an answer has, up to what the workload expects. An answer of MCP has its text twice.
func (w workload) textIn(answer []byte, text string) int {
	if w.operation == submitOp {
		return len(text)
	}
	return len(text) * min(bytes.Count(answer, []byte(text[len(text)-min(len(text), 32):])), max(w.chunks, 1))
}
