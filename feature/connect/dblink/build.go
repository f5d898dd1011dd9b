package dblink

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

func readable(s ext.Session, relation string) (*desc.Relation, catalog.Snapshot, error) {
	r, snapshot, err := ext.Relation(s, relation)
	if err != nil {
		return nil, nil, err
	}
	return r, snapshot, privilege.Relation(r).Allows(snapshot, s.User().OID, desc.Select)
}

func getPrimaryKey(s ext.Session, args ext.Row) ([]ext.Row, error) {
	r, _, err := readable(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	return s.System(`SELECT n, attname FROM pg_constraint, unnest(conkey) WITH ORDINALITY k (number, n), pg_attribute
		WHERE conrelid = $1::oid AND contype = 'p' AND attrelid = conrelid AND attnum = number ORDER BY n`, r.OID)
}

// rowSQL has the arguments of the functions that write a statement for a local row. Names and values are quoted.
type rowSQL struct {
	session        ext.Session
	table          string
	columns        []string
	key            []int    // indexes into columns
	source, target []string // values of key
}

func builder(build func(*rowSQL) (string, error)) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) (err error) {
		b := &rowSQL{}
		if b.session, err = ext.SessionOf(c.Env); err != nil {
			return err
		}
		if err := b.describe(ext.RowOf(c.Env.Format, args, i)); err != nil {
			return err
		}
		if len(args) > 4 {
			if b.source, err = b.keyValues(args[3], i, "source"); err != nil {
				return err
			}
		}
		if b.target, err = b.keyValues(args[len(args)-1], i, "target"); err != nil {
			return err
		}
		sql, err := build(b)
		out.SetString(i, sql)
		return err
	})
}

func (b *rowSQL) describe(args ext.Row) error {
	r, snapshot, err := readable(b.session, args.Text(0))
	if err != nil {
		return err
	}
	b.table = ext.QualifiedName(snapshot, r)
	if visible, _ := b.session.Env().Names.Visible("relation", r.OID); visible {
		b.table = format.QuoteIdent(r.Name)
	}
	for i := range r.Columns {
		if c := &r.Columns[i]; !c.Dropped {
			b.columns = append(b.columns, format.QuoteIdent(c.Name))
		}
	}
	numbers := strings.Fields(args.Text(1))
	count := min(len(numbers), int(args.Int(2)))
	if count <= 0 {
		return pgerr.New(pgerr.InvalidParameterValue, "number of key attributes must be > 0")
	}
	for _, text := range numbers[:count] {
		n, _ := strconv.Atoi(text)
		if n <= 0 || n > len(b.columns) {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid attribute number %d", n)
		}
		b.key = append(b.key, n-1)
	}
	return nil
}

func (b *rowSQL) keyValues(v *vector.Vector, i int, which string) (values []string, _ error) {
	texts, _, err := array.Texts(v, v.Index(i))
	if len(texts) != len(b.key) {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.ArraySubscriptError, "%s key array length must match number of key attributes", which))
	}
	values = slices.Repeat([]string{"NULL"}, len(texts))
	for k, text := range texts {
		if text != nil {
			values[k] = format.QuoteLiteral(*text)
		}
	}
	return values, nil
}

func (b *rowSQL) where(values []string) string {
	var conditions []string
	for k, value := range values {
		op := " = "
		if value == "NULL" {
			op = " IS "
		}
		conditions = append(conditions, b.columns[b.key[k]]+op+value)
	}
	return " WHERE " + strings.Join(conditions, " AND ")
}

// values returns the source row with the target's key.
func (b *rowSQL) values() ([]string, error) {
	values, targets := make([]string, len(b.columns)), make([]string, len(b.columns))
	for k, column := range b.columns {
		targets[k] = "pg_catalog.format('%L', " + column + ")"
	}
	sql := "SELECT " + strings.Join(targets, ", ") + " FROM " + b.table + b.where(b.source) + " LIMIT 2"
	switch n, err := b.session.Run(ext.Query{SQL: sql, Each: func(row ext.Row) error {
		for k := range row {
			values[k] = row.Text(k)
		}
		return nil
	}}); {
	case err != nil:
		return nil, err
	case n == 0:
		return nil, pgerr.New(pgerr.CardinalityViolation, "source row not found")
	case n > 1:
		return nil, pgerr.New(pgerr.CardinalityViolation, "source criteria matched more than one record")
	}
	for k, column := range b.key {
		values[column] = b.target[k]
	}
	return values, nil
}

func (b *rowSQL) insert() (string, error) {
	values, err := b.values()
	return "INSERT INTO " + b.table + "(" + strings.Join(b.columns, ",") + ") VALUES(" + strings.Join(values, ",") + ")", err
}

func (b *rowSQL) update() (string, error) {
	values, err := b.values()
	for k, value := range values {
		values[k] = b.columns[k] + " = " + value
	}
	return "UPDATE " + b.table + " SET " + strings.Join(values, ", ") + b.where(b.target), err
}

func (b *rowSQL) delete() (string, error) { return "DELETE FROM " + b.table + b.where(b.target), nil }
