package calls_test

import (
	"iter"
	"reflect"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// withEachField gives a value of T for each of its fields, in which only that field is set.
func withEachField[T any](t *testing.T) iter.Seq2[string, T] {
	t.Helper()
	return func(yield func(string, T) bool) {
		for field := range reflect.TypeFor[T]().Fields() {
			var value T
			fill(t, reflect.ValueOf(&value).Elem().FieldByIndex(field.Index))
			if !yield(field.Name, value) {
				return
			}
		}
	}
}

func fill(t *testing.T, v reflect.Value) {
	t.Helper()
	switch kind := v.Kind(); {
	case kind == reflect.String:
		v.SetString("x")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case kind == reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"key": "value"}))
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case kind == reflect.Struct:
		fill(t, v.Field(0))
	case kind == reflect.Func:
		v.Set(reflect.MakeFunc(v.Type(), func([]reflect.Value) []reflect.Value { return nil }))
	default:
		t.Fatalf("no sample for a %s", v.Type())
	}
}

func TestEachFieldOfARequestCrossesTheWire(t *testing.T) {
	t.Parallel()
	// Stream and Input travel beside the invocation, and no client may set Identity or those of jobs.
	// The others are about the memory of one process.
	notInTheInvocation := []string{"Stream", "Input", "Awaited", "InPlace", "MorePayload", "Form", "Identity", "Job"}
	for name, r := range withEachField[driver.Request](t) {
		back := calls.FromWire(calls.ToWire(r), r.Payload)
		if crosses := reflect.DeepEqual(back, r); crosses == slices.Contains(notInTheInvocation, name) {
			t.Errorf("%s: sent %+v, and got %+v", name, r, back)
		}
	}
}

func TestEachOptionReachesTheFieldOfItsName(t *testing.T) {
	t.Parallel()
	forTheDoor := []string{"Timeout", "Loan", "OnProgress", "Rules"}
	for name, o := range withEachField[snakepit.CallOptions](t) {
		want := driver.Request{Tool: "tool", Tables: true, Named: name == "CallID"}
		if !slices.Contains(forTheDoor, name) {
			field := reflect.ValueOf(&want).Elem().FieldByName(name)
			if !field.IsValid() {
				t.Fatalf("a request has no field for the option %s", name)
			}
			fill(t, field)
		}
		if got := calls.FromOptions("tool", o); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestPriorityOutOfRangeDoesNotWrapIntoIt(t *testing.T) {
	t.Parallel()
	for _, priority := range []driver.Priority{1 << 32, -1 << 32} {
		r := calls.FromWire(calls.ToWire(driver.Request{Tool: "tool", Priority: priority}), nil)
		if r.Validate() == nil {
			t.Errorf("%d arrives as %d", priority, r.Priority)
		}
	}
}
