package apply

import (
	"slices"

	"datapunk/feature/connect/load"
	"datapunk/ingest/record"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// A table without a key is a multiset, whose insertions and deletions commute. So the deletions wait for the end of the transaction,
// where one hash join finds them all.

// deletions are old rows with the same columns, in the target's types.
type deletions struct {
	spool
	width int // the columns that the target had; later ones were null in these rows
}

// deletesAtOnce reports whether a constraint would notice rows that wait for their deletion. It usually comes with an index.
func (t *table) deletesAtOnce() bool {
	return len(t.Source.Cascades) > 0 || slices.ContainsFunc(t.Loader.Target.Indexes, func(oid types.OID) bool {
		index := t.catalog.Relation(oid).Index
		return index.Unique && !index.Primary
	})
}

// written returns the target's columns that some rows fill.
func (t *table) written(in rows) []string {
	if t.Loader.Transform != "" {
		return t.mapping.written
	}
	return in.names()
}

func (t *table) writeByValue(c changes) (w load.Written, err error) {
	var old spool
	defer old.close()
	from, columns := c.rows, t.written(c.rows)
	if c.batch.Op != record.Delete {
		from = t.oldRows(c)
	}
	if _, err := t.run(t.project(t.mapping.query, columns, columns), from, &old); err != nil {
		return w, err
	}
	atOnce := t.deletesAtOnce() && old.stored.Len() > 0
	if atOnce && c.batch.Op != record.Delete && t.Loader.Transform == "" {
		if w.Rows, err = t.updateEqual(c.rows, old.rows()); err != nil || w.Rows > 0 {
			return w, err
		}
	}
	if atOnce {
		err = t.deleteEqual(old.rows(), nil)
	}
	if w.Rows = int64(old.stored.Len()); err == nil && c.batch.Op != record.Delete {
		w, err = t.Loader.Store(c.batch, record.Insert)
	}
	if err == nil && !atOnce && old.stored.Len() > 0 { // last, since a rollback would not undo it
		err = t.deleteLater(old.rows())
	}
	return w, err
}

func (t *table) deleteLater(old rows) error {
	width := len(t.Loader.Target.Columns)
	if n := len(t.deletions); n == 0 || t.deletions[n-1].width != width || !slices.Equal(t.deletions[n-1].rows().names(), old.names()) {
		t.deletions = append(t.deletions, &deletions{width: width})
	}
	_, err := t.run(safesql.Text("SELECT * FROM batch"), old, &t.deletions[len(t.deletions)-1].spool)
	return err
}

func (t *table) flushDeletions() error {
	defer t.dropDeletions()
	for _, d := range t.deletions {
		var added []string
		for _, c := range t.Loader.Target.Columns[d.width:] {
			added = append(added, c.Name)
		}
		if err := t.deleteEqual(d.rows(), added); err != nil {
			return err
		}
	}
	return nil
}

func (t *table) dropDeletions() {
	for _, d := range t.deletions {
		d.close()
	}
	t.deletions = nil
}

// matches is the condition that a row of t equals an old row b, whose columns have the given names there. Besides the text it compares
// the simple columns that are never null, which is cheaper and can use an index.
func matches(old rows, names []string) (safesql.SQL, error) {
	nullable := make([]bool, len(names))
	for scan, n := old.scan(), 1; n > 0; {
		var err error
		size := min(old.count, vector.Size)
		b := vector.NewBatch(typesOf(old.columns), size)
		if n, err = scan.Next(b.Cols, size); err != nil {
			return safesql.SQL{}, err
		}
		for k, column := range b.Cols {
			for i := 0; i < n && !nullable[k]; i++ {
				nullable[k] = column.Null(i)
			}
		}
	}
	var conditions []safesql.SQL
	for k, c := range old.columns {
		if !nullable[k] && c.Type.Schema == types.PgCatalog && (slices.Contains([]byte("NSD"), c.Type.Category) || c.Type == types.UUID || c.Type == types.Bytea) {
			conditions = append(conditions, safesql.Format("%s = %s", safesql.Qualified("t", c.Name), safesql.Qualified("b", names[k])))
		}
	}
	return safesql.Join(append(conditions, safesql.Format("%s = %s", image("t", old.names()), image("b", names))), " AND "), nil
}

// deleteEqual deletes one row for each old row, among those in which some other columns are null.
func (t *table) deleteEqual(old rows, nulls []string) error {
	condition, err := matches(old, old.names())
	if err != nil {
		return err
	}
	for _, name := range nulls {
		condition = safesql.Format("%s AND %s IS NULL", condition, safesql.Qualified("t", name))
	}
	text := image("b", old.names())
	n, err := t.run(safesql.Format(`DELETE FROM %s t USING (
			SELECT t.tableoid AS relation, t.ctid AS place, pg_catalog.row_number() OVER (PARTITION BY %s) <= b."row count" AS wanted FROM %s t
			JOIN (SELECT DISTINCT ON (%s) *, pg_catalog.count(*) OVER (PARTITION BY %s) AS "row count" FROM %s b) b ON %s) found
		WHERE t.tableoid = found.relation AND t.ctid = found.place AND found.wanted`, t.name, text, t.name, text, text, old.limited(), condition), old, nil)
	if err == nil && n < int64(old.count) && !t.Incomplete && t.Loader.Rejected == 0 {
		return t.errMissing().WithDetail("Without a key, a row is found by all its values.")
	}
	return err
}

// updateEqual updates one row that equals an old one.
func (t *table) updateEqual(fresh, old rows) (int64, error) {
	var names []string
	for i := range old.columns {
		names = append(names, oldName(i))
	}
	both, err := pair(fresh, old)
	if err != nil {
		return 0, err
	}
	condition, err := matches(old, names)
	if err != nil {
		return 0, err
	}
	return t.run(safesql.Format(`UPDATE %s t SET %s FROM (SELECT b.*, t.tableoid AS "old table", t.ctid AS "old place" FROM %s t JOIN %s b ON %s LIMIT 1) b
		WHERE t.tableoid = b."old table" AND t.ctid = b."old place"`, t.name, assignments(fresh.names()), t.name, both.limited(), condition), both, nil)
}
