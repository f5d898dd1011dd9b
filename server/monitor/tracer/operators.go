package tracer

import (
	"datapunk/planner/explain"
	"datapunk/server/command/explaincmd"
	"datapunk/types/datetime"
)

// AddOperators adds a span for each node of a plan that has run. Conditions are left out, since they contain literals.
func (s *Span) AddOperators(n *explain.Node, periods map[*explain.Actual]explaincmd.Period) {
	parent := s
	if period, ran := periods[n.Actual]; ran {
		if !s.trace.admit(maxSpans) {
			return
		}
		period.Start = max(period.Start, datetime.TimestampOf(s.trace.root.data.Start)) // a cursor may be older
		parent = s.trace.startAt(n.Type, period.Start)
		parent.data.Parent = s.data.ID
		parent.describeOperator(n)
		parent.endAt(max(period.Start, period.End))
	}
	for _, child := range n.Children {
		parent.AddOperators(child, periods)
	}
}

func (s *Span) describeOperator(n *explain.Node) {
	a := n.Actual
	s.Set("datapunk.rows", a.Rows).Set("datapunk.loops", a.Loops).Set("datapunk.estimated_rows", n.Est.Rows)
	s.Set("datapunk.active_ms", float64(a.Total.Microseconds())/1000)
	if a.Workers > 0 {
		s.Set("datapunk.workers", int64(a.Workers))
	}
	if a.Usage.Disk > 0 {
		s.Set("datapunk.temp_bytes", a.Usage.Disk)
	}
	for _, f := range n.Fields {
		if f.Name == "Relation Name" {
			s.Set("db.collection.name", f.Value)
		}
	}
}
