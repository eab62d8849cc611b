package members

import "slices"

// idKnobs is the kind of a node's report whose Text has its knobs for call ids, and of the warning that those differ.
const idKnobs = "id_knobs"

// aboutIDs warns if nodes keep ids in different ways. The node that runs a call decides, whichever was asked.
func (c *Cluster) aboutIDs() []Warning {
	text := c.differences("use", func(n Node) string {
		reports := c.Reports[n.ID]
		if i := slices.IndexFunc(reports, func(w Warning) bool { return w.Kind == idKnobs }); i >= 0 {
			return reports[i].Text
		}
		return ""
	})
	if text == "" {
		return nil
	}
	return []Warning{{idKnobs, "", "a repeated id may run again, since " + text, "give all nodes the same `call_ids` and `result_ttl`"}}
}
