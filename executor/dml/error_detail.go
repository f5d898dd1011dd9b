package dml

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// The DETAIL of an error shows only values that the user may read or has supplied. It shows none for a table whose
// row-level security policies apply to the user.

// errorRowFormat describes how to print a row in an error's DETAIL. As in PostgreSQL, a partition's row is printed in
// the column order of the table that the statement names.
type errorRowFormat struct {
	rel   *desc.Relation
	named []int16       // the columns for which the statement supplies values
	from  *table.Member // converts rows to the named table's layout, or nil
}

// withFailingRow adds the detail "Failing row contains" for row i to an error.
func (w *tableWriter) withFailingRow(e *pgerr.Error, cols []*vector.Vector, i int) *pgerr.Error {
	if w.errorRow.from != nil {
		cols = w.errorRow.from.ToNamed(cols)
	}
	return withFailingRow(w.env, e, w.errorRow.rel, w.errorRow.named, cols, i)
}

func withFailingRow(env *op.Env, e *pgerr.Error, rel *desc.Relation, named []int16, cols []*vector.Vector,
	i int) *pgerr.Error {
	if text := rowText(env, rel, named, cols, i); text != "" {
		e.WithDetail("Failing row contains %s.", text)
	}
	return e
}

// rowText formats a row for an error message as (1, abc, null), or as (a, c) = (1, null) if the user may see only some
// columns. It truncates values to 64 bytes, and returns "" if the user may see no column.
func rowText(env *op.Env, rel *desc.Relation, named []int16, cols []*vector.Vector, i int) string {
	if env.Names.Secured(rel.OID) {
		return ""
	}
	all := env.Names.Readable(rel.OID, 0)
	var names, parts []string
	for k := range rel.Columns {
		n := int16(k + 1)
		if rel.Columns[k].Dropped || !all && !slices.Contains(named, n) && !env.Names.Readable(rel.OID, n) {
			continue
		}
		names = append(names, rel.Columns[k].Name)
		if rel.Columns[k].Virtual {
			parts = append(parts, "virtual")
			continue
		}
		if cols[k].Null(i) {
			parts = append(parts, "null")
			continue
		}
		text := format.AppendText(nil, env.Format, cols[k], i)
		if len(text) > 64 {
			cut := 64
			for cut > 0 && text[cut]&0xc0 == 0x80 {
				cut--
			}
			text = append(text[:cut:cut], "..."...)
		}
		parts = append(parts, string(text))
	}
	values := "(" + strings.Join(parts, ", ") + ")"
	switch {
	case all:
		return values
	case parts == nil:
		return ""
	}
	return "(" + strings.Join(names, ", ") + ") = " + values
}

// readable reports whether an error may show the values of some columns. Column 0 stands for an expression, which
// requires SELECT on the whole table.
func readable(env *op.Env, rel *desc.Relation, columns []int16) bool {
	if env.Names.Secured(rel.OID) {
		return false
	}
	return env.Names.Readable(rel.OID, 0) || !slices.ContainsFunc(columns, func(n int16) bool { return n == 0 || !env.Names.Readable(rel.OID, n) })
}

// keyReadable reports whether an error may show the key of an index.
func (w *tableWriter) keyReadable(x *table.Index) bool {
	columns := sliceutil.Map(x.Keys, func(k table.KeyColumn) int16 { return k.Number })
	return readable(w.env, w.Table.Desc, columns)
}

// duplicateError returns the unique violation of row i. The key values come from cols for the primary key, and from
// keys for other indexes.
func (w *tableWriter) duplicateError(x *table.Index, keys, cols []*vector.Vector, i int) error {
	vals := keys
	if x == w.Table.Primary {
		vals = make([]*vector.Vector, len(x.Keys))
		for k, c := range x.Keys {
			vals[k] = cols[c.Number-1]
		}
	}
	return w.duplicateKeyError(x, vals, i)
}

// duplicateKeyError returns the unique violation for row i of the key values vals.
func (w *tableWriter) duplicateKeyError(x *table.Index, vals []*vector.Vector, i int) error {
	e := pgerr.Newf(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"%s\"", x.Desc.Name).On(w.schemaName(), w.Table.Desc.Name)
	if e.Constraint = x.Desc.Name; w.keyReadable(x) {
		e.WithDetail("Key (%s)=(%s) already exists.", w.keyNames(x), w.valueText(vals, i))
	}
	return e
}

func (w *tableWriter) keyNames(x *table.Index) string {
	var parts []string
	for k, c := range x.Keys {
		if c.Number != 0 {
			parts = append(parts, w.env.Format.Quoting().Ident(w.Table.Desc.Columns[c.Number-1].Name))
		} else {
			parts = append(parts, keyText(w.env.Names, x.Desc, k))
		}
	}
	return strings.Join(parts, ", ")
}

// keyText formats an expression key of an index as PostgreSQL's errors do.
func keyText(names function.Names, index *desc.Relation, k int) string {
	text, ok, err := names.Definition("index", index.OID, k+1, true)
	if err != nil || !ok {
		return index.Index.Keys[k].Name
	}
	return text
}

func (w *tableWriter) valueText(vals []*vector.Vector, i int) string {
	return valueText(w.env, vals, i)
}

func valueText(env *op.Env, vals []*vector.Vector, i int) string {
	var parts []string
	for _, v := range vals {
		if v.Null(i) {
			parts = append(parts, "null")
		} else {
			parts = append(parts, string(format.AppendText(nil, env.Format, v, i)))
		}
	}
	return strings.Join(parts, ", ")
}
