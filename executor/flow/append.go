package flow

import (
	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types/vector"
)

var _, _ op.Divisible = (*Append)(nil), (*Chosen)(nil)

// Append gives its inputs' rows one input after another.
type Append struct {
	division
	ins []op.Operator
	at  int
}

// NewAppend opens an append.
func NewAppend(env *op.Env, node *plan.Append, ins []op.Operator) *Append {
	return &Append{division: division{env: env, node: node}, ins: ins}
}

// Open opens the first input.
func (a *Append) Open() error {
	a.undivide()
	a.at = 0
	return a.ins[0].Open()
}

// Next passes rows on.
func (a *Append) Next(budget int) (*vector.Batch, error) {
	for a.at < len(a.ins) {
		b, err := a.ins[a.at].Next(budget)
		if b != nil || err != nil {
			return b, err
		}
		a.ins[a.at].Close()
		if a.at++; a.at < len(a.ins) {
			if err := a.ins[a.at].Open(); err != nil {
				return nil, err
			}
		}
	}
	return nil, nil
}

// Close closes the inputs.
func (a *Append) Close() {
	a.undivide()
	for _, in := range a.ins[a.at:] {
		in.Close()
	}
}

// Divide is op.Divisible's.
func (a *Append) Divide(ask op.Ask) (*op.Parts, error) {
	left := make([]int, len(a.ins)-a.at)
	for i := range left {
		left[i] = a.at + i
	}
	parts, err := a.divide(ask, left, func(at int) (op.Operator, error) { return a.ins[at], nil })
	if parts != nil {
		a.at = len(a.ins)
	}
	return parts, err
}

// division is how an append is divided: its parts are those of one input after another. One set of goroutines reads them all,
// so that a table in many small partitions is read as one large table is.
type division struct {
	env     *op.Env
	node    *plan.Append
	divided []op.Divisible // these stay open for their twins
	pieces  []piece
	refused bool
}

// piece is a part of an input.
type piece struct {
	input int // in divided
	span  kv.Span
}

// divide divides the inputs at some places of the node. The first of them is open, and the others are not.
func (d *division) divide(ask op.Ask, places []int, input func(at int) (op.Operator, error)) (*op.Parts, error) {
	if d.refused || ask.Together > 0 || len(places) == 0 {
		return nil, nil
	}
	cost := 0.0
	for _, at := range places {
		cost += d.node.List[at].Estimate().Total
	}
	n, parts := ask.Parts, &op.Parts{}
	if n == 0 { // partitions that are left out when it runs take their part of the cost with them
		n, parts.Workers, parts.Release = d.env.Session.Spread(kv.Span{}, ask.Cost*min(1, cost/d.node.Est.Total))
		if parts.Workers == 0 {
			return nil, nil
		}
	}
	// The open input comes last. It may have given rows, so it cannot begin again if another one refuses.
	spans := make([][]kv.Span, len(places))
	d.divided = make([]op.Divisible, len(places))
	for i := len(places) - 1; i >= 0; i-- {
		wanted := max(1, int(float64(n)*d.node.List[places[i]].Estimate().Total/cost))
		in, err := input(places[i])
		var own *op.Parts
		if err == nil {
			own, err = d.one(i, in, op.Ask{Cost: ask.Cost, Parts: wanted})
		}
		if own == nil {
			d.divided[0] = nil
			d.undivide()
			if d.refused = true; parts.Release != nil {
				parts.Release()
			}
			return nil, err
		}
		spans[i] = own.Spans
	}
	for i, list := range spans {
		for _, span := range list {
			parts.Spans = append(parts.Spans, op.Stretch(len(d.pieces), len(d.pieces)+1))
			d.pieces = append(d.pieces, piece{i, span})
		}
	}
	return parts, nil
}

// one opens and divides an input.
func (d *division) one(i int, input op.Operator, ask op.Ask) (*op.Parts, error) {
	in, ok := input.(op.Divisible)
	if !ok {
		return nil, nil
	}
	if d.divided[i] = in; i > 0 {
		if err := in.Open(); err != nil {
			return nil, err
		}
	}
	if err := d.env.Interrupt(); err != nil {
		return nil, err
	}
	return in.Divide(ask)
}

// undivide closes the inputs that were divided.
func (d *division) undivide() {
	for _, in := range d.divided {
		if in != nil {
			in.Close()
		}
	}
	d.divided, d.pieces, d.refused = nil, nil, false
}

// Twin is op.Divisible's.
func (d *division) Twin(env *op.Env) (op.Twin, error) {
	t := &appendTwin{Handing: op.NewHanding(d.node.Out), pieces: d.pieces, twins: make([]op.Twin, len(d.divided))}
	for _, p := range d.pieces {
		if t.twins[p.input] != nil {
			continue
		}
		twin, err := d.divided[p.input].Twin(env)
		if twin == nil || err != nil {
			t.Close()
			return nil, err
		}
		t.twins[p.input] = twin
	}
	return t, nil
}

// appendTwin has a twin of each input. It takes its parts in their order, and lets go of the twins that it has passed.
type appendTwin struct {
	op.Handing
	pieces []piece
	twins  []op.Twin
	at     int
}

func (t *appendTwin) Open() error { return nil }

func (t *appendTwin) Take(part kv.Span) {
	number, _ := op.Ends(part)
	p := t.pieces[number]
	t.pass(p.input)
	t.twins[t.at].Take(p.span)
}

func (t *appendTwin) Next(budget int) (*vector.Batch, error) {
	b, err := t.twins[t.at].Next(budget)
	return t.Hand(b), err
}

func (t *appendTwin) Close() { t.pass(len(t.twins)) }

// pass closes the twins before one.
func (t *appendTwin) pass(input int) {
	for ; t.at < input; t.at++ {
		if twin := t.twins[t.at]; twin != nil {
			twin.Close()
			t.twins[t.at] = nil
		}
	}
}
