package build

import (
	"datapunk/executor/op"
	"datapunk/executor/scan"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/types"
	"datapunk/types/vector"
)

// cte materializes the rows of a WITH query lazily, only as far as its scans read them. The rows are reused until a
// value that the query takes from an outer query changes.
//
// The rows are stored in a sequence of buffers, called parts, of which only the last can grow. While that part is in
// memory, scans can read it as it grows. Once it has spilled, it is filled to the size of all earlier parts together
// before it is read, so that parts are few and at most half of the rows are computed needlessly.
type cte struct {
	b       *Builder
	node    *plan.CTE
	in      op.Operator
	running bool // in is open
	parts   []*spill.Rows
	rows    int              // number of rows in all parts but the last
	open    bool             // rows can still be added to the last part
	outer   []*vector.Vector // values of node.Outer in this run; compared by pointer
	rounds  []int            // iteration numbers of the recursive unions node.Rounds in this run
	err     error
}

// Finish runs the data-modifying WITH queries that nothing has read.
func (b *Builder) Finish() error {
	for _, c := range b.plan.CTEs {
		if k := b.ctes[c]; c.Changes && k.parts == nil {
			if _, err := k.Part(0); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close closes the operators of the WITH queries that were not read to their end.
func (b *Builder) Close() {
	for _, k := range b.ctes {
		k.close()
	}
}

func (k *cte) close() {
	if k.running {
		k.running = false
		k.in.Close()
	}
}

// Release implements op.Releaser: the next execution runs the query again.
func (k *cte) Release() {
	for _, p := range k.parts {
		p.Close()
	}
	k.parts, k.rows, k.err = nil, 0, nil
}

// Part returns the nth buffer of the WITH query's rows, or nil after the last. Asking for buffer 0 starts the query, or
// restarts it if the values that it takes from outer queries have changed.
func (k *cte) Part(n int) (*spill.Rows, error) {
	if n == 0 && k.err == nil && (k.parts == nil || !k.stays()) {
		k.err = k.start()
	}
	if k.err != nil {
		return nil, k.err
	}
	if n == len(k.parts) && k.running {
		k.begin()
		if _, err := k.More(n, vector.Size); err != nil {
			return nil, err
		}
	}
	if n == len(k.parts) {
		return nil, nil
	}
	return k.parts[n], nil
}

// All implements scan.Complete.
func (k *cte) All() *vector.Batch {
	if k.running || k.err != nil || len(k.parts) != 1 {
		return nil
	}
	return k.parts[0].InMemory()
}

// begin appends an empty buffer to k.parts, to receive the query's next rows.
func (k *cte) begin() {
	if n := len(k.parts); n > 0 {
		k.rows += k.parts[n-1].Len()
	}
	columns := sliceutil.Map(k.node.Root.Output(), func(c plan.Column) *types.Type { return c.T })
	k.parts, k.open = append(k.parts, k.b.Env.Space.NewRows(spill.Kept, columns)), true
}

// stays reports whether the materialized rows are still valid: neither the values from outer queries nor the iteration
// of an enclosing recursive union have changed since the WITH query was started.
func (k *cte) stays() bool {
	for i, id := range k.node.Outer {
		if k.b.Env.Outer[id] != k.outer[i] {
			return false
		}
	}
	for i, u := range k.node.Rounds {
		if k.b.unions[u].Round() != k.rounds[i] {
			return false
		}
	}
	return true
}

func (k *cte) start() (err error) {
	if k.close(); k.parts == nil {
		k.b.Env.Retained.Register(k)
	}
	if k.in == nil {
		if k.in, err = k.b.Build(k.node.Root); err != nil {
			return err
		}
	}
	k.Release()
	k.begin()
	k.outer = k.outer[:0]
	for _, id := range k.node.Outer {
		k.outer = append(k.outer, k.b.Env.Outer[id])
	}
	k.rounds = k.rounds[:0]
	for _, u := range k.node.Rounds {
		k.rounds = append(k.rounds, k.b.unions[u].Round())
	}
	k.running = true
	if err := k.in.Open(); err != nil {
		return err
	}
	for k.node.Changes && k.running {
		if !k.open {
			k.begin()
		}
		if err := k.pull(vector.Size); err != nil {
			return err
		}
	}
	return nil
}

// More runs the WITH query further to add rows to its nth buffer. It returns false if that buffer gets no more rows.
func (k *cte) More(n, budget int) (bool, error) {
	if k.err != nil || n < len(k.parts)-1 || !k.open {
		return false, k.err
	}
	part := k.parts[n]
	before := part.Len()
	for k.open && (part.Len() == before || part.Spilled()) && k.err == nil {
		k.err = k.pull(min(max(budget, k.rows+part.Len()), vector.Size)) // doubling, since a LIMIT above may stop soon
	}
	return k.err == nil && part.Len() > before, k.err
}

// pull reads one batch from the WITH query and appends it to the last buffer. It closes that buffer to further rows if
// the query has ended, or if the buffer has spilled and is as large as all earlier ones together.
func (k *cte) pull(budget int) error {
	changed := k.b.Env.Changed
	batch, err := k.in.Next(budget)
	k.b.Env.Changed = changed // the command tag counts only the main statement's rows
	if err != nil {
		return err
	}
	part := k.parts[len(k.parts)-1]
	if batch == nil {
		k.close()
	} else if err := part.Add(batch.Cols, batch.Selection(nil)); err != nil {
		return err
	}
	if batch == nil || part.Spilled() && part.Len() >= k.rows {
		k.open = false
		return part.Finish()
	}
	return nil
}

// cteScan builds the operator that reads the materialized rows of a WITH query.
func (b *Builder) cteScan(n *plan.CTEScan) (op.Operator, error) {
	k := b.ctes[n.CTE]
	if k == nil {
		return nil, pgerr.Internal("WITH query %s is not part of the plan", n.CTE.Name)
	}
	return scan.NewKeptParallel(b.Env, k), nil
}
