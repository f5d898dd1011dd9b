package scan

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/executor/table"
	"datapunk/internal/optimization"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Spool is a correlated table scan that, once its runs have rejected many rows, reads the table into a hash table and
// answers further runs from that, in the same order. If the rows do not fit into memory, it sorts them by
// their hash into a temporary file (spool_file.go). Of wide rows it keeps only the keys (spool_keys.go).
type Spool struct {
	*Table
	// NewSorter returns a sorter of rows by their last two columns, which are of type bigint.
	NewSorter func(columns []*types.Type) Sorter

	env     *op.Env
	node    *plan.Scan
	catalog table.Catalog

	registered, declined bool
	rejected             int64 // the scan's count when the execution began
	memory               *spill.Memory
	index                *hash.Table // nil until it is built; it only computes hashes if there is a file
	file                 *spoolFile  // or nil
	keysOnly             bool        // the file has row keys instead of rows
	rows, out            *vector.Batch
	values, rest         []*eval.Eval

	spooled      bool // the current run reads index
	wanted       []*vector.Vector
	row          int32 // the next candidate, or -1; with a file, 0 while there may be any
	matches, sel []int32
	failed       error // raised after the rows that precede it
}

// NewSpool wraps the operator of a scan that has a plan.Spool.
func NewSpool(env *op.Env, node *plan.Scan, catalog table.Catalog, plain *Table) *Spool {
	return &Spool{Table: plain, env: env, node: node, catalog: catalog}
}

// Open starts a run.
func (s *Spool) Open() error {
	rejected, _ := s.Removed()
	if !s.registered {
		s.registered, s.rejected = s.env.Retained.Register(s), rejected
	}
	if s.registered && s.index == nil && !s.declined &&
		(float64(rejected-s.rejected) > s.node.Spool.After || s.env.FallsBack(optimization.IndexSpool)) {
		if err := s.build(); err != nil {
			return err
		}
	}
	s.spoolKeys = nil
	if s.spooled = s.index != nil && s.find(); s.spooled && !s.keysOnly {
		return nil
	} else if s.spooled {
		s.spooled = false
		if err := s.findKeys(); err != nil {
			return err
		}
	}
	return s.Table.Open()
}

// build fills the hash table, or sets declined.
func (s *Spool) build() error {
	var keys, values []expr.Expr
	var keyTypes []*types.Type
	var collations []types.OID
	for _, k := range s.node.Spool.Keys {
		keys, values = append(keys, k.Key), append(values, k.Value)
		keyTypes, collations = append(keyTypes, k.Key.Type()), append(collations, k.Collation)
	}
	layout := plan.Layout(s.node.Out)
	compiled, err := op.Compile(slices.Concat(keys, values, s.node.Spool.Rest), layout, s.env)
	if err != nil {
		return err
	}
	index, rows := hash.New(keyTypes, collations).Under(s.env), op.NewBatch(s.node.Out, 1)
	s.memory, s.declined = s.env.Space.Hashing(), true
	fits := true
	complete, err := s.scanAll(s.node.Spool.All, compiled[:len(keys)], func(b *vector.Batch, keys []*vector.Vector, sel []int32) (bool, error) {
		if fits = s.memory.Claim(rows.N+len(sel), index.Grown(len(sel))+spill.Grown(rows, len(sel))); fits {
			index.Add(keys, sel)
			rows.AppendRows(b.Cols[:len(rows.Cols)], sel)
		}
		return fits, nil
	})
	if !complete {
		s.memory.Close()
	}
	if !fits && s.NewSorter != nil {
		index, rows = hash.New(keyTypes, collations), op.NewBatch(s.node.Out, 1)
		if complete, err = s.writeFile(s.node.Spool.All, index, compiled[:len(keys)]); !complete && err == nil {
			complete, err = s.writeKeyFile(index, keys)
		}
	}
	if !complete || err != nil {
		return err
	}
	index.Seal()
	index.OldestFirst()
	s.index, s.rows, s.out = index, rows, s.env.NewOutput(s.node.Out)
	s.values, s.rest = compiled[len(keys):2*len(keys)], compiled[2*len(keys):]
	return s.memory.Hold(index.Grown(0) + spill.Size(rows))
}

