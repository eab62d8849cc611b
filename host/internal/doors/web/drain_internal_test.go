package web

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestFragileConnectionsEndWhenTheyAreAloneAndCalm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fragileConnections
		httpx, other := net.Pipe()
		began := time.Now()
		want := func(when string, mayEnd bool, open ...net.Conn) {
			if f.mayAllEnd(open, began) != mayEnd {
				t.Errorf("%s: want %t", when, mayEnd)
			}
		}
		overlap := func() {
			f.enter(httpx)
			f.leave(httpx)
		}
		f.enter(httpx)
		want("at first", false, httpx)
		time.Sleep(calmTime + time.Second)
		want("beside another connection", false, httpx, other)
		want("with one request at a time", true, httpx)
		overlap()
		want("with two requests at once", false, httpx)
		time.Sleep(maxCalmWait)
		overlap()
		want("after the longest wait", true, httpx)
	})
}
