package edge_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/edge"
)

func TestATicketIsForOneHostAndOneMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := edge.TicketSealer{Own: "key"}
		sealed, _ := s.Seal(t.Context(), "shop", "/a")
		if got, err := s.Open(t.Context(), sealed, "/a"); got != "shop" {
			t.Errorf("%q, %v", got, err)
		}
		if _, err := (edge.TicketSealer{Own: "other"}).Open(t.Context(), sealed, "/a"); err == nil {
			t.Error("another host opens it")
		}
		<-time.After(edge.TicketLife + time.Second)
		if _, err := s.Open(t.Context(), sealed, "/a"); !strings.Contains(fmt.Sprint(err), "expired") {
			t.Errorf("after its time: %v", err)
		}
	})
}
