package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/dml"
	"datapunk/executor/verify"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/safesql"
)

// This file writes rows again that an earlier release has stored by other case rules or hash functions. It uses ordinary statements, so
// that indexes, incremental views and publications follow. Triggers and rules do not fire. A ctid that has meanwhile come to name
// another row does no harm, since the statements leave a correct row as it is.

// RowRepair is the result of a repair.
type RowRepair struct {
	Repaired int
	// Left, if not nil, says why some rows could not be repaired.
	Left error
}

// The values of RowRepair.Left that are no errors of a statement.
var (
	ErrNoPartition  = errors.New("no partition accepts them")
	ErrWouldFire    = errors.New("a trigger or rule would fire that is enabled ALWAYS or for REPLICA")
	ErrUserFunction = errors.New("an expression calls a user-defined function")
	ErrFollower     = errors.New("this node is a follower")
)

// PlaceRows moves the rows of a partition that lie outside its bounds.
func (m Runner) PlaceRows(ctx context.Context, leaf *desc.Relation) (RowRepair, error) {
	return m.repairRows(ctx, leaf, moveRows, func(x *verify.Checker, r *desc.Relation, view kv.View) (ctids []int64, left, err error) {
		if r.Bound == nil {
			return nil, nil, nil
		}
		ctids, unroutable, err := x.MisplacedRows(view, r, maxRepairedRows)
		if unroutable > 0 {
			left = ErrNoPartition
		}
		return ctids, left, err
	})
}

// Regenerate computes the generated columns again in the rows where they differ from their expressions, and returns those columns.
func (m Runner) Regenerate(ctx context.Context, r *desc.Relation) (result RowRepair, columns []int16, err error) {
	result, err = m.repairRows(ctx, r, regenerateRows, func(x *verify.Checker, r *desc.Relation, view kv.View) (ctids []int64, left, err error) {
		o, err := x.OutdatedRows(view, r, maxRepairedRows)
		if columns = slices.Compact(slices.Sorted(slices.Values(append(columns, o.Columns...)))); o.UserFunctions && o.CTIDs != nil {
			return nil, ErrUserFunction, err // the stored values may be the only right ones
		}
		return o.CTIDs, nil, err
	})
	return result, columns, err
}

// rowWrite is a statement that writes the rows of a table whose ctids are in $1.
type rowWrite struct {
	// target is the table that it writes to, with any partitions.
	target *desc.Relation
	sql    safesql.SQL
	// mayBreak reports whether it can violate a foreign key that has some columns of one of those tables.
	mayBreak func(r *desc.Relation, columns []int16) bool
}

func moveRows(c catalog.Snapshot, leaf *desc.Relation) rowWrite {
	root := leaf.Root(c)
	var names []string
	for _, column := range root.Columns {
		if column.InRowType() && !column.Generated {
			names = append(names, column.Name)
		}
	}
	list := safesql.Idents(names)
	return rowWrite{root, safesql.Format(`WITH moved AS (DELETE FROM ONLY %s WHERE ctid = ANY ($1::tid[]) RETURNING %s)
		INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT * FROM moved`, ext.RelationName(c, leaf), list, ext.RelationName(c, root), list),
		func(r *desc.Relation, _ []int16) bool { return r.OID != root.OID }}
}

func regenerateRows(c catalog.Snapshot, r *desc.Relation) rowWrite {
	var set []safesql.SQL
	for _, column := range r.Columns {
		if column.Generated && !column.Dropped {
			set = append(set, safesql.Format("%s = DEFAULT", safesql.Ident(column.Name)))
		}
	}
	return rowWrite{r, safesql.Format("UPDATE ONLY %s SET %s WHERE ctid = ANY ($1::tid[])", ext.RelationName(c, r), safesql.Join(set, ", ")),
		func(r *desc.Relation, columns []int16) bool {
			return slices.ContainsFunc(columns, func(n int16) bool { return r.Columns[n-1].Generated })
		}}
}

// maxRepairedRows bounds the rows of one transaction.
const maxRepairedRows = 8 * threshold.ScrubStepRows

// maxFailedWrites bounds the search for the rows that violate a constraint.
const maxFailedWrites = 100

