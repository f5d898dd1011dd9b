package build

import (
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// subplan runs a subquery within an expression.
type subplan struct {
	in      op.Operator
	columns []expr.ColumnID
	limit   int
	set     *hashedSubplan
	// keeps is set for an uncorrelated ANY or ALL subquery, whose rows are materialized once.
	keeps bool
	types []*types.Type
	env   *op.Env
	kept  *spill.Rows
}

// subplan opens the plan of a subquery within an expression.
func (b *Builder) subplan(sub *expr.Subquery) (eval.Subplan, error) {
	p := b.plan.Subplans[sub]
	if p == nil {
		return nil, pgerr.Internal("subquery has no plan")
	}
	// Each reference to a subquery builds its own operators, so nested ones may multiply.
	const subplanBytes = 16 << 10
	b.grown.Stop = b.Env.Interrupt
	if err := b.grown.Add(subplanBytes); err != nil {
		return nil, err
	}
	in, err := b.Build(p.Root)
	if err != nil {
		return nil, err
	}
	s := &subplan{in: in, limit: vector.Size, env: b.Env, keeps: len(p.Outer) == 0 && (sub.Kind == expr.Any || sub.Kind == expr.All)}
	if sub.Kind == expr.Exists {
		s.limit = 1
	}
	for _, c := range p.Root.Output() {
		s.columns, s.types = append(s.columns, c.ID), append(s.types, c.T)
	}
	if p.Set != nil {
		s.set = &hashedSubplan{b: b, node: p.Set, comparesRows: sub.Kind == expr.Any && len(p.Set.Left) > 1}
	}
	return s, nil
}

func (s *subplan) Columns() []expr.ColumnID { return s.columns }

// Set returns the hashed form of the subquery, or nil.
func (s *subplan) Set() eval.Set {
	if s.set == nil {
		return nil
	}
	return s.set
}

func (s *subplan) Beside() eval.Subplan {
	node := *s.set.node
	node.After = 0
	return &subplan{columns: s.columns, set: &hashedSubplan{node: &node, table: s.set.table.Reader(), nulls: s.set.nulls}}
}

func (s *subplan) Run(fn func(*vector.Batch) (bool, error)) error {
	if !s.keeps {
		return s.run(fn)
	}
	if s.kept == nil {
		kept := s.env.Space.NewRows(spill.Kept, s.types)
		err := s.run(func(b *vector.Batch) (bool, error) { return true, kept.Add(b.Cols, b.Selection(nil)) })
		if err == nil {
			err = kept.Finish()
		}
		if err != nil {
			return err
		}
		s.kept = kept
		s.env.Retained.Register(s)
	}
	// Start with small batches, since an early row often decides ANY or ALL.
	for scan, size := s.kept.Scan(), 16; ; size = min(4*size, vector.Size) {
		b, err := scan.Next(min(size, vector.Size))
		if b == nil || err != nil {
			return err
		}
		if more, err := fn(b); !more || err != nil {
			return err
		}
		if err := s.env.Interrupt(); err != nil {
			return err
		}
	}
}

// Release implements op.Releaser.
func (s *subplan) Release() {
	s.kept.Close()
	s.kept = nil
}

func (s *subplan) run(fn func(*vector.Batch) (bool, error)) error {
	defer s.in.Close()
	if err := s.in.Open(); err != nil {
		return err
	}
	for {
		b, err := s.in.Next(s.limit)
		if b == nil || err != nil {
			return err
		}
		if more, err := fn(b); !more || err != nil {
			return err
		}
	}
}
