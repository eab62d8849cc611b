package fsm

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// What was stored and never offered is given up with the next offer, so that nothing grows.
func TestOfferThatCameToNothingLeavesNothing(t *testing.T) {
	t.Parallel()
	b := newBench()
	n1 := Owner{Node: "n1", Incarnation: b.apply(t, RegisterNode(Member{ID: "n1", MaxVersion: replicated.LatestRules}, 0))[0].Node.Incarnation}
	for i := range 2 * maxToolSets {
		if o := b.apply(t, StoreTools(n1, toolsOf(t, "ml", fmt.Sprint("t", i))))[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
	}
	if n := len(b.state.toolSets); n != maxOffered {
		t.Errorf("%d sets are kept", n)
	}
	b.apply(t, OfferTools(n1, nil))
	if n := len(b.state.toolSets); n != 0 {
		t.Errorf("%d sets are kept", n)
	}
	if o := b.apply(t, StoreTools(n1, make([]byte, maxToolSet+1)))[0]; o.Err == nil || o.Err.Reason != errdefs.PayloadTooLarge {
		t.Errorf("a set that is too large: %v", o.Err)
	}
	if o := b.apply(t, StoreTools(n1, []byte("nonsense")))[0]; o.Err == nil || o.Err.Reason != errdefs.InvalidArguments {
		t.Errorf("a set that is none: %v", o.Err)
	}
}

func TestSetsOfAllNodesAreBounded(t *testing.T) {
	t.Parallel()
	b := newBench()
	refused := 0
	for i := range 6 {
		id := fmt.Sprint("n", i)
		by := Owner{Node: id, Incarnation: b.apply(t, RegisterNode(Member{ID: id, MaxVersion: replicated.LatestRules}, 0))[0].Node.Incarnation}
		for j := range maxOffered {
			if o := b.apply(t, StoreTools(by, toolsOf(t, "ml", fmt.Sprint(i, "-", j))))[0]; o.Err != nil {
				refused++
				wantReason(t, o.Err, errdefs.QueueFull)
			}
		}
	}
	if refused != 2*maxOffered || len(b.state.toolSets) != maxToolSets {
		t.Errorf("%d refused, %d kept", refused, len(b.state.toolSets))
	}
}

func TestTokensAreBoundedAndThoseUsedUpMakeRoom(t *testing.T) {
	t.Parallel()
	b := newBench()
	for i := range maxTokens {
		b.apply(t, AddToken(Sum{byte(i), 1}, 1, ""))
	}
	wantReason(t, b.apply(t, AddToken(Sum{0, 2}, 1, ""))[0].Err, errdefs.QueueFull)
	b.apply(t, SpendToken(Sum{7, 1}, "n"))
	if o := b.apply(t, AddToken(Sum{0, 2}, 1, ""))[0]; o.Err != nil || len(b.state.tokens) != maxTokens || b.state.tokens[Sum{7, 1}] != nil {
		t.Errorf("%d tokens (%v)", len(b.state.tokens), o.Err)
	}
}

// A registry that is restored or recovered again and again mustn't keep the offers of nodes
// that are gone: a snapshot with too many of them can't be read.
func TestNewClusterHasNoOffersOfGoneNodes(t *testing.T) {
	t.Parallel()
	b := newBench()
	for _, id := range []string{"n1", "n2"} {
		by := Owner{Node: id, Incarnation: b.apply(t, RegisterNode(Member{ID: id, MaxVersion: replicated.LatestRules}, 0))[0].Node.Incarnation}
		set := toolsOf(t, "ml", "of-"+id)
		b.apply(t, StoreTools(by, set))
		if o := b.apply(t, OfferTools(by, []Sum{sha256.Sum256(set)}))[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
	}
	recovered, err := b.Copy()
	if err != nil {
		t.Fatal(err)
	}
	recovered.KeepOnly("n1", "c", 1)
	if s := recovered.state; len(s.offers) != 1 || s.offers["n1"] == nil || len(s.toolSets) != 1 {
		t.Errorf("recovered with %d offers of %d sets", len(s.offers), len(s.toolSets))
	}
	restored, err := b.Copy()
	if err != nil {
		t.Fatal(err)
	}
	restored.BeginAnew("c", 1)
	if s := restored.state; len(s.offers) != 0 || len(s.toolSets) != 0 {
		t.Errorf("restored with %d offers of %d sets", len(s.offers), len(s.toolSets))
	}
}

// A host takes 1,000 pools.
func TestToolsOfAThousandPoolsAreOffered(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	var tools []driver.OfferedTool
	for pool := range 1000 {
		for tool := range 10 {
			tools = append(tools, driver.OfferedTool{Pool: fmt.Sprint("pool-", pool), Tool: driver.Tool{Name: fmt.Sprint("tool-", tool), Description: "what the tool is for, in a sentence or two"}})
		}
	}
	sets, err := ToolSets(tools)
	if err != nil {
		t.Fatal(err)
	}
	b := newBench()
	by := Owner{Node: "n1", Incarnation: b.apply(t, RegisterNode(Member{ID: "n1", MaxVersion: replicated.LatestRules}, 0))[0].Node.Incarnation}
	var sums []Sum
	for _, content := range sets {
		if o := b.apply(t, StoreTools(by, content))[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
		sums = append(sums, sha256.Sum256(content))
	}
	wantReason(t, b.apply(t, OfferTools(by, sums))[0].Err, errdefs.PayloadTooLarge) // not all nodes know the higher limit
	b.apply(t, SetFeatureLevel(replicated.LatestRules, "c", 0))
	if o := b.apply(t, OfferTools(by, sums))[0]; o.Err != nil {
		t.Fatal(o.Err)
	}
	if n := len(b.NodeTools("")); n != len(tools) {
		t.Errorf("%d of %d tools are offered", n, len(tools))
	}
	again := newBench()
	again.restored(t, b.written(t))
	if n := len(again.NodeTools("")); n != len(tools) {
		t.Errorf("%d of %d tools are offered after a snapshot", n, len(tools))
	}
	if few, err := ToolSets(tools[:20]); err != nil || len(few) != 2 {
		t.Errorf("two pools are in %d sets (%v)", len(few), err)
	}
}
