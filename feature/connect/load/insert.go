package load

import (
	"slices"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
)

// violation is a row that the executor has skipped.
type violation struct {
	row int32
	err *pgerr.Error
}

// screened is a window that implements dml.RowSkipper.
type screened struct {
	window
	l *Loader
}

func (w *screened) Skip(row int, e *pgerr.Error) {
	w.l.violations = append(w.l.violations, violation{w.l.window.rows[row], e})
}

// prepareDirect prepares to insert batches like b without a transform.
func (l *Loader) prepareDirect(b *Batch) (writer, error) {
	in := l.input(b.Columns)
	if l.Tolerant && l.Write == nil && l.Target.View == nil && len(l.Target.Rules) == 0 { // the action of a rule would still see a skipped row
		in.Scan = func() function.Rows { return &screened{l.window, l} }
	}
	run, err := l.prepareInsert(b.Op, in, b.optional)
	return func() (Written, error) {
		n, err := run()
		return Written{Rows: n, Filtered: max(int64(len(l.window.rows)-len(l.violations))-n, 0)}, err
	}, err
}

// prepareInsert prepares to insert or upsert the rows of an input. optional is as in Batch.
func (l *Loader) prepareInsert(op record.Op, in *ext.Input, optional []int) (func() (int64, error), error) {
	snapshot, err := l.s.Catalog()
	if err != nil {
		return nil, err
	}
	names := fieldNames(in.Columns)
	values := safesql.Map(names, safesql.Ident)
	for _, k := range optional {
		value, err := l.defaultOf(names[k])
		if err != nil {
			return nil, err
		}
		flag := format.UniqueNames(append(fieldNames(in.Columns), "missing"))[len(in.Columns)]
		in.Columns = append(in.Columns, types.Field{Name: flag, Type: types.BoolType, Mod: -1})
		values[k] = safesql.Format("CASE WHEN %s THEN (%s)::%s ELSE %s END",
			safesql.Ident(flag), value, l.typeName(in.Columns[k].Type), values[k])
	}
	target := ext.RelationName(snapshot, l.Target)
	sql := safesql.Format("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM batch", target, safesql.Idents(names), safesql.Join(values, ", "))
	switch key := l.upsertKey(); {
	case op == record.Upsert && key == nil:
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "upsert needs a primary key on \"%s\"", l.Target.Name)
	case names == nil:
		sql = safesql.Format("INSERT INTO %s SELECT FROM batch", target)
	case op == record.Upsert:
		sql = safesql.Format("%s %s", sql, onConflict(key, names))
	}
	return l.s.Prepare(ext.Query{SQL: sql.String(), UserSQL: l.Transform != "", Input: in})
}

// defaultOf returns the default expression of a column of the target.
func (l *Loader) defaultOf(column string) (safesql.SQL, error) {
	rows, err := l.s.System("SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = $1 AND adnum = $2", l.Target.OID, int64(l.Target.Number(column)))
	if len(rows) == 0 {
		return safesql.Text("NULL"), err
	}
	return safesql.Unchecked(rows[0].Text(0)), nil
}

func fieldNames(fields []types.Field) []string {
	return sliceutil.Map(fields, func(f types.Field) string { return f.Name })
}

func onConflict(key, names []string) safesql.SQL {
	if others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(key, name) }); len(others) > 0 {
		names = others
	}
	set := safesql.Map(names, func(name string) safesql.SQL { return safesql.Format("%[1]s = excluded.%[1]s", safesql.Ident(name)) })
	return safesql.Format("ON CONFLICT (%s) DO UPDATE SET %s", safesql.Idents(key), safesql.Join(set, ", "))
}

// typeName returns the qualified name of a type, which implies no modifier.
func (l *Loader) typeName(t *types.Type) safesql.SQL {
	schema, _ := l.s.Env().Names.SchemaName(t.Schema)
	return safesql.Qualified(schema, t.Name)
}
