package object

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// statement builds and runs a statement on a table. It records the first error.
type statement struct {
	s    ext.Session
	t    *table
	args []any
	err  error
}

func (t *table) sqlName() safesql.SQL { return ext.RelationName(t.kind.catalog, t.relation) }

// value adds a column of a record as a parameter of the column's type.
func (st *statement) value(r ext.Record, column string) safesql.SQL {
	text, found := r[column]
	t := st.t.kind.catalog.Type(st.t.typeOf(column))
	if t == nil {
		st.err = pgerr.Newf(pgerr.UndefinedColumn, "%s has no property \"%s\"", indefinite(st.t.kind.Name), column)
	}
	if !found || st.err != nil {
		return safesql.Text("NULL")
	}
	v := vector.New(t.BaseType(), 1)
	st.err = ext.SetValue(textStyle(st.s), v, 0, text)
	v.Const, st.args = true, append(st.args, v)
	return safesql.Format("$%s", safesql.Int(int64(len(st.args))))
}

func (st *statement) matching(r ext.Record, columns ...string) safesql.SQL {
	return safesql.Join(safesql.Map(columns, func(column string) safesql.SQL {
		if _, found := r[column]; !found {
			return safesql.Format("%s IS NULL", safesql.Ident(column))
		}
		return safesql.Format("%s = %s", safesql.Ident(column), st.value(r, column))
	}), " AND ")
}

func (st *statement) run(sql safesql.SQL) ([]ext.Row, error) {
	if st.err != nil {
		return nil, st.err
	}
	return st.s.System(sql.String(), st.args...)
}

// insert leaves the columns that a record lacks to their defaults, unless they can be null.
func (r row) insert(s ext.Session) error {
	columns := slices.Sorted(maps.Keys(r.values))
	for _, c := range r.relation.Columns {
		if c.Default != "" && !c.NotNull && !c.Generated && !c.Dropped && !slices.Contains(columns, c.Name) {
			columns = append(columns, c.Name)
		}
	}
	st := statement{s: s, t: r.table}
	values := safesql.Map(columns, func(column string) safesql.SQL { return st.value(r.values, column) })
	_, err := st.run(safesql.Format("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE VALUES (%s)", r.sqlName(), safesql.Idents(columns), safesql.Join(values, ", ")))
	return err
}

// update writes the columns in which a record differs from the row. It fails if another transaction has changed one of them.
func (r row) update(s ext.Session, to ext.Record) error {
	var changed []string
	for _, c := range r.relation.Columns {
		if !sameValue(r.values, to, c.Name) {
			changed = append(changed, c.Name)
		}
	}
	if changed == nil {
		return nil
	}
	st := statement{s: s, t: r.table}
	assignments := safesql.Map(changed, func(column string) safesql.SQL {
		return safesql.Format("%s = %s", safesql.Ident(column), st.value(to, column))
	})
	changed = slices.DeleteFunc(changed, func(column string) bool { return r.typeOf(column) == types.OIDJSON }) // it has no equality
	rows, err := st.run(safesql.Format("UPDATE %s SET %s WHERE %s RETURNING 1", r.sqlName(), safesql.Join(assignments, ", "),
		st.matching(r.values, append(r.key(), changed...)...)))
	if rows == nil && err == nil {
		return pgerr.Newf(pgerr.TRSerializationFailure, "could not serialize access due to a concurrent change of %s", indefinite(r.kind.Name))
	}
	return err
}

func sameValue(a, b ext.Record, column string) bool {
	x, inA := a[column]
	y, inB := b[column]
	return x == y && inA == inB
}

func (r row) delete(s ext.Session) error {
	st := statement{s: s, t: r.table}
	_, err := st.run(safesql.Format("DELETE FROM %s WHERE %s", r.sqlName(), st.matching(r.values, r.key()...)))
	return err
}

func (r row) exists(s ext.Session) (bool, error) {
	st := statement{s: s, t: r.table}
	rows, err := st.run(safesql.Format("SELECT 1 FROM %s WHERE %s", r.sqlName(), st.matching(r.values, r.key()...)))
	return rows != nil, err
}

// serial returns the table's key and its sequence, if a sequence generates it.
func (t *table) serial() (column string, sequence types.OID) {
	if key := t.key(); len(key) == 1 {
		_, c := t.relation.Column(key[0])
		if sequences := append(token.Relations(c.Default), c.Sequence); sequences[0] != 0 {
			return c.Name, sequences[0]
		}
	}
	return "", 0
}

// advance keeps the table's sequence, if it has one, from generating keys up to a number. Only a superuser may use up more than half
// of it, since all roles need it.
func (t *table) advance(s ext.Session, last int64) error {
	column, sequence := t.serial()
	if sequence == 0 {
		return nil
	}
	if !s.Superuser() && (last > math.MaxInt64/2 || last > math.MaxInt32/2 && t.typeOf(column) == types.OIDInt4) {
		return t.kind.invalid("The number %d is too large for %s.", last, t.Name)
	}
	_, err := s.System("SELECT setval($1::oid, $2::bigint) WHERE $2::bigint > coalesce(pg_sequence_last_value($1::oid), 0)", sequence, last)
	return err
}

// number returns the row's serial key, or 0 if its table has none.
func (r row) number() (int64, error) {
	column, _ := r.serial()
	if column == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(r.values[column], 10, 64)
	if err != nil {
		return 0, r.kind.invalid("A row of %s has no valid %s.", r.Name, column)
	}
	return n, nil
}

// save updates the object's root row, and has its job restarted.
func (o *Object) save(s ext.Session, to ext.Record) error {
	if o.Kind.Revised != nil {
		o.Kind.Revised(to)
	}
	s.OnCommit(s.Host().Jobs().Reload)
	err := row{o.Kind.root(), o.Row}.update(s, to)
	o.Row = to
	return err
}

// Drop drops an object of the current database, without a check of privileges.
func (o *Object) Drop(s ext.Session) error {
	s.OnCommit(s.Host().Jobs().Reload)
	if o.Kind.Drop != nil {
		return s.As(desc.Superuser, func() error { return o.Kind.Drop(s, o.Row) })
	}
	return o.clear(s, o.Kind.tables)
}

// clear deletes the object's rows in some of its tables.
func (o *Object) clear(s ext.Session, tables []*table) error {
	for _, t := range slices.Backward(tables) {
		st := &statement{s: s, t: o.Kind.root()}
		if _, err := st.run(safesql.Format("DELETE FROM %s WHERE %s", t.sqlName(), t.belongsTo(st.matching(o.Row, st.t.key()...)))); err != nil {
			return err
		}
	}
	return nil
}

// belongsTo turns a condition on the root into one on the table.
func (t *table) belongsTo(root safesql.SQL) safesql.SQL {
	if t == t.kind.root() {
		return root
	}
	l := t.Links[0]
	parent := t.kind.table(l.Table)
	return safesql.Format("%s IN (SELECT %s FROM %s WHERE %s)", safesql.Ident(l.Column), safesql.Ident(l.Key), parent.sqlName(), parent.belongsTo(root))
}

// NextVersion is an ext.ObjectKind.Revised for a root whose column "version" tells a running job that its definition has changed.
func NextVersion(r ext.Record) {
	version, _ := strconv.ParseInt(r["version"], 10, 64)
	r["version"] = strconv.FormatInt(version+1, 10)
}
