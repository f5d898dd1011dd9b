package binlog

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"datapunk/ingest/mysqltype"
	"datapunk/internal/pgerr"
)

func (r *Reader) changes(t *Table, e *replication.RowsEvent) (changes []Change, err error) {
	switch {
	case int(e.ColumnCount) > len(t.Columns)+t.Hidden, int(e.ColumnCount) < len(t.Columns) && !t.Assumed:
		return nil, t.drift("its definition changed: the log has %d columns instead of %d", e.ColumnCount, len(t.Columns))
	case e.Type() == replication.EnumRowsEventTypeUnknown:
		return nil, t.drift("the log has a partial JSON update; every session needs binlog_row_value_options = ''")
	case slices.ContainsFunc(e.SkippedColumns, func(skipped []int) bool { return len(skipped) > 0 && skipped[0] < len(t.Columns) }):
		return nil, t.drift("the log has an incomplete row; every session needs binlog_row_image = FULL")
	}
	const noForeignKeyChecks = 2
	for n, values := range e.Rows {
		row := make(Row, len(t.Columns))
		for i := range min(len(values), len(row)) {
			if row[i], err = r.value(&t.Columns[i], values[i]); err != nil {
				return nil, err
			}
		}
		switch unchecked := e.Flags&noForeignKeyChecks != 0; {
		case e.Type() == replication.EnumRowsEventTypeInsert:
			changes = append(changes, Change{Table: t, After: row, Unchecked: unchecked})
		case e.Type() == replication.EnumRowsEventTypeUpdate && n%2 == 1:
			changes[n/2].After = row
		default:
			changes = append(changes, Change{Table: t, Before: row, Unchecked: unchecked})
		}
	}
	return changes, nil
}

// value converts a decoded value to what a query would return.
func (r *Reader) value(c *Column, value any) ([]byte, error) {
	switch v := value.(type) {
	case nil:
		return nil, nil
	case int8:
		return c.integer(int64(v), 8)
	case int16:
		return c.integer(int64(v), 16)
	case int32:
		if c.Type.Name == "mediumint" {
			return c.integer(int64(v), 24)
		}
		return c.integer(int64(v), 32)
	case int64:
		return c.integer(v, 64)
	case string:
		return r.text(c, []byte(v))
	case []byte:
		return r.text(c, v)
	}
	return fmt.Append(nil, value), nil
}

func (c *Column) integer(n int64, bits int) ([]byte, error) {
	switch {
	case c.Labels != nil:
		return c.label(n)
	case c.Type.Kind == mysqltype.Bit:
		return binary.BigEndian.AppendUint64(nil, uint64(n))[8-(c.Type.Length+7)/8:], nil
	case c.Type.Unsigned:
		return strconv.AppendUint(nil, uint64(n)&(1<<bits-1), 10), nil
	}
	return strconv.AppendInt(nil, n, 10), nil
}

func (c *Column) label(n int64) ([]byte, error) {
	var members []string
	for i, label := range c.Labels {
		if c.Type.Name == "enum" && n == int64(i+1) || c.Type.Name == "set" && n>>i&1 != 0 {
			members = append(members, label)
		}
	}
	text := strings.Join(members, ",")
	if c.Charset == "utf8mb4" && strings.Contains(text, "?") {
		return nil, pgerr.Unsupported(fmt.Sprintf("following the label \"%s\" of column \"%s\"", text, c.Name)).
			WithDetail("The source's catalog shows a question mark for any character beyond U+FFFF.")
	}
	return []byte(text), nil
}

func (r *Reader) text(c *Column, raw []byte) ([]byte, error) {
	padded := func(n int) []byte { return append(raw, make([]byte, max(n-len(raw), 0))...) } // the log omits trailing zeros
	switch c.Type.Name {
	case "binary":
		return padded(c.Type.Length), nil
	case "uuid":
		b := padded(16)
		return fmt.Appendf(nil, "%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]), nil
	case "inet4":
		return netip.AddrFrom4([4]byte(padded(4))).AppendTo(nil), nil
	case "inet6":
		return netip.AddrFrom16([16]byte(padded(16))).AppendTo(nil), nil
	case "json":
		if len(raw) == 0 {
			return []byte("null"), nil
		}
	}
	if c.Type.Kind != mysqltype.String || len(raw) == 0 {
		return raw, nil
	}
	return r.toUTF8(c.Charset, raw)
}
