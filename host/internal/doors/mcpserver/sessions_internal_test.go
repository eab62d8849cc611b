package mcpserver

import (
	"strconv"
	"testing"

	"github.com/snakepit-go/snakepit/internal/access"
)

func TestFullTableEndsASessionOfTheOwnerWithTheMost(t *testing.T) {
	t.Parallel()
	var table sessionTable
	for n := range maxAllSessions + 3 {
		owner := &access.Principal{Token: access.Token{Name: strconv.Itoa(min(n, maxAllSessions-10))}}
		if _, err := table.add(newSession(strconv.Itoa(n), owner)); err != nil {
			t.Fatal(err)
		}
	}
	if oldest, _ := table.find("0"); oldest == nil || len(table.all()) != maxAllSessions {
		t.Errorf("%d sessions are left; the oldest is %v", len(table.all()), oldest)
	}
}
