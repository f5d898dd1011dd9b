package search

import (
	"math"

	"datapunk/planner/plan"
	"datapunk/sql/logical"
)

// turn makes the hash join that holds the other side in memory; there are so many pairs. The keys there keep most rows that meet
// none from being read.
func (s *Search) turn(j *plan.Join, kind logical.JoinKind, pairs float64) *plan.Join {
	t := &plan.Join{Method: plan.HashJoin, Kind: kind, Left: j.Right, Right: j.Left, LeftKeys: j.RightKeys, RightKeys: j.LeftKeys, Equals: j.Equals, On: j.On}
	probe, build := t.Left.Estimate(), t.Right.Estimate()
	t.Est.Startup = build.Total + build.Rows*s.cost.HashBuild
	t.Est.Total = probe.Total + build.Total + s.cost.HashJoin(build.Rows, probe.Rows, pairs, math.Max(0, probe.Rows-pairs))
	if kind != logical.Right {
		t.Est.Startup = t.Est.Total
	}
	return t
}
