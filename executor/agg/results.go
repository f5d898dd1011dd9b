package agg

import (
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types/vector"
)

// Groups that stay with their workers are a source of morsels themselves. Workers compute their results and run the operators above.

const (
	groupsPerMorsel = 8 * vector.Size
	// resultCost is about what the keys of a group, or one of its results, cost from here on, as the planner counts.
	resultCost = 0.25
)

// divideResults makes morsels of the groups that are still to be given, or returns nil.
func (a *Aggregate) divideResults(ask op.Ask) *op.Parts {
	if ask.Together > 0 || ask.Parts > 0 || !a.sets[0].concurrent() {
		return nil
	}
	var morsels []turn
	groups := 0
	for _, t := range a.apart.turns {
		for groups += int(t.to - t.from); t.from < t.to; t.from += groupsPerMorsel {
			morsels = append(morsels, turn{t.share, t.from, min(t.from+groupsPerMorsel, t.to)})
		}
	}
	if len(morsels) < 2 {
		return nil
	}
	_, workers, release := a.env.Session.Spread(kv.Span{}, resultCost*float64(groups*(1+len(a.calls))))
	if workers == 0 {
		return nil
	}
	parts := &op.Parts{Workers: workers, Release: release}
	for i := range morsels {
		parts.Spans = append(parts.Spans, op.Stretch(i, i+1))
	}
	a.apart.divided, a.apart.turns = morsels, nil
	return parts
}

// resultTwin gives the groups of one morsel after another.
type resultTwin struct {
	apart
	output Aggregate // has only what give needs
}

func (a *Aggregate) newResultTwin() *resultTwin {
	t := &resultTwin{apart: apart{divided: a.apart.divided}, output: Aggregate{node: a.node, keys: a.keys, extra: a.extra}}
	t.Into(nil)
	return t
}

func (t *resultTwin) Take(part kv.Span) {
	from, to := op.Ends(part)
	t.turns = append(t.turns[:0], t.divided[from:to]...)
}

func (t *resultTwin) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = op.NewBatch(t.output.node.Out, 1)
	}
	t.output.out, t.sel = b, nil
	return b
}

func (t *resultTwin) Next(budget int) (*vector.Batch, error) {
	return t.next(&t.output, min(budget, vector.Size))
}

func (*resultTwin) Open() error { return nil }
func (*resultTwin) Close()      {}
