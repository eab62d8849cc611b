package worker

import (
	"context"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/proto/values"
)

// gatheringCaller asks for a stream and for the list of its chunks.
type gatheringCaller struct {
	caller

	chunks int
}

func (*gatheringCaller) Request() lane.Request {
	return lane.Request{Stream: true, Metadata: map[string]string{driver.GatherKey: ""}}
}

func (c *gatheringCaller) Send(context.Context, []byte) error {
	c.chunks++
	return nil
}

func TestStreamOfAJobGivesItsChunksAndTheirList(t *testing.T) {
	t.Parallel()
	from := &gatheringCaller{}
	c := &Call{from: from}
	for n := range 3 {
		if err := c.Send(t.Context(), n); err != nil {
			t.Fatal(err)
		}
	}
	var list []int
	payload, err := c.result(nil, true)
	if err != nil || values.Decode(payload, &list) != nil || !slices.Equal(list, []int{0, 1, 2}) || from.chunks != 3 {
		t.Errorf("%d chunks were sent, and the result is %v, %v", from.chunks, list, err)
	}
}