// repairRows writes the rows that find returns, until it returns none or no more can be written. A set that fails is halved.
func (m Runner) repairRows(ctx context.Context, r *desc.Relation, write func(catalog.Snapshot, *desc.Relation) rowWrite,
	find func(*verify.Checker, *desc.Relation, kv.View) (ctids []int64, left, err error)) (result RowRepair, _ error) {
	for failures, before := 0, -1; result.Repaired > before && failures < maxFailedWrites; {
		var ctids []int64
		err := m.env.RunUpkeep(ctx, "scrubber: checking the rows of "+r.Name, func(ctx context.Context) error {
			return m.inTableSnapshot(ctx, r, kv.Wait{Timeout: writerTimeout}, func(x *verify.Checker, r *desc.Relation, view kv.View) (err error) {
				ctids, result.Left, err = find(x, r, view)
				return err
			})
		})
		if err != nil || ctids == nil {
			return result, err
		} else if m.node.Follows() {
			return RowRepair{Left: ErrFollower}, nil
		}
		before = result.Repaired
		for sets := [][]int64{ctids}; len(sets) > 0 && failures < maxFailedWrites; {
			set := sets[len(sets)-1]
			sets = sets[:len(sets)-1]
			written, err := m.writeRows(ctx, r.OID, write, set)
			switch {
			case err == nil:
				result.Repaired += written
			case errors.Is(err, ErrWouldFire):
				result.Left = err
				return result, nil
			case Transient(err):
				return result, err
			default:
				if failures, result.Left = failures+1, err; len(set) > 1 {
					sets = append(sets, set[:len(set)/2], set[len(set)/2:])
				}
			}
		}
		if len(ctids) < maxRepairedRows && result.Repaired-before == len(ctids) {
			break
		} else if result.Repaired == before && result.Left == nil {
			return result, ErrGone // users have changed them all
		}
	}
	return result, nil
}

// writeRows runs a rowWrite in a transaction of its own. It keeps other writers out, who would miss a row that has moved.
func (m Runner) writeRows(ctx context.Context, oid types.OID, write func(catalog.Snapshot, *desc.Relation) rowWrite, ctids []int64) (written int, _ error) {
	list := sliceutil.Map(ctids, func(ctid int64) string { return fmt.Sprintf(`"(%d,%d)"`, ctid>>16, ctid&(1<<16-1)) })
	var refusal error
	err := m.env.Do(ctx, func(s ext.Session) error {
		w, err := m.lockForWrite(s, oid, write)
		if err != nil {
			refusal = err
			return err
		}
		return s.(engine.Session).WithSettings([]string{"session_replication_role=replica"}, func() error {
			rows, err := s.Run(ext.Query{SQL: w.sql.String(), Args: []any{"{" + strings.Join(list, ",") + "}"}, Newest: true})
			if written = int(rows); err != nil {
				return err
			}
			return m.validateKeys(s.Env().Context, w)
		})
	})
	if errors.Is(refusal, ErrWouldFire) || errors.Is(refusal, ErrGone) { // Do has translated it
		return 0, refusal
	}
	return written, err
}

func (m Runner) lockForWrite(s ext.Session, oid types.OID, write func(catalog.Snapshot, *desc.Relation) rowWrite) (w rowWrite, _ error) {
	for locked := types.OID(0); ; locked = w.target.OID {
		c, err := m.env.Catalog()
		if err != nil {
			return w, err
		} else if c.Relation(oid) == nil {
			return w, ErrGone
		} else if w = write(c, c.Relation(oid)); w.target.OID == locked {
			if slices.ContainsFunc(w.target.InheritanceTree(c), func(r *desc.Relation) bool { return firesInReplica(c, r) }) {
				return w, ErrWouldFire
			}
			return w, nil
		}
		err = s.(engine.Session).WithSettings([]string{fmt.Sprint("lock_timeout=", writerTimeout)}, func() error {
			_, err := s.Run(ext.Query{SQL: safesql.Format("LOCK %s IN EXCLUSIVE MODE", ext.RelationName(c, w.target)).String()})
			return err
		})
		if pgerr.Is(err, pgerr.UndefinedTable) {
			return w, ErrGone
		} else if err != nil {
			return w, err
		}
	}
}

func firesInReplica(c catalog.Snapshot, r *desc.Relation) bool {
	return slices.ContainsFunc(r.Rules, func(rule desc.Rule) bool { return dml.FiresUnder(rule.Enabled, true) }) ||
		slices.ContainsFunc(r.KeyTriggers, func(t desc.KeyTrigger) bool { return dml.FiresUnder(t.Enabled, true) }) ||
		slices.ContainsFunc(r.Triggers, func(oid types.OID) bool {
			return dml.FiresUnder(c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).Enabled, true)
		})
}

// validateKeys validates the foreign keys that a write may have violated, since their triggers have not fired.
func (m Runner) validateKeys(ctx context.Context, w rowWrite) error {
	writer, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	c, x := writer.Snapshot(), m.env.DDL(ctx, writer).Checker()
	tables := w.target.InheritanceTree(c)
	for r := w.target; r.Bound != nil; tables = append(tables, r) {
		r = c.Relation(r.Parents[0])
	}
	for _, r := range tables {
		for _, oid := range slices.Compact(slices.Sorted(slices.Values(append([]types.OID{r.OID}, r.References...)))) {
			from := c.Relation(oid)
			for i := range from.ForeignKeys {
				f := &from.ForeignKeys[i]
				if f.Parent != 0 || !(oid == r.OID && w.mayBreak(r, f.Columns) || f.Target == r.OID && w.mayBreak(r, f.Keys)) {
					continue
				} else if err := x.ValidateForeignKey(from, c.Relation(f.Target), f); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
