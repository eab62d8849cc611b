package members

import "slices"

// zoneLoss is the kind of the warning that a cluster with zones doesn't survive the loss of one.
const zoneLoss = "zone_loss"

// minZones is the least number of zones with which a majority can survive the loss of any of them.
const minZones = 3

// zones lists the members' zones, sorted.
func (c *Cluster) zones() (all []string) {
	for _, n := range c.members() {
		if n.Zone != "" {
			all = append(all, n.Zone)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// zoneRisk says why the cluster may not survive the loss of a zone; empty: it does.
func (c *Cluster) zoneRisk(v voting) string {
	for _, n := range c.members() {
		if n.Zone == "" {
			return n.Label() + " has no zone"
		}
	}
	for _, zone := range c.zones() {
		if !c.worksWithout(v, func(n Node) bool { return n.Zone == zone }) {
			return "too few voters or working nodes are outside zone " + zone
		}
	}
	switch {
	case c.Memory.InOneZone > 0:
		return "the memory of " + plural(c.Memory.InOneZone, "session") + " isn't in two zones"
	case c.silentHolders() > 0:
		return "a node with copies of sessions' memory doesn't answer"
	}
	return ""
}

// zoneSummary continues the sentence that says how many nodes may be lost.
func (c *Cluster) zoneSummary() string {
	switch {
	case len(c.zones()) == 0:
		return ""
	case c.SurvivesZone:
		return ", or of a whole zone"
	}
	return ", not that of a whole zone"
}

// aboutZones warns if the cluster has enough zones to survive the loss of one, and wouldn't.
func (c *Cluster) aboutZones(v voting) []Warning {
	risk := c.zoneRisk(v)
	if len(c.zones()) < minZones || risk == "" {
		return nil
	}
	return []Warning{{
		zoneLoss, "", "the cluster wouldn't survive the loss of each zone: " + risk,
		"votes and copies spread by themselves; if it stays so, set `zone` on each node, and run about as many nodes in each zone",
	}}
}
