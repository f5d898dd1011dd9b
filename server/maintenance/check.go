package maintenance

import (
	"context"
	"errors"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/verify"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// Check verifies the tables and incremental views of the session's database, each in a transaction of its own. table is called before each.
// online: other sessions may be writing.
func (m Runner) Check(ctx context.Context, online bool, table func(name string), report func(format string, args ...any)) error {
	snapshot, err := m.node.Catalog.Latest(m.env.Database.OID)
	if err != nil {
		return err
	}
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.OID < desc.FirstUser || !r.HasRows() || online && r.Persistence == desc.Temp {
			continue
		}
		table(r.Name)
		err := m.env.RunStatement(ctx, func(ctx context.Context) error {
			err := errors.Join(m.checkTable(ctx, r, online, report), m.checkSegments(ctx, r, report))
			if err == nil && r.Maintenance() != desc.Manual && !m.node.Follows() {
				err = m.checkView(ctx, r, report)
			}
			if errors.Is(err, kv.ErrCorrupt) {
				report("table %s was not checked to its end: %s", r.Name, m.env.CorruptionError(err).Message)
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (m Runner) checkTable(ctx context.Context, r *desc.Relation, online bool, report func(format string, args ...any)) error {
	err := m.inTableSnapshot(ctx, r, kv.Wait{}, func(x *verify.Checker, r *desc.Relation, _ kv.View) error { return x.Check(r, online, report) })
	if errors.Is(err, ErrGone) {
		return nil
	}
	return err
}

// checkSegments compares all segments that this node has of a table with its rows.
func (m Runner) checkSegments(ctx context.Context, r *desc.Relation, report func(format string, args ...any)) error {
	for _, s := range m.node.SegmentsOf(ctx, m.env.Database.OID, r) {
		d, err := m.node.CompareSegments(ctx, s)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			report("table %s: its column segments cannot be read: %v", r.Name, err)
		case d != nil && d.Columns == nil:
			report("table %s: its column segments have another row number %d", r.Name, d.Row+1)
		case d != nil:
			report("table %s: its column segments have another row number %d, in %s", r.Name, d.Row+1, ColumnNames(r, d.Columns))
		}
	}
	return nil
}

// checkView compares an incremental view with its query. An error of that query, such as a missing privilege, is no fault of the view.
func (m Runner) checkView(ctx context.Context, r *desc.Relation, report func(format string, args ...any)) error {
	verdict, err := m.CompareView(ctx, r.OID)
	if e, ok := errors.AsType[*pgerr.Error](err); ok && !Transient(e) && !strings.HasPrefix(string(e.Code), "XX") {
		return nil
	} else if verdict == Differs {
		report("materialized view %s differs from its query", r.Name)
	}
	return err
}