// scanAll passes the rows of a scan and their keys to add, until that returns false or a key raises an error. It
// reports whether it has passed all.
func (s *Spool) scanAll(node *plan.Scan, keys []*eval.Eval, add func(b *vector.Batch, keys []*vector.Vector, sel []int32) (bool, error)) (bool, error) {
	all, err := NewTable(s.env, node, s.catalog, nil)
	if err != nil {
		return false, err
	}
	defer all.Close()
	if err := all.Open(); err != nil {
		return false, err
	}
	for computed := make([]*vector.Vector, len(keys)); ; {
		b, err := all.Next(vector.Size)
		if b == nil || err != nil {
			return err == nil, err
		}
		sel := b.Selection(nil)
		for k := range computed {
			if computed[k], err = keys[k].Run(b, sel); err != nil {
				return false, s.env.Interrupt()
			}
		}
		if more, err := add(b, computed, sel); !more || err != nil {
			return false, err
		}
		if err := s.env.Interrupt(); err != nil {
			return false, err
		}
	}
}

// find looks up the outer row's values. It returns false if one raises an error, which only the scan may do.
func (s *Spool) find() bool {
	one := vector.Sequence(nil, 1)
	s.wanted, s.row, s.failed = s.wanted[:0], -1, nil
	possible := true
	for k, value := range s.values {
		v, err := value.Run(&vector.Batch{N: 1}, one)
		if err != nil {
			return false
		}
		s.wanted, possible = append(s.wanted, v), possible && (!v.Null(0) || s.node.Spool.Keys[k].NullSafe)
	}
	if possible && s.file != nil {
		s.file.seek(int64(s.index.Hash(s.wanted, 1, one)[0]))
		s.row = 0
	} else if possible && s.rows.N > 0 {
		s.matches, _ = s.index.Lookup(s.wanted, 1, one, s.matches)
		s.row = s.matches[0]
	}
	return true
}

// Next returns the next rows of the run.
func (s *Spool) Next(budget int) (*vector.Batch, error) {
	if !s.spooled {
		return s.Table.Next(budget)
	}
	for s.row >= 0 && s.failed == nil {
		rows, err := s.candidates(min(budget, vector.Size))
		if err != nil {
			return nil, err
		}
		n := len(s.matches)
		if n == 0 {
			s.failed = s.env.Interrupt()
			continue
		}
		for k, c := range s.out.Cols {
			c.Init(c.Type, n)
			c.Take(rows.Cols[k], s.matches, true)
		}
		s.out.N, s.sel = n, slices.Grow(s.sel[:0], n)
		sel, err := eval.Filter(s.rest, s.out, vector.Sequence(nil, n), s.sel)
		err = vector.WithoutRow(err)
		if s.failed = err; len(sel) > 0 {
			return &vector.Batch{Cols: s.out.Cols[:len(s.out.Cols)-s.node.Hidden], N: n, Sel: sel}, nil
		} else if err == nil {
			s.failed = s.env.Interrupt()
		}
	}
	return nil, s.failed
}

// candidates puts the positions of the run's next candidates into s.matches, and returns the batch that holds them.
func (s *Spool) candidates(budget int) (rows *vector.Batch, err error) {
	if s.matches = s.matches[:0]; s.file != nil {
		if rows, s.matches, err = s.file.next(s.matches, budget); rows == nil {
			s.row = -1
		}
		return rows, err
	}
	for budget = s.env.Batches.Fit(budget, s.rows); s.row >= 0 && len(s.matches) < budget; s.row = s.index.Next(s.wanted, 0, s.row) {
		s.matches = append(s.matches, s.row)
	}
	return s.rows, nil
}

// Split implements op.Splittable. Only a plain run is divided.
func (s *Spool) Split(ask op.SplitRequest) (*op.Morsels, error) {
	if s.spooled {
		return nil, nil
	}
	return s.Table.Split(ask)
}

// Pause ends a run.
func (s *Spool) Pause() {
	if !s.spooled {
		s.Table.Pause()
	}
}

// Release implements op.Releaser.
func (s *Spool) Release() {
	if s.memory != nil {
		s.memory.Close()
	}
	if s.file != nil {
		s.file.rows.Close()
	}
	s.spoolKeys = nil
	*s = Spool{Table: s.Table, NewSorter: s.NewSorter, env: s.env, node: s.node, catalog: s.catalog}
}
