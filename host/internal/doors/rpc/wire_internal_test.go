package rpc

import (
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func TestToolSurvivesTheRoundTrip(t *testing.T) {
	want := driver.Tool{
		Name: "n", Description: "d", InputSchema: "i", OutputSchema: "o", Stream: true, InputStream: "s", Idempotent: true, Cancel: "kill", Timeout: 5 * time.Second,
	}
	if diff := cmp.Diff(want, toolOf(protoTool(want))); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestRequestHasAllThatTheInvocationSays(t *testing.T) {
	codec, err := codecFor("application/json")
	if err != nil {
		t.Fatal(err)
	}
	got, err := new(api).requestOf(access.With(t.Context(), access.Trusted()), &snakepitv1.Invocation{
		Tool: "t", Pool: "p", Session: "s", MustExist: true, Idempotent: true, Metadata: map[string]string{"a": "b"},
		Caller: "c", Priority: -1, Affinity: "strict_queue", Concurrent: true, Availability: "local",
	}, []byte("{}"), codec)
	want := driver.Request{
		Tool: "t", Payload: []byte{0x80}, Pool: "p", Session: "s", MustExist: true, Idempotent: true, Metadata: map[string]string{"a": "b"},
		Caller: "c", Priority: driver.PriorityLow, Affinity: driver.AffinityStrictQueue, Concurrent: true, Availability: driver.AvailabilityLocal,
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

func TestEachFieldOfARequestReachesAnotherNode(t *testing.T) {
	t.Parallel()
	sent := driver.Request{
		Tool: "t", Payload: []byte{1}, Pool: "p", Session: "s", MustExist: true, Idempotent: true, Stream: true, Input: true,
		Metadata: map[string]string{"k": "v"}, Caller: "c", Priority: 1, Affinity: "home", Concurrent: true, Availability: "local",
		Tables: true, Declared: true, CallID: "id", Named: true, Resumable: true, Skip: 1, ResumedTool: "r", ResumedNamed: true, Identity: "i",
		Job: driver.JobStart, RequiresInput: true, Replica: "r",
	}
	want := sent
	// These are about the caller and the memory of the first node, and stay there.
	sent.OtherNodes, sent.Awaited, sent.InPlace, sent.MorePayload, sent.Form = true, true, true, [][]byte{}, driver.FormJSON
	for field, value := range reflect.ValueOf(sent).Fields() {
		if value.IsZero() {
			t.Errorf("give %s a value in this test", field.Name)
		}
	}
	if got := forwardedOf(peerCallOf(driver.Forwarded{Request: sent}), sent.Payload).Request; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
