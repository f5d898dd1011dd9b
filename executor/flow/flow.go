// Package flow implements the operators that route rows: filter, projection, limit, append, unique, memoize, sampling,
// recursion, nearest-neighbor search and row locking. Most are pipelined, and pass batches on under a new selection.
// They keep the invariants of package op.
//
// The package also has the consumer side of morsel-driven parallelism, Gather and SpillWorkers, which return their
// workers' rows in morsel order.
package flow

import (
	"cmp"
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Filter keeps the rows for which all conditions are true.
type Filter struct {
	env   *op.Env
	node  *plan.Filter
	in    op.Operator
	conds []*eval.Eval
	out   vector.Batch
	sel   []int32
	held  error
}

// NewFilter compiles the node's conditions and returns a Filter over in.
func NewFilter(env *op.Env, node *plan.Filter, in op.Operator) (*Filter, error) {
	conds, err := op.Compile(node.Conds, plan.Layout(node.Input.Output()), env)
	return &Filter{env: env, node: node, in: in, conds: conds}, err
}

// Open opens the input.
func (f *Filter) Open() error {
	f.held = nil
	return f.in.Open()
}

// Next reads input batches until one has rows that satisfy the conditions, and returns those rows.
func (f *Filter) Next(budget int) (*vector.Batch, error) {
	if f.held != nil {
		return nil, f.held
	}
	for {
		b, err := f.in.Next(budget)
		if b == nil || err != nil {
			return nil, err
		}
		sel, err := eval.Filter(f.conds, b, b.Selection(nil), f.sel[:0])
		if err != nil {
			if e, ok := err.(*vector.RowError); ok {
				f.env.Row = e.Row
			}
			if sel, f.held, err = op.Cut(sel, err); err != nil {
				return nil, err
			}
		}
		f.sel = sel
		if len(sel) > 0 {
			f.out = vector.Batch{Cols: b.Cols, N: b.N, Sel: sel}
			return &f.out, nil
		}
		if f.held != nil {
			return nil, f.held
		}
		if err := f.env.Interrupt(); err != nil {
			return nil, err
		}
	}
}

// Close closes the input.
func (f *Filter) Close() { f.in.Close() }

// Split implements op.Splittable.
func (f *Filter) Split(ask op.SplitRequest) (*op.Morsels, error) {
	if in, ok := f.in.(op.Splittable); ok && f.held == nil {
		return in.Split(ask)
	}
	return nil, nil
}

// Clone implements op.Splittable.
func (f *Filter) Clone(env *op.Env) (op.Clone, error) {
	in, err := f.in.(op.Splittable).Clone(env)
	if in == nil || err != nil {
		return nil, err
	}
	t, err := NewFilter(env, f.node, in)
	return &filterClone{t, in}, err
}

type filterClone struct {
	*Filter
	from op.Clone
}

func (t *filterClone) StartMorsel(part kv.Span) { t.from.StartMorsel(part) }

func (t *filterClone) SetOutput(b *vector.Batch) *vector.Batch {
	t.sel = nil // the previous selection vector may still be in use by the consumer
	return t.from.SetOutput(b)
}

// Project evaluates a list of expressions, such as a SELECT list, for each input row.
type Project struct {
	node  *plan.Project
	in    op.Operator
	exprs []*eval.Eval
	cols  []int // for a plain column reference, its input position; else -1
	out   vector.Batch
	held  error
	// turn holds the result vectors if the expressions are evaluated row by row, and is nil otherwise.
	turn []*vector.Vector
	// batch is the current input batch, and rest lists its rows that are still to be evaluated. A batch is evaluated in
	// several steps if the results are too wide to fit in memory at once.
	batch *vector.Batch
	rest  []int32
	limit int  // max rows per step, set once results were too wide; 0 means all
	again bool // the expressions may safely be evaluated twice
}

// NewProject compiles the node's expressions and returns a Project over in.
func NewProject(env *op.Env, node *plan.Project, in op.Operator) (*Project, error) {
	layout := plan.Layout(node.Input.Output())
	p := &Project{node: node, in: in, cols: make([]int, len(node.Exprs)), exprs: make([]*eval.Eval, len(node.Exprs))}
	for i, e := range node.Exprs {
		p.cols[i] = -1
		if c, ok := e.(*expr.Column); ok {
			if place, ok := layout[c.ID]; ok {
				p.cols[i] = place
				continue
			}
		}
		var err error
		if p.exprs[i], err = eval.Compile(e, layout, env.Env); err != nil {
			return nil, err
		}
	}
	p.out.Cols, p.again = make([]*vector.Vector, len(node.Exprs)), !slices.ContainsFunc(node.Exprs, func(e expr.Expr) bool {
		return eval.Volatile(e) || expr.HasSubquery(e) && logical.EffectsOf(e) != 0
	})
	if eval.InTurn(p.exprs) {
		p.turn = make([]*vector.Vector, len(node.Exprs))
		for i, e := range node.Exprs {
			p.turn[i] = vector.New(e.Type(), 1)
		}
		env.Batches.Own(p.turn...)
	}
	return p, nil
}

// Open opens the input.
func (p *Project) Open() error {
	p.held, p.rest = nil, nil
	return p.in.Open()
}

// Next evaluates the expressions for the next input rows.
func (p *Project) Next(budget int) (*vector.Batch, error) {
	if p.held != nil {
		return nil, p.held
	}
	if len(p.rest) == 0 {
		b, err := p.in.Next(budget)
		if b == nil || err != nil {
			return nil, err
		}
		p.batch, p.rest = b, b.Selection(nil)
	}
	n := min(len(p.rest), budget, cmp.Or(p.limit, budget))
	if !p.again {
		n = eval.Fit(n, p.exprs...)
	}
	out, err := p.some(p.batch, p.rest[:n])
	if err != nil {
		return nil, err
	}
	if done := out.Rows(); done < n {
		p.limit = done // ask for fewer next time: earlier expressions computed the other rows in vain
	} else if n == p.limit {
		p.limit += 1 + n/8
	}
	p.rest = p.rest[out.Rows():]
	return out, nil
}

// some evaluates the projection for the selected rows of b. It may return only the leading rows, if the results get too
// wide or if a row fails; that row's error is saved in p.held for the next call of Next.
func (p *Project) some(b *vector.Batch, sel []int32) (*vector.Batch, error) {
	cut := len(sel) < b.Rows()
	if p.turn != nil {
		var err error
		if sel, err = p.rows(b, sel); err != nil {
			return nil, err
		}
		cut = cut || p.held != nil
	}
	for i, e := range p.exprs {
		switch {
		case e == nil:
			p.out.Cols[i] = b.Cols[p.cols[i]]
			continue
		case p.turn != nil:
			p.out.Cols[i] = p.turn[i]
			continue
		}
		v, n, err := (*vector.Vector)(nil), len(sel), error(nil)
		if p.again {
			v, n, err = e.RunSome(b, sel)
		} else {
			v, err = e.Run(b, sel)
		}
		if n < len(sel) { // drop any saved error: its row comes later, and will be evaluated again
			sel, p.held, cut = sel[:n], nil, true
		}
		if err != nil {
			var held error
			if sel, held, err = op.Cut(sel, err); err != nil {
				return nil, err
			}
			p.held, cut = held, true
		}
		p.out.Cols[i] = v
	}
	p.out.N, p.out.Sel = b.N, b.Sel
	if cut {
		if len(sel) == 0 {
			return nil, p.held
		}
		p.out.Sel = sel
	}
	return &p.out, nil
}

// rows evaluates all expressions for one row before it moves to the next, which preserves the order of their side
// effects. It returns the rows before the first that fails, and saves that error in p.held.
func (p *Project) rows(b *vector.Batch, sel []int32) ([]int32, error) {
	for _, v := range p.turn {
		v.Init(v.Type, b.N)
	}
	for k := range sel {
		for i, e := range p.exprs {
			if e == nil {
				continue
			}
			v, err := e.Run(b, sel[k:k+1])
			if err != nil {
				_, p.held, err = op.Cut(sel[k:k+1], err)
				return sel[:k], err
			}
			p.turn[i].Set(int(sel[k]), v, int(sel[k]))
		}
	}
	return sel, nil
}

// Close closes the input.
func (p *Project) Close() { p.in.Close() }

// Split implements op.Splittable.
func (p *Project) Split(ask op.SplitRequest) (*op.Morsels, error) {
	if in, ok := p.in.(op.Splittable); ok && p.held == nil && len(p.rest) == 0 {
		return in.Split(ask)
	}
	return nil, nil
}

// Clone implements op.Splittable.
func (p *Project) Clone(env *op.Env) (op.Clone, error) {
	in, err := p.in.(op.Splittable).Clone(env)
	if in == nil || err != nil {
		return nil, err
	}
	t, err := NewProject(env, p.node, in)
	if err != nil {
		return nil, err
	}
	return &projectClone{Project: t, from: in, OutputCopier: op.NewOutputCopier(p.node.Out)}, nil
}

type projectClone struct {
	*Project
	op.OutputCopier
	from op.Clone
}

func (t *projectClone) StartMorsel(part kv.Span) { t.from.StartMorsel(part) }

func (t *projectClone) Next(budget int) (*vector.Batch, error) {
	b, err := t.Project.Next(budget)
	return t.CopyOut(b), err
}

// Limit implements LIMIT, OFFSET and FETCH FIRST WITH TIES.
type Limit struct {
	env           *op.Env
	in            op.Operator
	count, offset *eval.Eval
	ties          []*eval.Eval
	compare       []kernel.Compare
	left, skip    int64
	noLimit       bool
	last          []*vector.Vector // sort keys of the last row, for WITH TIES
	more          int              // size of the last request for ties; starts small
	out           vector.Batch
}

// NewLimit compiles the LIMIT and OFFSET expressions and returns a Limit over in.
func NewLimit(env *op.Env, node *plan.Limit, in op.Operator) (*Limit, error) {
	l := &Limit{env: env, in: in}
	list, err := op.Compile([]expr.Expr{node.Count, node.Offset}, nil, env)
	if err != nil {
		return nil, err
	}
	l.count, l.offset = list[0], list[1]
	layout := plan.Layout(node.Input.Output())
	for _, k := range node.Ties {
		e, err := eval.Compile(k.Expr, layout, env.Env)
		if err != nil {
			return nil, err
		}
		l.ties = append(l.ties, e)
		l.compare = append(l.compare, kernel.Comparer(k.Expr.Type(), k.Expr.Collation()))
	}
	return l, nil
}

// Bound evaluates the argument of a LIMIT or OFFSET clause; what names the clause for error messages. It returns -1 if
// e is nil or evaluates to NULL, both of which mean no bound.
func Bound(e *eval.Eval, what string) (int64, error) {
	if e == nil {
		return -1, nil
	}
	v, err := e.Value()
	if err != nil || v.Null(0) {
		return -1, err
	}
	n := vector.Of[int64](v)[0]
	if n < 0 {
		if what == "LIMIT" {
			return 0, pgerr.New(pgerr.InvalidRowCountInLimitClause, "LIMIT must not be negative")
		}
		return 0, pgerr.New(pgerr.InvalidRowCountInResultOffsetClause, "OFFSET must not be negative")
	}
	return n, nil
}

// Open evaluates the LIMIT and OFFSET expressions, and opens the input unless the limit is 0.
func (l *Limit) Open() error {
	skip, err := Bound(l.offset, "OFFSET")
	if err != nil {
		return err
	}
	n, err := Bound(l.count, "LIMIT")
	if err != nil {
		return err
	}
	l.left, l.noLimit, l.skip, l.last, l.more = n, n < 0, max(skip, 0), nil, 0
	if n == 0 { // clients use LIMIT 0 to get only the columns, so the input must not run
		return nil
	}
	return l.in.Open()
}

// Next skips the OFFSET rows, and then returns input rows until the limit is reached.
func (l *Limit) Next(budget int) (*vector.Batch, error) {
	for {
		if !l.noLimit && l.left == 0 {
			if len(l.ties) > 0 && l.last != nil {
				return l.nextTies(budget)
			}
			return nil, nil
		}
		ask := int64(budget)
		if l.skip > 0 {
			ask = min(int64(vector.Size), l.skip)
		} else if !l.noLimit {
			ask = min(ask, l.left)
		}
		b, err := l.in.Next(int(ask))
		if b == nil || err != nil {
			return nil, err
		}
		if l.skip > 0 {
			l.skip -= int64(b.Rows())
			if err := l.env.Interrupt(); err != nil {
				return nil, err
			}
			continue
		}
		if !l.noLimit {
			l.left -= int64(b.Rows())
		}
		if len(l.ties) > 0 && l.left == 0 {
			if err := l.remember(b); err != nil {
				return nil, err
			}
		}
		return b, nil
	}
}

func (l *Limit) remember(b *vector.Batch) error {
	l.last = l.last[:0]
	row := int32(b.Row(b.Rows() - 1))
	for _, e := range l.ties {
		v, err := e.Run(b, []int32{row})
		if err != nil {
			return err
		}
		l.last = append(l.last, vector.NewConst(v, int(row)))
	}
	return nil
}

// nextTies implements WITH TIES. Once the limit is reached, it returns the following rows whose sort keys equal those
// of the last row within the limit.
func (l *Limit) nextTies(budget int) (*vector.Batch, error) {
	l.more = min(4*l.more+4, budget)
	b, err := l.in.Next(l.more)
	if b == nil || err != nil {
		return nil, err
	}
	sel := b.Selection(nil)
	n := len(sel)
	for k, e := range l.ties {
		v, err := e.Run(b, sel)
		if err != nil {
			return nil, err
		}
		for i, r := range sel[:n] {
			xn, yn := v.Null(int(r)), l.last[k].Null(0)
			if xn != yn || !xn && l.compare[k](v, int(r), l.last[k], 0) != 0 {
				n = i
				break
			}
		}
	}
	if n == 0 {
		l.last = nil
		return nil, nil
	}
	if n < len(sel) {
		l.last = nil
	}
	l.out = vector.Batch{Cols: b.Cols, N: b.N, Sel: sel[:n]}
	return &l.out, nil
}

// Close closes the input.
func (l *Limit) Close() { l.in.Close() }

// Unique removes duplicates from sorted input: it drops each row whose key columns equal those of the previous row.
type Unique struct {
	in      op.Operator
	places  []int
	compare []kernel.Compare
	last    []*vector.Vector
	out     vector.Batch
	sel     []int32
}

// NewUnique returns a Unique over in, which must be sorted by the node's keys.
func NewUnique(node *plan.Unique, in op.Operator) *Unique {
	u := &Unique{in: in}
	layout := plan.Layout(node.Input.Output())
	for _, id := range node.Keys {
		p := layout[id]
		u.places = append(u.places, p)
		c := node.Input.Output()[p]
		u.compare = append(u.compare, kernel.Comparer(c.T, c.C))
	}
	return u
}

// Open opens the input.
func (u *Unique) Open() error {
	u.last = nil
	return u.in.Open()
}

// Next returns the first row of each run of rows with equal keys.
func (u *Unique) Next(budget int) (*vector.Batch, error) {
	for {
		b, err := u.in.Next(budget)
		if b == nil || err != nil {
			return nil, err
		}
		u.sel = u.sel[:0]
		for k := range b.Rows() {
			r := b.Row(k)
			if u.last != nil && u.same(b, r) {
				continue
			}
			u.last = u.last[:0]
			for _, p := range u.places {
				u.last = append(u.last, vector.NewConst(b.Cols[p], r))
			}
			u.sel = append(u.sel, int32(r))
		}
		if len(u.sel) > 0 {
			u.out = vector.Batch{Cols: b.Cols, N: b.N, Sel: u.sel}
			return &u.out, nil
		}
	}
}

func (u *Unique) same(b *vector.Batch, r int) bool {
	for k, p := range u.places {
		v := b.Cols[p]
		xn, yn := v.Null(r), u.last[k].Null(0)
		if xn != yn || !xn && u.compare[k](v, r, u.last[k], 0) != 0 {
			return false
		}
	}
	return true
}

// Close closes the input.
func (u *Unique) Close() { u.in.Close() }
