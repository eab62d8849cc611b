package members_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/replicated"
)

// withMemory is a healthy cluster whose ten sessions have so many copies. Each letter of zones is a node, and its zone unless it's "-".
func withMemory(zones string, copies int) members.Cluster {
	c := healthy(len(zones))
	c.Memory = checkpoint.Census{Wanted: copies, Sessions: 10, Fewest: copies}
	for i := range c.Nodes {
		c.Nodes[i].Zone, c.Nodes[i].Copies = strings.Trim(zones[i:i+1], "-"), 5
	}
	return c
}

func reports(node, kind string) func(*members.Cluster) {
	return func(c *members.Cluster) { c.Reports = map[string][]members.Warning{node: {{Kind: kind, Text: "why"}}} }
}

func TestPromiseHoldsForTheMemory(t *testing.T) {
	t.Parallel()
	asItIs := func(*members.Cluster) {}
	for i, tc := range []struct {
		zones             string
		copies            int
		change            func(*members.Cluster)
		promise, warnings string
	}{
		{"---", 2, asItIs, "loss of one", ""},
		{"-----", 2, asItIs, "loss of one", ""},
		{"-----", 3, asItIs, "loss of two", ""},
		{"---", 2, func(c *members.Cluster) { c.Memory.Fewest, c.Memory.Short = 1, 3 }, "no further loss", "memory_short"},
		{"---", 2, func(c *members.Cluster) { c.Memory.Fewest, c.Memory.Missing = 0, 3 }, "no further loss", "memory_missing"},
		{"-----", 2, func(c *members.Cluster) { c.Nodes[4].Answers = false }, "no further loss", "unreachable"},
		{"---", 2, reports("id-2", "store_full"), "no further loss", "store_full"},
		{"aabbc", 2, asItIs, "loss of one, or of a whole zone", ""},
		{"---", 2, func(c *members.Cluster) { c.Memory.Unsaved = 2 }, "but no checkpoint has the last calls of 2 sessions", ""},
		{"---", 2, reports("id-2", "repair_fails"), "no further loss", "repair_fails"},
		{"aab", 2, asItIs, "not that of a whole zone", ""},
		{"aaabc", 2, asItIs, "not that of a whole zone", "zone_loss"},
		{"abc-", 2, asItIs, "not that of a whole zone", "zone_loss"},
		{"aabbc", 2, func(c *members.Cluster) { c.Memory.InOneZone = 1 }, "not that of a whole zone", "zone_loss"},
	} {
		c := withMemory(tc.zones, tc.copies)
		tc.change(&c)
		c.Judge()
		c = members.FromWire(members.ToWire(c))
		var kinds []string
		for _, w := range c.Warnings {
			kinds = append(kinds, w.Kind)
		}
		if !strings.HasSuffix(c.Summary, tc.promise) || strings.Join(kinds, " ") != tc.warnings || c.SurvivesZone != strings.Contains(tc.promise, "or of") {
			t.Errorf("%d: %s, %v", i, c.Summary, c.Warnings)
		}
	}
}

func TestDamageThatOnlyAnotherNodeKnowsBoundsThePromise(t *testing.T) {
	t.Parallel()
	c, damaged := withMemory("---", 2), withMemory("---", 2)
	damaged.Memory.Fewest, damaged.Memory.Short = 1, 1
	c.Hear(map[string]*members.Cluster{"id-2": &damaged, "id-3": new(healthy(3))})
	c.Judge()
	if c.Survives != 0 || c.Memory != damaged.Memory || len(c.Warnings) != 1 {
		t.Errorf("%s: %+v, %v", c.Summary, c.Memory, c.Warnings)
	}
}

func TestDrainIsDoneOnlyWhenNothingNeedsTheNode(t *testing.T) {
	t.Parallel()
	for i, tc := range []struct {
		change func(*members.Cluster)
		want   replicated.Drain
	}{
		{func(*members.Cluster) {}, replicated.DrainDone},
		{func(c *members.Cluster) { c.Nodes[2].Sessions = 1 }, replicated.DrainMoving},
		{func(c *members.Cluster) { c.Nodes[2].Copies = 1 }, replicated.DrainMoving},
		{func(c *members.Cluster) { c.Nodes[2].Status = "up" }, replicated.DrainMoving},
		{func(c *members.Cluster) { c.Nodes[2].Answers = false }, replicated.DrainMoving},
		{reports("id-3", "drain_waits"), replicated.DrainMoving},
		{func(c *members.Cluster) { c.Nodes[1].Answers = false }, replicated.DrainBlocked},
		{func(c *members.Cluster) { c.Nodes[1].Drain = replicated.DrainMoving }, replicated.DrainBlocked},
		{func(c *members.Cluster) { c.Nodes[2].Status, c.Memory.Missing = "down", 1 }, replicated.DrainBlocked},
		{reports("id-3", "sole_pool"), replicated.DrainBlocked},
		{reports("id-2", "store_full"), replicated.DrainBlocked},
		{reports("id-2", "no_census"), replicated.DrainBlocked},
	} {
		c := withMemory("---", 2)
		n := &c.Nodes[2]
		n.Status, n.Drain, n.Sessions, n.Copies = "draining", replicated.DrainMoving, 0, 0
		tc.change(&c)
		c.Judge()
		if n.Drain != tc.want {
			t.Errorf("%d: the drain is %s: %v", i, n.Drain, c.Warnings)
		}
	}
}
