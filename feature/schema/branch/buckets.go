package branch

import (
	"hash/maphash"
	"maps"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/types/format"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// A continuous aggregate computes its buckets from the merged rows. Only those that have lost chunks are merged, each as a whole.

// changedBuckets are some buckets of their aggregate.
type changedBuckets struct {
	theirs  *desc.Relation
	changes bucketChanges
}

// bucketChanges has a checksum of the added and removed rows of each changed bucket, by the text of its start.
type bucketChanges map[string]uint64

var bucketSeed = maphash.MakeSeed()

func droppedRanges(view *desc.Relation) partition.Ranges {
	if view == nil {
		return nil
	}
	ranges, _ := partition.ParseRanges(partition.Parameter(view.Options, desc.DroppedRangesParameter))
	return ranges
}

func (m *merge) addDropped(view *desc.Relation, added partition.Ranges) error {
	return m.r.x.UpdateParameter(view.OID, desc.DroppedRangesParameter, func(value string) string {
		ranges, _ := partition.ParseRanges(value)
		return ranges.Union(added...).String()
	})
}

// changesOfBuckets compares an aggregate in a state with that of the base, which may be nil, within their dropped ranges.
func (m *merge) changesOfBuckets(base *desc.Relation, st state, view, theirs *desc.Relation) (bucketChanges, error) {
	rows, err := m.r.openRows(m.base, st, relationPair{base, view})
	if rows == nil {
		return nil, err
	}
	column, dropped, changes := theirs.BucketColumn()-1, droppedRanges(theirs), bucketChanges{}
	start := vector.New(m.theirs.catalog.Type(theirs.Columns[column].Type), 1)
	var memory budget.Growth
	for c, err := range rows.all() {
		if err != nil {
			return nil, err
		}
		for sign, r := range map[int64]row{-1: c.old, 1: c.new} {
			if r == nil {
				continue
			} else if err := format.ParseText(rows.to.style, start.Type, -1, r[column].text, start, 0); err != nil {
				return nil, err
			} else if key := partition.Integer(start, 0); dropped.Intersect(partition.Ranges{{First: key, Last: key}}) == nil {
				continue
			} else if err := memory.Add(len(r[column].text)); err != nil {
				return nil, err
			}
			changes[r[column].text] += uint64(sign) * maphash.String(bucketSeed, valuesOf(r).String())
		}
	}
	maps.DeleteFunc(changes, func(_ string, sum uint64) bool { return sum == 0 }) // a rewrite has moved the rows
	return changes, nil
}

func valuesOf(r row) safesql.SQL {
	return safesql.Format("(%s)", safesql.Join(safesql.Map(r, func(c cell) safesql.SQL {
		if !c.valid {
			return safesql.Text("NULL")
		}
		return safesql.Literal(c.text)
	}), ", "))
}

// planBuckets finds the buckets to merge. It fails if ours has changed one of them differently.
func (m *merge) planBuckets() error {
	for o := range m.theirs.catalog.All(desc.ClassRelation) {
		theirs := o.(*desc.Relation)
		if !theirs.HasDroppedRanges() {
			continue
		}
		base, ours := counterpart(theirs, m.theirs.catalog, m.base.catalog), counterpart(theirs, m.theirs.catalog, m.ours.catalog)
		if base != nil && (m.redefinedView(m.theirs, base, theirs) || len(base.Columns) != len(theirs.Columns)) {
			base, ours = nil, nil
		}
		if ours != nil && ours.Windowed() && ours.FollowsCommits() && droppedRanges(theirs).Minus(droppedRanges(ours)) != nil { // while it has the chunks
			if _, err := m.r.s.System("SELECT _timescaledb_functions.follow($1::oid)", ours.OID); err != nil {
				return err
			}
		}
		changes, err := m.changesOfBuckets(base, m.theirs, theirs, theirs)
		if err != nil {
			return err
		}
		if ours != nil && len(changes) > 0 {
			if m.redefinedView(m.ours, base, ours) || len(ours.Columns) != len(theirs.Columns) || ours.BucketColumn() != theirs.BucketColumn() {
				return m.errBuckets(theirs)
			}
			now, err := m.r.open(m.r.working())
			if err != nil {
				return err
			}
			ourChanges, err := m.changesOfBuckets(base, now, now.catalog.Relation(ours.OID), theirs)
			if err != nil {
				return err
			}
			for bucket, sum := range ourChanges {
				if changes[bucket] != sum && changes[bucket] != 0 {
					return m.errBuckets(theirs)
				}
				delete(changes, bucket)
			}
		}
		if len(changes) > 0 {
			m.buckets = append(m.buckets, changedBuckets{theirs, changes})
		}
	}
	return nil
}

func (m *merge) errBuckets(theirs *desc.Relation) error {
	return errState("cannot merge the buckets that continuous aggregate %s has of dropped chunks", displayName(m.theirs.catalog, theirs)).
		WithDetail("The merged branch has changed such buckets, and this one has changed them too or has created the aggregate again.")
}

// mergeBuckets replaces our rows of the planned buckets by theirs.
func (m *merge) mergeBuckets() error {
	for _, b := range m.buckets {
		c := m.r.x.Writer.Snapshot()
		target := counterpart(b.theirs, m.theirs.catalog, c)
		if target == nil {
			continue
		}
		rows, err := m.r.openRows(state{}, m.theirs, relationPair{to: b.theirs})
		if err != nil {
			return err
		}
		name, column := ext.RelationName(c, target), b.theirs.BucketColumn()-1
		columns := safesql.Map(target.Columns, func(c desc.Column) safesql.SQL { return safesql.Ident(c.Name) })
		var values []safesql.SQL
		flush := func(statement func(list safesql.SQL) safesql.SQL, least int) (err error) {
			if len(values) >= least {
				_, err = m.r.s.Run(ext.Query{SQL: statement(safesql.Join(values, ", ")).String()})
				values = nil
			}
			return err
		}
		remove := func(list safesql.SQL) safesql.SQL {
			return safesql.Format("DELETE FROM %s WHERE %s IN (%s)", name, columns[column], list)
		}
		insert := func(list safesql.SQL) safesql.SQL {
			return safesql.Format("INSERT INTO %s (%s) VALUES %s", name, safesql.Join(columns, ", "), list)
		}
		for bucket := range b.changes {
			values = append(values, safesql.Literal(bucket))
		}
		if err := flush(remove, 1); err != nil {
			return err
		}
		for row, err := range rows.all() {
			if err == nil && b.changes[row.new[column].text] != 0 {
				values = append(values, valuesOf(row.new))
				err = flush(insert, vector.Size)
			}
			if err != nil {
				return err
			}
		}
		if err := flush(insert, 1); err != nil {
			return err
		}
		// They may have dropped chunks that ours never had.
		if err := m.addDropped(target, droppedRanges(b.theirs).Minus(droppedRanges(counterpart(b.theirs, m.theirs.catalog, m.base.catalog)))); err != nil {
			return err
		}
	}
	return nil
}
