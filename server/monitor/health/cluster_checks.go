package health

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/cluster/standby"
	"datapunk/server/settings/clusterconf"
)

// addRegions warns if the loss of one region would stop writes. A cluster without regions gets no row.
func (h *checks) addRegions(r member.Report) {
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

func (h *checks) addLeaderRegion(r member.Report, preferred string) {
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

// addGroups adds rows about the data groups, if there are any.
func (h *checks) addGroups(ctx context.Context, g *raftgroup.Manager, voters int, cluster member.Report) {
	const name = "raft groups"
	if used, err := g.InUse(ctx); err == nil && !used {
		return
	}
	groups, err := g.Status(ctx)
	if err != nil {
		h.add(name, "failing", "%v", err).Remedy = "Run datapunk check."
		return
	}
	groups = groups[1:]
	voters = min(voters, len(slices.DeleteFunc(slices.Clone(cluster.Nodes), func(n member.Node) bool { return n.State == "drained" })))
	if i := slices.IndexFunc(groups, func(s raftgroup.Status) bool { return s.Leader == 0 }); i >= 0 && cluster.State == "no leader" {
		h.add(name, "failing", "group %d has no leader that this node reaches", groups[i].ID).Remedy = "Restore the quorum first."
	} else if i >= 0 {
		h.add(name, "failing", "group %d has no leader", groups[i].ID).
			Remedy = "Start the nodes that datapunk.raft_groups shows as down. If they are gone for good, CALL datapunk.recover_groups()."
	} else if i := slices.IndexFunc(groups, func(s raftgroup.Status) bool { return s.Weakness(voters) != "" }); i >= 0 {
		h.add(name, "warning", "%s", groups[i].Weakness(voters)).
			Remedy = "Start or replace nodes that are down. Replicas are rebuilt automatically if a node has room."
	} else {
		h.add(name, "ok", "each of %d has a leader and all its replicas", len(groups))
	}
	if i := slices.IndexFunc(groups, func(s raftgroup.Status) bool { return s.CriticalRegion() != "" }); i >= 0 {
		h.add("group regions", "warning", "the loss of region %s would stop group %d", groups[i].CriticalRegion(), groups[i].ID).
			Remedy = "Run nodes in three regions, and rebalance."
	}
}

// maxStandbyLag is the lag beyond its delay at which a standby warns.
const maxStandbyLag = 2 * time.Minute

func (h *checks) addStandby(r *standby.Replay, now time.Time) {
	x := r.Status()
	row := h.add("standby", "ok", "%s, with the commits of %s up to %v ago", x.State(), x.Source, ageOf(x.ReplayedThrough, now))
	switch {
	case x.Failure != "":
		row.State, row.Detail = "failing", "replay has stopped: "+x.Failure
		row.Remedy = "Make the archive readable and complete, or create the standby again."
	case x.Paused:
		row.State, row.Remedy = "warning", "SELECT pg_wal_replay_resume()."
	case ageOf(x.ReplayedThrough, now) > r.Delay(x.File)+maxStandbyLag:
		row.State, row.Remedy = "warning", "Check that the primary is archiving, and that pending_bytes of datapunk.standby_status falls."
	}
}

func (h *checks) addQuorum(r member.Report) {
	row := h.add("quorum", "ok", "%s: %d of %d voters are alive, and %d more may fail", r.State, r.Alive, r.Voters, r.MayFail)
	if row.Remedy = r.Advice; r.State == "no leader" {
		row.State = "failing"
	} else if r.State != "healthy" {
		row.State = "warning"
	}
}

// addSettings warns of members that would behave differently as the leader. That is normal during a rolling restart.
func (h *checks) addSettings(r member.Report, compared string) {
	own := strings.Fields(compared)
	for _, n := range r.Nodes {
		for i, value := range strings.Fields(n.Settings) {
			if i < len(own) && value != own[i] {
				h.add("settings", "warning", "%s is %s on node %d, and %s on this node", clusterconf.Compared[i], value, n.ID, own[i]).
					Remedy = "Give it the same value on all nodes."
			}
		}
	}
}

// clockSkew returns a lower bound of the difference between a follower's clock and the leader's.
func (s *Store) clockSkew(ctx context.Context, m *member.Member) (skew time.Duration, known bool) {
	ctx, cancel := context.WithTimeout(ctx, m.Election)
	defer cancel()
	var leader time.Time
	asked := s.Clock.Now()
	if !s.Engine.Follows() || !m.HasLeader() || m.AskLeader(ctx, AskTime, nil, &leader) != nil {
		return 0, false
	}
	return max(asked.Sub(leader), leader.Sub(s.Clock.Now()), 0), true
}

func (h *checks) addClock(skew time.Duration) {
	if skew <= maxClockSkew {
		h.add("clock", "ok", "within %v of the leader's", maxClockSkew)
		return
	}
	h.add("clock", "warning", "differs from the leader's by %v", skew.Round(time.Millisecond)).Remedy = "Synchronize all nodes with NTP."
}

func (h *checks) addAccessRules(ctx context.Context, s clusterconf.Store) {
	if s.EditRefused() {
		h.add("access rules", "failing", clusterconf.RefusedEdit).Remedy = "Start from the files in " + clusterconf.RulesDirectory + " of the data directory, and reload."
	} else if distinct, _ := s.UnsharedRules(ctx); len(distinct) > 1 { // quorum reports a member that does not answer
		h.add("access rules", "failing", "the nodes have different rules, and each follows its own").Remedy =
			"Change the rules of one node to those that all should follow, and reload it."
	}
}
