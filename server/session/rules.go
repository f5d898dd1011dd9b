package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/executor/spill"
	"datapunk/kv"
	"datapunk/planner/hint"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// ruleActions has the actions that rewrite rules have added to a statement's main query.
type ruleActions struct {
	ctx      context.Context
	after    []*logical.Query
	answers  bool        // the rows of SELECT actions go to the client too
	replaced bool        // INSTEAD rules replaced the statement, so the query only supplies its tag
	kept     *spill.Scan // the buffered result of a query that is read in parts
}

// follow runs queries that rules have added to a statement.
func (s *Session) follow(ctx context.Context, snapshot catalog.Snapshot, list []*logical.Query, params []*vector.Vector, answers bool) error {
	for _, q := range list {
		x, err := s.plan(ctx, snapshot, q, params, nil)
		if err != nil {
			return err
		}
		if answers && x.columns != nil && !q.Silent {
			_, err = x.answer()
		} else {
			_, err = x.fetch(0, func(*vector.Batch) error { return nil })
		}
		x.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// rewritten runs the rule actions that precede a query, and then plans it.
func (s *Session) rewritten(ctx context.Context, p *Prepared, snapshot catalog.Snapshot, query *logical.Query, params []*vector.Vector, hints *hint.List) (_ *execution, err error) {
	defer func() {
		if err == errCompressed && len(query.Before) > 0 { // they must not run twice
			err = kv.ErrWriteConflict
		}
	}()
	if p.explained != nil {
		err = p.explained.follow(ctx, p, snapshot, query.Before, params)
	} else {
		err = s.follow(ctx, snapshot, query.Before, params, p.answers)
	}
	if err != nil {
		return nil, err
	}
	x, err := s.planAs(ctx, p, snapshot, query, params, hints)
	if err == nil {
		x.ruled = &ruleActions{ctx: ctx, after: query.After, answers: p.answers, replaced: query.Ruled != logical.Select}
	}
	return x, err
}

// some returns up to limit rows of a query that rule actions follow. It buffers the result, so that they run before the first
// row is returned.
func (x *execution) some(limit int64, out func(*vector.Batch) error) (ended bool, err error) {
	r := x.ruled
	if r.kept == nil {
		kept := x.env.Space.NewRows(spill.Kept, source{x}.Types())
		if _, err := x.fetch(0, func(b *vector.Batch) error { return kept.Add(b.Cols, b.Selection(nil)) }); err != nil {
			return false, err
		}
		r.kept = kept.Scan()
	}
	for limit > 0 {
		b, err := r.kept.Next(int(min(limit, vector.Size)))
		if b == nil || err != nil {
			return err == nil, err
		}
		if err := out(b); err != nil {
			return false, err
		}
		limit -= int64(b.Rows())
	}
	return false, nil
}
