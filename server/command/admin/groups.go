package admin

import (
	"cmp"
	"fmt"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// RaftGroups implements datapunk.Admin.
func (a *Admin) RaftGroups() (rows []ext.Row, _ error) {
	if _, err := a.member(); err != nil {
		return nil, nil
	}
	groups, err := a.node.Cluster.Groups().Status(a.ctx)
	for _, g := range groups {
		for _, r := range g.Replicas {
			var bytes, rate any
			if r.State != "down" {
				bytes = r.Bytes
			}
			if r.Node == g.Leader && g.ID != kv.MetaGroup {
				rate = r.Rate
			}
			rows = append(rows, ext.Row{int(g.ID), r.Node, ext.NullIf(r.Address, ""), r.State, ext.NullIf(r.Behind, -1), bytes, rate,
				ext.NullIf(r.Region, ""), ext.NullIf(r.Zone, ""), ext.NullIf(r.Trouble, "")})
		}
	}
	return rows, err
}

// RecoverGroups implements datapunk.Admin.
func (a *Admin) RecoverGroups(acceptLoss bool) error {
	_, err := a.member()
	if err = cmp.Or(err, a.env.PreventInBlock("datapunk.recover_groups")); err != nil {
		return err
	}
	return a.node.Cluster.Groups().Recover(a.ctx, acceptLoss, func(format string, args ...any) {
		a.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning, Message: fmt.Sprintf(format, args...)})
	})
}

// GroupMetrics implements datapunk.Admin.
func (a *Admin) GroupMetrics() (rows []ext.Row, _ error) {
	if _, err := a.member(); err == nil {
		for _, r := range a.node.Cluster.Groups().Local(a.ctx) {
			s := r.Raft
			rows = append(rows, ext.Row{fmt.Sprint(r.Group), !r.Failed, r.Leads, s.Leader != 0, int64(s.Term), int64(s.Committed), int64(s.Applied), s.LogBytes, r.Bytes})
		}
	}
	return rows, nil
}

// ShardMetrics implements datapunk.Admin.
func (a *Admin) ShardMetrics() (rows []ext.Row, _ error) {
	if _, err := a.member(); err == nil {
		n := a.node.Cluster.Groups().Shards()
		c := &n.Counters
		rows = []ext.Row{{c.OnePhaseCommits.Load(), c.TwoPhaseCommits.Load(), c.Recovered.Load(), c.Snapshots.Load(), c.RemoteCalls.Load(),
			c.Deadlocks.Load(), c.MovedBytes.Load(), int64(n.InDoubt())}}
	}
	return rows, nil
}
