package callids

import (
	"bytes"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/values"
)

func TestOnlyTheOrderOfKeysLeavesADigestTheSame(t *testing.T) {
	t.Parallel()
	seen := map[uint64]int{}
	groups := [][]string{
		{`{"a":1,"b":2}`, `{"b":2,"a":1}`},
		{`{"a":2,"b":1}`},
		{`{"a":[{"x":1,"y":"2"}]}`, `{"a":[{"y":"2","x":1}]}`},
		{`{"a":[1,2]}`},
		{`{"a":[2,1]}`},
		{`{"a":[[1],2]}`},
		{`{"a":[[1,2]]}`},
		{`{"a":{}}`},
		{`{"a":[]}`},
		{`{"a":null}`},
		{`{}`},
		{`{"a":{"x":1,"x":2}}`},
		{`{"a":{"x":2,"x":1}}`},
	}
	for group, same := range groups {
		for _, text := range same {
			payload, err := values.FromJSON([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			sum := digest(driver.Request{Payload: payload})
			if other, isKnown := seen[sum]; isKnown && other != group {
				t.Errorf("%s has the digest of %s", text, groups[other])
			}
			seen[sum] = group
		}
	}
	if len(seen) != len(groups) {
		t.Errorf("%d digests for %d calls", len(seen), len(groups))
	}
}

func TestMalformedArgumentsDifferByTheirBytes(t *testing.T) {
	t.Parallel()
	for _, start := range [][]byte{bytes.Repeat([]byte{0x91}, 1<<20), {0xdf, 0x7f, 0xff, 0xff, 0xff}, {0xc6, 0x7f, 0xff, 0xff, 0xff}, {0x80}} {
		with := func(last byte) uint64 { return digest(driver.Request{Payload: start, MorePayload: [][]byte{{last}}}) }
		if with(1) == with(2) {
			t.Errorf("after %x the last byte doesn't count", start[0])
		}
	}
}

func TestStoredDigestNeverChanges(t *testing.T) {
	t.Parallel()
	if got := digest(driver.Request{CallID: "id", Tool: "t", Pool: "p", Session: "s", Payload: []byte("\x81\xa1a\x91\x01")}); got != 0xbf1d1bedb27719ca {
		t.Errorf("it is %#x", got)
	}
}
