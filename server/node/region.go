package node

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/server/cluster/member"
	"datapunk/server/pgwire"
)

// checkRegion makes sure that a name fits into a gossip message.
func checkRegion(name string) error {
	if !regexp.MustCompile(`^[\w.-]{0,63}$`).MatchString(name) {
		return pgerr.New(pgerr.InvalidParameterValue, "datapunk.region takes up to 63 ASCII letters, digits, dots, hyphens and underscores")
	}
	return nil
}

// freshLocally reports whether a read-only client may connect without a round trip to a leader in another region. Clients choose
// their staleness, so it is capped: a changed password must not go on working.
func (c *caller) freshLocally(who pgwire.Client) bool {
	m := c.Member()
	if m.Region == "" {
		return false
	}
	reads, staleness := c.service.engine.Forecast().OnlyReads(who.User, who.Database, who.Options)
	if staleness < 0 || staleness > m.Election {
		staleness = m.Election
	}
	return reads && staleness > 0 && m.FreshInRemoteRegion(staleness)
}

// addRegions warns if the loss of one region would stop writes. A cluster without regions gets no row.
func (h *healthChecks) addRegions(r member.Report) {
	if !slices.ContainsFunc(r.Nodes, func(n member.Node) bool { return n.Region != "" }) {
		return
	}
	working, total := map[string]int{}, 0 // voters that acknowledge commits
	for _, n := range r.Nodes {
		if n.Role == "spare" || !slices.Contains([]string{"ready", "behind", "drained"}, n.State) {
			continue
		}
		if n.Region == "" {
			h.add("regions", "warning", "node %d votes, and its region is unknown", n.ID).Remedy = "Restart it with datapunk.region."
			return
		}
		working[n.Region]++
		total++
	}
	critical := slices.DeleteFunc(slices.Sorted(maps.Keys(working)), func(region string) bool { return total-working[region] > r.Voters/2 })
	switch {
	case total <= r.Voters/2:
		h.add("regions", "warning", "the majority is lost already").Remedy = "Restore the quorum."
	case len(critical) > 0:
		h.add("regions", "warning", "the loss of region %s would lose the majority", strings.Join(critical, " or ")).
			Remedy = "Start or add nodes, so that most voters are working outside any one region. That takes three regions."
	default:
		h.add("regions", "ok", "writes survive the loss of any one of %d regions", len(working))
	}
}

func (h *healthChecks) addLeaderRegion(r member.Report, preferred string) {
	switch {
	case preferred == "":
	case slices.ContainsFunc(r.Nodes, func(n member.Node) bool { return n.Region == preferred && n.Role == "leader" }):
		h.add("leader region", "ok", "the leader is in %s", preferred)
	case slices.ContainsFunc(r.Nodes, func(n member.Node) bool { return n.Region == preferred }):
		h.add("leader region", "warning", "the leader is not in %s", preferred).
			Remedy = "Leadership returns by itself once a voter there stays ready. Start or undrain one."
	default:
		h.add("leader region", "warning", "no node is known to be in %s", preferred).Remedy = "Start one there, or correct datapunk.leader_region."
	}
}
