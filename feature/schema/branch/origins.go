package branch

import (
	"cmp"
	"fmt"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/origin"
	"datapunk/kv"
	"datapunk/sql/parser"
)

// afterDDL is the DDL hook.
func afterDDL(s ext.Session, c *ext.DDLCommand) error {
	if c.Tag == "CREATE DATABASE" {
		return checkCopyErased(s, c)
	}
	if err := forgetDropped(s, c); err != nil || c.Scripted {
		return err
	}
	return recordOrigins(s, c)
}

// recordOrigins notes the columns that a statement has added, renamed or converted, if the database has branches or commits.
func recordOrigins(s ext.Session, c *ext.DDLCommand) error {
	var tables []*desc.Relation
	for _, id := range c.Changed {
		if rel, ok := c.After.Get(id.Class, id.OID).(*desc.Relation); ok && rel.Kind == desc.Table && rel.OID >= desc.FirstUser && rel.Persistence != desc.Temp {
			tables = append(tables, rel)
		}
	}
	if tables == nil {
		return nil
	}
	r := newRepository(s)
	used, err := r.inUse()
	if !used || err != nil {
		return err
	}
	if r.x, err = r.s.DDL(); err != nil {
		return err
	}
	statements, _ := parser.Parse(c.Text) // a text that is not SQL has no USING
	for _, rel := range tables {
		columns, err := r.withOrigins(c.Before.Relation(rel.OID), rel)
		if err != nil {
			return err
		}
		for _, statement := range statements {
			alter := statement.Node.GetAlterTableStmt()
			for _, node := range alter.GetCmds() {
				command := node.GetAlterTableCmd()
				if n, found := rel.Column(command.GetName()); found != nil && r.isOrInherits(rel, alter.Relation.Relname) {
					columns[n-1].Conversion = origin.Converted(found.Conversion, found.Name, command.GetDef().GetColumnDef().GetRawDefault())
				}
			}
		}
		if err := r.storeOrigins(rel, columns); err != nil {
			return err
		}
	}
	return nil
}

// inUse reports whether the session's database has branches or commits.
func (r *repository) inUse() (bool, error) {
	if err := r.locate(r.s.Database().OID); err != nil || len(r.databases) > 1 {
		return err == nil, err
	}
	err := scanAll(r.ctx, r.txn.LatestScan(r.span(), kv.ScanOptions{KeysOnly: true}), func(_, _ []byte) error { return errFound })
	if err == errFound {
		return true, nil
	}
	return false, err
}

func (r *repository) isOrInherits(rel *desc.Relation, name string) bool {
	for _, parent := range rel.Parents {
		if r.isOrInherits(r.catalog.Relation(parent), name) {
			return true
		}
	}
	return rel.Name == name
}

// withOrigins returns the columns of a table with origins for the new and the renamed ones. before may be nil.
func (r *repository) withOrigins(before, after *desc.Relation) ([]desc.Column, error) {
	columns := slices.Clone(after.Columns)
	for i := range columns {
		switch c := &columns[i]; {
		case c.Dropped:
		case before == nil || i >= len(before.Columns):
			oid, err := r.x.Writer.NewOID(r.ctx)
			if err != nil {
				return nil, err
			}
			c.Origin, c.Conversion = fmt.Sprint(oid), ""
		case c.Name != before.Columns[i].Name:
			c.Origin = origin.Of(&before.Columns[i])
		}
	}
	return columns, nil
}

func sameOrigins(a, b desc.Column) bool { return a.Origin == b.Origin && a.Conversion == b.Conversion }

// storeOrigins gives a locked table the origins and conversions of a copy of its columns.
func (r *repository) storeOrigins(rel *desc.Relation, columns []desc.Column) error {
	now := r.x.Writer.Snapshot().Relation(rel.OID)
	if now == nil || slices.EqualFunc(rel.Columns, columns, sameOrigins) {
		return nil
	}
	now = now.Clone()
	for i, c := range columns {
		now.Columns[i].Origin, now.Columns[i].Conversion = c.Origin, c.Conversion
	}
	return r.x.Replace(now.ID(), now)
}

// mergeOrigins gives the merged columns the origins and conversions of the side that has changed them.
func (m *merge) mergeOrigins() error {
	now := m.r.x.Writer.Snapshot()
	for _, p := range pairTables(m.base, m.theirs) {
		target := counterpart(p.to, m.theirs.catalog, now)
		ours := cmp.Or(counterpart(p.from, m.base.catalog, m.ours.catalog), counterpart(p.to, m.theirs.catalog, m.ours.catalog))
		if ours != nil {
			target = cmp.Or(now.Relation(ours.OID), target)
		}
		if target == nil || p.to == nil {
			continue
		}
		columns := slices.Clone(target.Columns)
		inBase, inOurs := matchColumns(p.to, p.from), matchColumns(target, ours)
		for i, k := range matchColumns(target, p.to) {
			if k >= 0 {
				mergeOrigin(&columns[i], columnAt(p.from, inBase[k]), columnAt(ours, inOurs[i]), &p.to.Columns[k])
			}
		}
		if slices.EqualFunc(target.Columns, columns, sameOrigins) {
			continue
		}
		if err := m.r.x.LockToMerge(target); err != nil {
			return err
		}
		if err := m.r.storeOrigins(target, columns); err != nil {
			return err
		}
	}
	return nil
}

func columnAt(rel *desc.Relation, position int) *desc.Column {
	if position < 0 {
		return nil
	}
	return &rel.Columns[position]
}

// mergeOrigin sets the origin and the conversion of a merged column. base and ours may be nil.
func mergeOrigin(merged, base, ours, theirs *desc.Column) {
	source, tokens := theirs, origin.Of(theirs)
	switch {
	case ours == nil:
	case base != nil && origin.Same(base, theirs) && base.Conversion == theirs.Conversion:
		if source, tokens = ours, origin.Of(ours); origin.Same(ours, theirs) {
			tokens = origin.Union(ours, theirs)
		}
	case base == nil || origin.Same(ours, theirs) || !origin.Same(base, ours):
		tokens = origin.Union(ours, theirs)
	}
	if merged.Conversion = source.Conversion; tokens != origin.Of(merged) {
		merged.Origin = tokens
	}
}

// redefinesColumn reports whether a column was converted or replaced, which neither the rows nor the DDL need show.
func (p relationPair) redefinesColumn() bool {
	if p.from == nil || p.to == nil {
		return false
	}
	for i, k := range matchColumns(p.to, p.from) {
		if now, old := &p.to.Columns[i], columnAt(p.from, k); old != nil && (old.Conversion != now.Conversion || old.Origin != now.Origin && !origin.Same(old, now)) {
			return true
		}
	}
	return false
}
