package toolcatalog_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/host/internal/hosttest"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestOffersAreThoseOfOnePoolOrOfAHostTool(t *testing.T) {
	t.Parallel()
	cluster := hosttest.NewCluster()
	catalog := toolcatalog.Catalog{Registry: cluster.Add("here")}
	offered := func(tool, pool string) driver.OfferedTool {
		return driver.OfferedTool{Tool: driver.Tool{Name: tool}, Pool: pool}
	}
	overriding := offered("overridden", "")
	overriding.Override = true
	for node, tools := range map[string][]driver.OfferedTool{
		"n1": {offered("ambiguous", "a"), offered("both", "a"), overriding, offered("yielding", "")},
		"n2": {offered("ambiguous", "b"), offered("both", "a"), offered("overridden", "a"), offered("yielding", "a")},
	} {
		if err := cluster.Add(node).PublishTools(t.Context(), tools); err != nil {
			t.Fatal(err)
		}
	}
	for asked, want := range map[[2]string]string{
		{"both"}: "n1 n2", {"both", "b"}: "", {"unknown"}: "", {"ambiguous", "b"}: "n2", {"overridden"}: "n1", {"yielding"}: "n2",
	} {
		offers, err := catalog.Offers(driver.Request{Tool: asked[0], Pool: asked[1]})
		var nodes []string
		for _, offer := range offers {
			nodes = append(nodes, offer.Node)
		}
		if got := strings.Join(nodes, " "); got != want || err != nil {
			t.Errorf("%v: got %q, %v; want %q", asked, got, err, want)
		}
	}
	if _, err := catalog.Offers(driver.Request{Tool: "ambiguous"}); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Errorf("a name that two pools have: %v", err)
	}
}
