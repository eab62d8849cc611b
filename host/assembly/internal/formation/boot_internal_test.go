package formation

import (
	"net/netip"
	"testing"
)

func TestNodeWaitsOnlyForAnAddressThatJoinHasByItsNumber(t *testing.T) {
	t.Parallel()
	join := []string{"10.0.0.1:7070", "10.0.0.2:7070", "127.0.0.1:7070", "nodes:7070"}
	for _, c := range []struct {
		former, own string
		waits       bool
	}{{"10.0.0.1", "192.0.2.1", true}, {"10.0.0.1", "10.0.0.1", false}, {"10.0.0.1", "10.0.0.2", false}, {"10.0.0.9", "10.0.0.8", false}, {"127.0.0.1", "10.0.0.8", false}} {
		if lacksListedAddress(join, []netip.Addr{netip.MustParseAddr(c.former)}, []netip.Addr{netip.MustParseAddr(c.own)}) != c.waits {
			t.Errorf("%+v", c)
		}
	}
}
