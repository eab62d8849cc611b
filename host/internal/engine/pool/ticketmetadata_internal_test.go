package pool

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestACallerMayChangeItsMetadataWhileItsRunGoesOn(t *testing.T) {
	t.Parallel()
	given := map[string]string{"traceparent": "first"}
	line := &Lineage{grant: &Grant{ticket: NewTicket(nil, "call", driver.Request{Metadata: given}, nil)}}
	given["traceparent"] = "next"
	if got := line.Metadata()["traceparent"]; got != "first" {
		t.Error(got)
	}
}
