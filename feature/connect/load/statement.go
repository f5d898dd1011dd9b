package load

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// window is the rows that the relation "batch" has for the next statement. It implements function.Rows.
type window struct {
	values []*vector.Vector
	rows   []int32
}

func (w *window) Next(out []*vector.Vector, limit int) (int, error) {
	n := min(limit, len(w.rows))
	for k := 0; n > 0 && k < min(len(out), len(w.values)); k++ {
		out[k].Gather(0, w.values[k], w.rows[:n])
	}
	w.rows = w.rows[n:]
	return n, nil
}

func (l *Loader) input(columns []format.Column) *ext.Input {
	in := &ext.Input{Name: "batch", Scan: func() function.Rows { return new(l.window) }}
	for _, c := range columns {
		in.Columns = append(in.Columns, types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod})
	}
	return in
}

// statement returns the prepared statement for batches like b.
func (l *Loader) statement(b *Batch) (run writer, err error) {
	const maxStatements = 64
	key := fmt.Append(nil, b.Op, b.optional)
	for _, c := range b.Columns {
		key = binary.BigEndian.AppendUint64(append(append(key, c.Name...), 0), uint64(c.Type.OID)<<32|uint64(uint32(c.Mod)))
	}
	switch run = l.statements[string(key)]; {
	case run != nil:
		return run, nil
	case b.Op != record.Insert && (b.Op != record.Upsert || !l.Upsert):
		run, err = l.prepareChange(b)
	case l.Transform != "":
		run, err = l.prepareTransform(b.Op, b.Columns)
	default:
		run, err = l.prepareDirect(b)
	}
	if err != nil {
		return nil, err
	}
	if len(l.statements) == maxStatements {
		clear(l.statements)
	}
	l.statements[string(key)] = run
	return run, nil
}

// prepareChange prepares the statement for a batch of a change stream.
func (l *Loader) prepareChange(b *Batch) (writer, error) {
	sql, err := l.text(b.Op, b.Columns)
	if err != nil {
		return nil, err
	}
	run, err := l.s.Prepare(ext.Query{SQL: sql, UserSQL: l.Transform != "", Input: l.input(b.Columns)})
	return func() (w Written, err error) { w.Rows, err = run(); return w, err }, err
}

// Check reports the errors that the transform has for any batch with the given columns.
func (l *Loader) Check(columns []format.Column) error {
	_, _, err := l.source(columns)
	return err
}

// source returns the query for the rows to write, and the names of its columns.
func (l *Loader) source(columns []format.Column) (query string, names []string, err error) {
	if l.Transform == "" {
		return "(TABLE batch)", format.Names(columns), nil
	}
	query, l.window = "("+safesql.Unchecked(strings.TrimRight(l.Transform, "; \t\r\n")).String()+"\n)", window{}
	_, err = l.s.Run(ext.Query{SQL: "SELECT * FROM " + query + " q LIMIT 0", Input: l.input(columns), Columns: func(fields []types.Field) error {
		for _, f := range fields {
			if n, _ := l.Target.Column(f.Name); n == 0 {
				return pgerr.Newf(pgerr.UndefinedColumn, "the transform returns a column \"%s\", which \"%s\" does not have", f.Name, l.Target.Name).
					WithHint("Columns are matched by name. Use AS.")
			}
			names = append(names, f.Name)
		}
		return nil
	}})
	return query, names, err
}

func (l *Loader) text(op record.Op, columns []format.Column) (string, error) {
	snapshot, err := l.s.Catalog()
	if err != nil {
		return "", err
	}
	target, key := ext.QualifiedName(snapshot, l.Target), PrimaryKey(l.Target)
	keyed := key != nil && !slices.ContainsFunc(key, func(name string) bool { return !slices.Contains(format.Names(columns), name) })
	matches := each(key, " AND ", "t.%[1]s = b.%[1]s")
	switch {
	case op == record.Truncate:
		return "DELETE FROM " + target + " WHERE true", nil // as datapunk.safe_updates requires
	case op == record.Upsert && key == nil, (op == record.Update || op == record.Delete) && !keyed:
		return "", pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" needs the primary key of its source", l.Target.Name).
			WithDetail("Updates and deletions find their rows by it.")
	case op == record.Delete:
		return "DELETE FROM " + target + " t USING batch b WHERE " + matches, nil
	case op == record.Update && l.Transform != "":
		return "", pgerr.Unsupported("a transform of partial rows").WithHint("Have the source log whole rows, as by REPLICA IDENTITY FULL.")
	}
	source, names, err := l.source(columns)
	if err != nil {
		return "", err
	}
	insert := "INSERT INTO " + target + " (" + each(names, ", ", "%s") + ") OVERRIDING SYSTEM VALUE "
	if len(names) == 0 {
		return "INSERT INTO " + target + " SELECT FROM batch", nil
	}
	if others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(key, name) }); len(others) > 0 {
		names = others
	}
	if op == record.Update {
		return "UPDATE " + target + " t SET " + each(names, ", ", "%[1]s = b.%[1]s") + " FROM batch b WHERE " + matches, nil
	}
	if l.Transform != "" && keyed && !l.Upsert { // a changed row that the transform filters out has to leave the target
		insert = "WITH kept AS " + source + ", filtered AS (DELETE FROM " + target + " t USING batch b WHERE " + matches +
			" AND NOT EXISTS (SELECT FROM kept b WHERE " + matches + ")) " + insert
		source = "TABLE kept"
	}
	return insert + source + " ON CONFLICT (" + each(key, ", ", "%s") + ") DO UPDATE SET " + each(names, ", ", "%[1]s = excluded.%[1]s"), nil
}

// each formats a pattern with each quoted name, and joins the results.
func each(names []string, separator, pattern string) string {
	parts := make([]string, len(names))
	for i, name := range names {
		parts[i] = fmt.Sprintf(pattern, ext.QuoteName(name))
	}
	return strings.Join(parts, separator)
}

// PrimaryKey returns the names of the columns of a table's primary key, or nil.
func PrimaryKey(table *desc.Relation) (names []string) {
	for _, u := range table.Uniques {
		for i := 0; u.Primary && i < len(u.Columns); i++ {
			names = append(names, table.Columns[u.Columns[i]-1].Name)
		}
	}
	return names
}
