package httpapi_test

import (
	"context"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/values"
)

// writeJSON answers its argument text as JSON text where it may, and otherwise says that it may not.
func writeJSON(_ context.Context, c *drivertest.Call) ([]byte, error) {
	var args struct {
		Text string `json:"text"`
	}
	if err := values.Decode(c.Payload, &args); err != nil || c.Form != driver.FormJSON {
		return values.Encode("plain")
	}
	return values.Encode(values.Ext{Code: 23, Data: []byte(args.Text)})
}

func TestJSONOfAWorkerIsTheAnswerAsItIs(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	d.call("write", `{"text": "[1.50, 2]"}`).want(t, "[1.50, 2]\n")
	d.call("write", `{"text": "[1.50, 2]"}`, "Accept", "application/x-ndjson").want(t, `{"chunk":[1.50, 2]}`+"\n"+`{"done":{}}`+"\n")
	d.call("write", `{"text": "[1,\n\n2]"}`, "Accept", "text/event-stream").want(t, "data: [1,2]\n\nevent: done\ndata: {}\n\n")
}

func TestWorkerMayNotWriteJSONForAKeyOrForPictures(t *testing.T) {
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), shop())
	for header, value := range map[string]string{"Idempotency-Key": "k", "Snakepit-Pictures": "true", "Accept": "image/png"} {
		d.call("write", `{"text": "1"}`, header, value).want(t, `"plain"`+"\n")
	}
}
