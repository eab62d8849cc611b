package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit"
)

const shapesFolder = folder + "shapes/"

// shape is a tool in the folder shapes, with the Go types of its arguments and its result.
type shape struct {
	name                    string
	newArguments, newResult func() any // each returns a pointer

	// offer offers the host tool that gaps.py gives the shape's values to. That tool passes the result to take.
	offer func(ctx context.Context, sp snakepit.Caller, take func(result any)) error
}

// relayed are the arguments of a shape's host tool.
type relayed[In, Out any] struct {
	Arguments In  `json:"arguments"`
	Result    Out `json:"result"`
}

func shapeOf[In, Out any](name string) shape {
	return shape{
		name:         name,
		newArguments: func() any { return new(In) },
		newResult:    func() any { return new(Out) },
		offer: func(ctx context.Context, sp snakepit.Caller, take func(any)) error {
			return snakepit.Handle(ctx, sp, name+"_take", func(_ context.Context, got relayed[In, Out]) (bool, error) {
				take(got.Result)
				return true, nil
			})
		},
	}
}

// oneOrder is the shape that is also compared with gRPC.
const oneOrder = "one_model"

// ordinaryShapes are those of ordinary.py.
func ordinaryShapes() []shape {
	return []shape{
		shapeOf[orderArguments, order](oneOrder),
		shapeOf[ordersArguments, int]("models_in"),
		shapeOf[countArguments, []order]("models_out"),
		shapeOf[vectorsArguments, int]("vectors_in"),
		shapeOf[textsArguments, [][]float64]("vectors_out"),
		shapeOf[countArguments, []scoredRow]("dicts_out"),
		shapeOf[textArguments, string]("text"),
	}
}

// serviceShapes are those of models.py and plain.py.
func serviceShapes() []shape {
	return []shape{
		shapeOf[paymentArguments, payment]("payment"),
		shapeOf[chatArguments, completion]("chat"),
		shapeOf[countArguments, []issue]("issues_out"),
		shapeOf[searchArguments, searchHits]("search_out"),
		shapeOf[threadArguments, comment]("thread"),
		shapeOf[countArguments, featureCollection]("geojson_out"),
		shapeOf[countArguments, []ledgerEntry]("ledger_out"),
		shapeOf[seriesArguments, seriesSummary]("series_in"),
		shapeOf[placeArguments, forecast]("forecast_out"),
		shapeOf[mailArguments, receipt]("mail"),
		shapeOf[spansArguments, int]("spans_in"),
		shapeOf[catalogArguments, []product]("catalog"),
	}
}

func shapes() []shape { return slices.Concat(ordinaryShapes(), serviceShapes()) }

// sample is a shape with its values.
type sample struct {
	shape `json:"-"`

	Body  json.RawMessage `json:"arguments"`
	Right json.RawMessage `json:"result"`

	arguments any // Body in the shape's type
}

// loadSamples asks samples.py for the values of all shapes, unless s has them already.
func (s *systems) loadSamples(ctx context.Context) error {
	if s.samples != nil {
		return nil
	}
	cmd := exec.CommandContext(ctx, s.python, shapesFolder+"samples.py") //nolint:gosec // the user has chosen the program
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	if err := json.Unmarshal(text, &s.samples); err != nil {
		return err
	}
	for _, each := range shapes() {
		found := s.samples[each.name]
		if found == nil {
			return fmt.Errorf("samples.py lacks the shape %s", each.name)
		}
		found.shape, found.arguments = each, each.newArguments()
		if err := json.Unmarshal(found.Body, found.arguments); err != nil {
			return fmt.Errorf("read the arguments of %s: %w", each.name, err)
		}
	}
	return nil
}

// check fails unless a result, which may be a json.RawMessage, has the same JSON as the right one. So all systems
// that pass it give equal answers.
func (s *sample) check(result any) error {
	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	text = bytes.ReplaceAll(text, []byte(`+00:00"`), []byte(`Z"`)) // Both are UTC.
	var got, want any
	if err := json.Unmarshal(text, &got); err != nil {
		return err
	}
	if err := json.Unmarshal(s.Right, &want); err != nil {
		return err
	}
	if !reflect.DeepEqual(got, want) {
		return fmt.Errorf("the answer is %.300s, and not %.300s", text, s.Right)
	}
	return nil
}

// sampleCall sends a sample's arguments in some way, and returns the result.
type sampleCall func(ctx context.Context, s *sample) (result any, err error)

// checked returns a system that times call, after it has checked one answer.
func (s *systems) checked(call sampleCall) system {
	return s.afterCheck(call, func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		sample := s.samples[w.shape]
		return timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) {
			_, err := call(ctx, sample)
			return 0, err
		})
	})
}

// afterCheck wraps run, so that an answer of call is checked before the first measurement of each shape.
func (s *systems) afterCheck(call sampleCall, run system) system {
	isChecked := map[string]bool{}
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		if !isChecked[w.shape] {
			sample := s.samples[w.shape]
			result, err := call(ctx, sample)
			if err != nil {
				return figures{}, err
			}
			if err := sample.check(result); err != nil {
				return figures{}, err
			}
			isChecked[w.shape] = true
		}
		return run(ctx, w, d)
	}
}
