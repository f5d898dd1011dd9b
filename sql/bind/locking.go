package bind

import (
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// locking binds the row-locking clauses.
func (b *Binder) locking(s *scope, nodes []*pg.Node) error {
	q := s.q
	for _, node := range nodes {
		n := node.GetLockingClause()
		l := logical.Locking{}
		text := ""
		switch n.Strength {
		case pg.LockClauseStrength_LCS_FORKEYSHARE:
			l.Strength, text = uint8(kv.KeyShare), "FOR KEY SHARE"
		case pg.LockClauseStrength_LCS_FORSHARE:
			l.Strength, text = uint8(kv.Share), "FOR SHARE"
		case pg.LockClauseStrength_LCS_FORNOKEYUPDATE:
			l.Strength, text = uint8(kv.NoKeyExclusive), "FOR NO KEY UPDATE"
		default:
			l.Strength, text = uint8(kv.Exclusive), "FOR UPDATE"
		}
		switch n.WaitPolicy {
		case pg.LockWaitPolicy_LockWaitSkip:
			l.Wait = uint8(kv.Skip)
		case pg.LockWaitPolicy_LockWaitError:
			l.Wait = uint8(kv.NoWait)
		}
		if err := unlockable(q.out, q.aggregates, len(q.sets) > 0, text); err != nil {
			return err
		}
		fixed := ""
		var hidden error
		add := func(t *logical.TableRef) {
			if hidden == nil {
				hidden = b.secureLocked(t)
			}
			if t.Relation.View != nil {
				fixed = t.Relation.Name
			}
			l.Tables = append(l.Tables, t)
			b.useFamily(t.Relation, !t.Only, kv.RowShare)
			b.needLocked(t.Cols)
		}
		if len(n.LockedRels) == 0 {
			for _, f := range q.out.From {
				if err := b.lockedTables(f, text, &l, add); err != nil {
					return err
				}
			}
		}
		for _, r := range n.LockedRels {
			rv := r.GetRangeVar()
			if rv.Schemaname != "" {
				return b.Errorf(rv.Location, pgerr.SyntaxError, "%s must specify unqualified relation names", text)
			}
			var found *source
			for _, item := range s.items {
				if item.name == rv.Relname && item.named {
					found = item
				}
			}
			if found == nil {
				return b.Errorf(rv.Location, pgerr.UndefinedTable, "relation \"%s\" in %s clause not found in FROM clause", rv.Relname, text)
			}
			switch f := found.item.(type) {
			case *logical.TableRef:
				add(f)
			case *logical.SubqueryRef:
				if err := b.lockedTables(f, text, &l, add); err != nil {
					return err
				}
			case *logical.Join:
				return b.Errorf(rv.Location, pgerr.FeatureNotSupported, "%s cannot be applied to a join", text)
			case *logical.FunctionRef:
				return b.Errorf(rv.Location, pgerr.FeatureNotSupported, "%s cannot be applied to a function", text)
			case *logical.ValuesRef:
				return b.Errorf(rv.Location, pgerr.FeatureNotSupported, "%s cannot be applied to VALUES", text)
			case *logical.CTERef:
				return b.Errorf(rv.Location, pgerr.FeatureNotSupported, "%s cannot be applied to a WITH query", text)
			}
		}
		if hidden != nil {
			return hidden
		}
		if fixed != "" {
			return unlockableView(fixed)
		}
		q.out.Locks = append(q.out.Locks, l)
	}
	return nil
}

func unlockableView(name string) error {
	return pgerr.Newf(pgerr.WrongObjectType, "cannot lock rows in materialized view \"%s\"", name)
}

// unlockable returns the error for a locking clause on a query whose rows do not correspond to table rows.
func unlockable(q *logical.Query, aggregates, sets bool, text string) error {
	what := ""
	switch {
	case q.SetOp != nil:
		what = "UNION/INTERSECT/EXCEPT"
	case q.Distinct || len(q.On) > 0:
		what = "DISTINCT clause"
	case len(q.GroupBy) > 0 || q.Sets != nil:
		what = "GROUP BY clause"
	case q.Having != nil:
		what = "HAVING clause"
	case aggregates:
		what = "aggregate functions"
	case len(q.Windows) > 0:
		what = "window functions"
	case sets:
		what = "set-returning functions in the target list"
	default:
		return nil
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not allowed with %s", text, what)
}

// lockedTables calls add for the base tables under an item that a locking clause reaches.
func (b *Binder) lockedTables(item logical.FromItem, text string, l *logical.Locking, add func(*logical.TableRef)) error {
	var failed error
	logical.Tables(item, add, func(f *logical.SubqueryRef) {
		if b.needLocked(f.Cols); f.View != nil {
			l.Views = append(l.Views, f)
			b.UseRelation(f.View.OID, kv.RowShare)
		}
		switch q := f.Query; {
		case failed != nil:
		case f.View != nil && f.View.RealTime():
			failed = unlockableView(f.View.Name)
		default:
			failed = unlockable(q, q.Aggregates, q.SetReturning, text)
		}
	})
	return failed
}
