package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit"
)

// gapChunks is how many chunks a stream has in each direction.
const gapChunks = 10

// startForGaps starts a system of gapStage. The ways from Go share an embedded host, and the others a served host.
func (s *systems) startForGaps(ctx context.Context, name string, w workload) (_ system, err error) {
	if err := s.loadSamples(ctx); err != nil {
		return nil, err
	}
	if name == overMCP || name == pythonClient {
		return s.startServedGap(ctx, name, w)
	}
	if s.behindGaps == nil {
		if s.behindGaps, err = s.embedWithJobs(ctx, w); err != nil {
			return nil, err
		}
	}
	switch sp := s.behindGaps; name {
	case asChunks:
		return perChunk(s.checked(streamOf(sp))), nil
	case inBatches:
		return s.checked(callOf(sp, "_batch")), nil
	case toHostTool:
		call, err := relayOf(ctx, sp)
		return s.checked(call), err
	case asJobs:
		return s.checked(jobOf(sp)), nil
	}
	return s.checked(callOf(s.behindGaps, "")), nil
}

// streamOf sends a sample's arguments as gapChunks chunks, and gets a result for each.
func streamOf(sp snakepit.Caller) sampleCall {
	return func(ctx context.Context, s *sample) (result any, _ error) {
		count, input := 0, snakepit.InputOf(slices.Repeat([]any{s.arguments}, gapChunks)...)
		for chunk, err := range sp.Stream(ctx, s.name+"_chunks", nil, input) {
			if err != nil {
				return nil, err
			}
			result = s.newResult()
			if err := chunk.Decode(result); err != nil {
				return nil, err
			}
			count++
		}
		if count != gapChunks {
			return nil, fmt.Errorf("%d chunks came back, of %d", count, gapChunks)
		}
		return result, nil
	}
}

// perChunk turns the figures of streams into those of their chunks.
func perChunk(streams system) system {
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		f, err := streams(ctx, w, d)
		return figures{P50: f.P50 / gapChunks, P99: f.P99 / gapChunks, Rate: f.Rate * gapChunks}, err
	}
}

// relayOf offers each shape's host tool. Its call lets Python give a sample to that tool, and is for a single caller.
func relayOf(ctx context.Context, sp snakepit.Caller) (sampleCall, error) {
	var taken atomic.Pointer[any]
	for _, s := range shapes() {
		if err := s.offer(ctx, sp, func(result any) { taken.Store(&result) }); err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, s *sample) (any, error) {
		taken.Store(new(any))
		err := sp.Call(ctx, s.name+"_give", nil, nil)
		return *taken.Load(), err
	}, nil
}

// jobOf submits a job, and waits for its result.
func jobOf(sp snakepit.Caller) sampleCall {
	return func(ctx context.Context, s *sample) (any, error) {
		job, err := snakepit.Submit(ctx, sp, s.name, s.arguments, snakepit.Plan{})
		if err != nil {
			return nil, err
		}
		result := s.newResult()
		return result, job.Result(ctx, result)
	}
}

func (s *systems) startServedGap(ctx context.Context, name string, w workload) (_ system, err error) {
	if s.behindDoors == nil {
		if s.behindDoors, err = s.serve(ctx, "gaps", w); err != nil {
			return nil, err
		}
	}
	if name == overMCP {
		return s.startShapesByMCP(ctx)
	}
	p, err := s.process(ctx, s.python, shapesFolder+"caller.py", s.behindDoors.socket)
	return func(_ context.Context, w workload, d time.Duration) (figures, error) {
		return p.measure(fmt.Sprint(w.shape, " ", d.Seconds()))
	}, err
}

// startShapesByMCP returns a system that reads the answers without decoding them, as that of HTTP does.
func (s *systems) startShapesByMCP(ctx context.Context) (system, error) {
	p, err := s.connect(ctx, overMCP)
	if err != nil {
		return nil, err
	}
	send := func(sample *sample) error { return p.postToolCall(sample.name, string(sample.Body)) }
	decoded := func(_ context.Context, sample *sample) (any, error) {
		if err := send(sample); err != nil {
			return nil, err
		}
		return structuredContent(p.body.Bytes())
	}
	return s.afterCheck(decoded, func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		return timed(ctx, w, d, func(context.Context, int) (int, error) { return 0, send(s.samples[w.shape]) })
	}), p.initializeMCP()
}

// structuredContent returns the result in an answer of MCP, which may wrap it under the key "result". No shape has that key.
func structuredContent(answer []byte) (json.RawMessage, error) {
	if _, event, isEvent := bytes.Cut(answer, []byte("\ndata: ")); isEvent {
		answer = event
	}
	var message struct {
		Result struct{ StructuredContent json.RawMessage }
	}
	if err := json.Unmarshal(answer, &message); err != nil || message.Result.StructuredContent == nil {
		return nil, fmt.Errorf("the answer has no structured content: %.300s", answer)
	}
	var wrapper struct{ Result json.RawMessage }
	if err := json.Unmarshal(message.Result.StructuredContent, &wrapper); err != nil || wrapper.Result != nil {
		return wrapper.Result, err
	}
	return message.Result.StructuredContent, nil
}
