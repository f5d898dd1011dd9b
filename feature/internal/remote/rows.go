package remote

import (
	"database/sql/driver"
	"fmt"
	"io"
	"strconv"

	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// BatchBytes is about how much remote data is held at once.
const BatchBytes = 1 << 20

// Style returns the session's format with the default styles and UTC, in which values are exchanged.
func Style(env *function.Env) *format.Context {
	style := *env.Format
	style.Datetime, style.NoArrayNulls, style.ByteaEscape, style.ExtraFloatDigits = &datetime.Style{Level: style.Level}, false, false, 1
	style.Locales.Monetary = nil
	return &style
}

// FieldError adds the field to an error of its conversion.
func FieldError(err error, f fdw.Field) error {
	if f.Column == "" {
		return err
	}
	return pgerr.Of(err).WithWhere("column \"%s\" of foreign table \"%s\"", f.Column, f.Table)
}

// Text returns the text of a driver's value, "" for null.
func Text(value driver.Value) string {
	switch x := value.(type) {
	case nil:
		return ""
	case string:
		return x
	case []byte:
		return string(x)
	case int64:
		return strconv.FormatInt(x, 10)
	case float64:
		return string(format.AppendFloat(nil, x, 64, 1))
	}
	return fmt.Sprint(value)
}

// Texts reads a small result and closes it.
func Texts(rows driver.Rows, err error) (list [][]string, _ error) {
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var held budget.Growth
	for values := make([]driver.Value, len(rows.Columns())); ; {
		if err := rows.Next(values); err == io.EOF {
			return list, nil
		} else if err != nil {
			return nil, err
		}
		row := make([]string, len(values))
		for i, value := range values {
			row[i] = Text(value)
			if err := held.Add(len(row[i]) + 16); err != nil {
				return nil, err
			}
		}
		list = append(list, row)
	}
}

// DriverRows converts the rows of a database/sql driver.
type DriverRows struct {
	Rows   driver.Rows
	Fields []fdw.Field
	Style  *format.Context
	// Dates adjusts the values of date and time columns.
	Dates func(driver.Value, *fdw.Field) (driver.Value, error)
	// Done reports whether the driver has returned the end or an error.
	Done bool
}

// Next implements fdw.Rows. The driver's errors are returned as they are.
func (r *DriverRows) Next(out []*vector.Vector, limit int) (n int, err error) {
	values := make([]driver.Value, max(len(r.Fields), 1))
	if !r.Done && len(r.Rows.Columns()) != len(values) {
		return 0, pgerr.New(pgerr.FdwInvalidColumnNumber, "remote query result does not match the foreign table")
	}
	for size := 0; n < limit && size < BatchBytes && !r.Done; n++ {
		if err := r.Rows.Next(values); err != nil {
			if r.Done = true; err == io.EOF {
				break
			}
			return n, err
		}
		for k, v := range out {
			if err := r.store(values[k], &r.Fields[k], v, n); err != nil {
				return n, FieldError(err, r.Fields[k])
			}
			if v.Type.Phys == types.Bytes && !v.Null(n) {
				size += v.Len(n)
			}
		}
	}
	return n, nil
}

func (r *DriverRows) store(value driver.Value, f *fdw.Field, out *vector.Vector, i int) (err error) {
	base := f.Type.BaseType()
	if base.Category == 'D' {
		if value, err = r.Dates(value, f); err != nil {
			return err
		}
	}
	n, integer := value.(int64)
	_, isBytes := value.([]byte)
	switch {
	case value == nil:
		out.SetNull(i)
	case integer && f.Type == types.Int8:
		vector.Of[int64](out)[i] = n
	case integer && f.Type == types.Int4 && n == int64(int32(n)):
		vector.Of[int32](out)[i] = int32(n)
	case integer && f.Type == types.BoolType:
		vector.Of[bool](out)[i] = n != 0
	case base == types.Bytea, base == types.UUID && len(Text(value)) == 16 && isBytes:
		return format.ParseBinary(r.Style, f.Type, f.Mod, []byte(Text(value)), out, i)
	default:
		text := Text(value)
		if base != types.Text { // other input functions may assume valid text
			if err := format.CheckText(text); err != nil {
				return err
			}
		}
		return format.ParseText(r.Style, f.Type, f.Mod, text, out, i)
	}
	return nil
}

// Spool holds rows in work memory and a temporary file. It implements fdw.Rows.
type Spool struct {
	space *spill.Space // nil once it is closed
	rows  *spill.Rows
	scan  *spill.Scan
}

// NewSpool reads all rows from next, which works like fdw.Rows.Next.
func NewSpool(s ext.Session, fields []fdw.Field, next func([]*vector.Vector, int) (int, error)) (*Spool, error) {
	columns := []*types.Type{types.BoolType} // so that rows without fields are counted
	for _, f := range fields {
		columns = append(columns, f.Type)
	}
	p := &Spool{space: s.Space()}
	p.rows = p.space.NewRows(spill.Kept, columns)
	if err := p.fill(vector.NewBatch(columns, 1), next); err != nil {
		p.Close()
		return nil, err
	}
	p.scan = p.rows.Scan()
	return p, nil
}

func (p *Spool) fill(b *vector.Batch, next func([]*vector.Vector, int) (int, error)) error {
	for limit := 16; ; limit = min(2*limit, vector.Size) {
		for _, c := range b.Cols {
			c.Init(c.Type, limit)
		}
		n, err := next(b.Cols[1:], limit)
		if err != nil {
			return err
		} else if n == 0 {
			return p.rows.Finish()
		}
		if err := p.rows.Add(b.Cols, vector.Sequence(nil, n)); err != nil {
			return err
		}
	}
}

// Next returns the next rows.
func (p *Spool) Next(out []*vector.Vector, limit int) (int, error) {
	if p.space == nil {
		return 0, nil
	}
	b, err := p.scan.Next(limit)
	if b == nil || err != nil {
		p.Close()
		return 0, err
	}
	for k, v := range out {
		for i := range b.Rows() {
			v.Set(i, b.Cols[k+1], b.Row(i))
		}
	}
	return b.Rows(), nil
}

// Close releases the rows. It may be called repeatedly, and on nil.
func (p *Spool) Close() {
	if p != nil && p.space != nil {
		p.rows.Close()
		p.space.Close()
		p.space = nil
	}
}
