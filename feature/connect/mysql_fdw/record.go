package mysql_fdw

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strconv"

	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqltype"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// converter turns the changes of one definition of a remote table into records.
type converter struct {
	remote  *binlog.Table
	table   *record.Table
	fields  []recordField
	missing error        // set if the remote table lacks a column of the foreign table
	absent  *pgerr.Error // set if the server lacks the table
	buffer  []byte

	nullsPartialDates bool

	fieldName func(column string) string
}

type recordField struct {
	name   string
	column int         // of the remote table
	local  *types.Type // nil if the foreign table lacks the column
}

// newConverter matches the columns of a foreign table with those of a remote definition. Remote columns that it lacks are new columns,
// but only for the server's owner: for others the foreign table may hide them.
func (s *source) newConverter(index int, t *binlog.Table) *converter {
	c, foreign := &converter{remote: t}, s.tables[index].Table
	c.nullsPartialDates = nullsPartialDates(foreign)
	names := map[int]string{}
	for _, local := range foreign.Columns {
		name := remote.ColumnName(local)
		i := t.Column(name)
		if i < 0 {
			c.missing = fdw.Drift(foreign, "column \"%s\" of remote table %s does not exist", name, t.Name).WithHint("Drop it from the foreign table.")
			continue
		}
		if c.fields = append(c.fields, recordField{local.Name, i, local.Type.BaseType()}); names[i] == "" {
			names[i] = local.Name
		}
	}
	undeclared := s.seesAll && !s.tables[index].DeclaredOnly
	for i, column := range t.Columns {
		if names[i] != "" {
			continue
		}
		if names[i] = column.Name; undeclared && !slices.ContainsFunc(c.fields, func(f recordField) bool { return f.name == column.Name }) {
			c.fields = append(c.fields, recordField{name: column.Name, column: i})
		}
	}
	c.fieldName = func(column string) string { return names[t.Column(column)] }
	c.table = t.Record(index, c.fieldName)
	return c
}

func (c *converter) record(change binlog.Change) record.Record {
	r := record.Record{Op: record.Upsert, Table: c.table, Unchecked: change.Unchecked}
	r.Source = c.remote.Table
	before, after := c.convert(change.Before, true, &r), c.convert(change.After, c.nullsPartialDates, &r)
	switch r.Old, r.Fields = before, after; {
	case before == nil && after == nil:
		r.Op = record.Truncate
	case after == nil:
		r.Op, r.Old, r.Fields = record.Delete, nil, before
	case before == nil && c.table.Key == nil:
		r.Op = record.Insert
	}
	return r
}

// convert returns the fields of a row, if there is one. An invalid value sets the record's error. An old row needs nullsPartial,
// or else a partial date could not be corrected in the source.
func (c *converter) convert(row binlog.Row, nullsPartial bool, r *record.Record) []record.Field {
	if row == nil {
		return nil
	}
	fields := make([]record.Field, 0, len(c.fields))
	for _, f := range c.fields {
		field, t, raw := record.Field{Name: f.name}, &c.remote.Columns[f.column].Type, row[f.column]
		date := t.Kind == mysqltype.Temporal && (f.local == nil || f.local.Category == 'D')
		if date && !nullsPartial && isPartialDate(raw) {
			r.Err = errPartialDate(f.name)
		} else if raw != nil && (!date || !mysqltype.ZeroDate(raw)) {
			text, err := c.input(t, f.local, raw)
			if field.Kind, field.Text = record.Input, text; err != nil {
				r.Err = pgerr.Newf(pgerr.DataException, "column \"%s\": %v", f.name, err)
			}
		}
		fields = append(fields, field)
	}
	return fields
}

// input converts a value for a local type as a scan does.
func (c *converter) input(t *mysqltype.Type, local *types.Type, raw []byte) (_ string, err error) {
	switch {
	case local == nil:
	case local == types.Bytea:
		return connector.Bytea(raw), nil
	case local == types.UUID && len(raw) == 16:
		return hex.EncodeToString(raw), nil
	case local == types.BoolType && t.Kind == mysqltype.Integer:
		return strconv.FormatBool(len(bytes.Trim(raw, "0")) > 0), nil
	case local == types.BoolType && t.Kind == mysqltype.Bit:
		return strconv.FormatBool(mysqltype.Bits(raw) != 0), nil
	case local.Category == 'N' && t.Kind == mysqltype.Bit:
		return strconv.FormatUint(mysqltype.Bits(raw), 10), nil
	case local == types.Timestamptz && t.Kind == mysqltype.Temporal:
		return string(raw) + " +00", nil
	case t.Kind == mysqltype.Binary || t.Kind == mysqltype.Temporal:
		return string(raw), nil
	}
	c.buffer, err = t.AppendInput(c.buffer[:0], raw)
	return string(c.buffer), err
}
