package driver_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func TestExpiredSessionsAreForgottenOldestFirst(t *testing.T) {
	t.Parallel()
	e := driver.NewExpiredSessions(3)
	for i := range 5 {
		e.Add(driver.SessionID(fmt.Sprint(i)))
	}
	e.Add("2") // keeps its place
	if got := e.OldestFirst(); !slices.Equal(got, []driver.SessionID{"2", "3", "4"}) || e.Has("1") || !e.Has("2") {
		t.Errorf("remembered %v", got)
	}
	before := e.Clone()
	e.Remove("3")
	e.Remove("never")
	e.Add("5")
	e.Add("6")
	if got := e.OldestFirst(); !slices.Equal(got, []driver.SessionID{"4", "5", "6"}) || e.Len() != 3 {
		t.Errorf("remembered %v", got)
	}
	if got := before.OldestFirst(); !slices.Equal(got, []driver.SessionID{"2", "3", "4"}) {
		t.Errorf("the copy has %v", got)
	}
}
