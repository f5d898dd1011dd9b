//go:build !no_connect

package dbimport

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqlschema"
	"datapunk/ingest/mysqltype"
)

// converter turns the rows of a MySQL table into the target's text.
type converter struct {
	table       *mysqlschema.Table
	columns     []*mysqlschema.Column // of a source's row
	stored      []int                 // those that the target does not generate
	names       string                // of the stored columns
	sum         checksum
	generated   []*generatedCheck
	relax       []string // statements that must run before the converted rows are written
	value, line []byte
}

func newConverter(t *mysqlschema.Table, columns []*mysqlschema.Column) *converter {
	c := &converter{table: t, columns: columns, value: []byte{}}
	var names []string
	for i, column := range columns {
		if column.Generated == "" {
			c.stored, names = append(c.stored, i), append(names, column.Name)
			c.sum.normalizers = append(c.sum.normalizers, normalizerFor(column.Type))
		}
	}
	c.names = strings.Join(names, ", ")
	c.addGeneratedChecks()
	return c
}

func (c *converter) query() string { return "SELECT " + c.names + " FROM " + c.table.Name }

func invalidDate(text []byte) bool {
	if mysqltype.ZeroDate(text) {
		return true
	} else if len(text) < 10 || text[4] != '-' || text[7] != '-' || text[9] == ' ' || string(text[8:10]) <= "28" {
		return false
	}
	_, err := time.Parse(time.DateOnly, string(text[:10]))
	return err != nil
}

// convert returns a value that is valid until the next call, or nil for null.
func (c *converter) convert(column *mysqlschema.Column, raw []byte) (_ []byte, err error) {
	const nul = "NUL characters become U+FFFD"
	switch kind := column.Type.Kind; {
	case raw == nil || kind == mysqltype.Integer:
		return raw, nil
	case kind == mysqltype.Temporal && invalidDate(raw):
		if !bytes.HasPrefix(raw, []byte("0000-00-00")) {
			c.table.LosesValues(column, "partial and invalid dates, such as 1999-00-00, are lost")
		}
		return c.replaceDate(column), nil
	case kind == mysqltype.String && bytes.IndexByte(raw, 0) >= 0:
		c.table.LosesValues(column, nul)
		return bytes.ReplaceAll(raw, []byte{0}, []byte("\uFFFD")), nil
	case column.Type.Name == "json" && bytes.Contains(raw, []byte(`\u0000`)):
		if text := strings.NewReplacer(`\\`, `\\`, `\u0000`, `\ufffd`).Replace(string(raw)); text != string(raw) {
			c.table.LosesValues(column, nul)
			return []byte(text), nil
		}
	}
	if c.value, err = column.Type.AppendInput(c.value[:0], raw); err != nil {
		return nil, fmt.Errorf("column %s of %s: %w", column.Source, c.table.Source.Table, err)
	}
	return c.value, nil
}

func (c *converter) replaceDate(column *mysqlschema.Column) []byte {
	if column.Key {
		c.table.Changed(column, "zero and invalid dates in a primary key become -infinity")
		return []byte("-infinity")
	}
	if c.table.Changed(column, "zero and invalid dates become NULL, which the column now accepts"); column.NotNull {
		column.NotNull, c.relax = false, append(c.relax, "ALTER TABLE "+c.table.Name+" ALTER "+column.Name+" DROP NOT NULL")
	}
	return nil
}

// encode sets c.line to a row in COPY's text format.
func (c *converter) encode(row binlog.Row) (err error) {
	if len(row) != len(c.columns) {
		return fmt.Errorf("a row of %s has %d values for %d columns", c.table.Source.Table, len(row), len(c.columns))
	}
	line := c.line[:0]
	for n, i := range c.stored {
		if n > 0 {
			line = append(line, '\t')
		}
		if line, err = c.appendValue(line, row, i); err != nil {
			return err
		}
	}
	err = c.sumGenerated(line, row)
	c.line = append(line, '\n')
	return err
}

func (c *converter) appendValue(line []byte, row binlog.Row, i int) ([]byte, error) {
	text, err := c.convert(c.columns[i], row[i])
	if text == nil {
		return append(line, `\N`...), err
	}
	return appendEscaped(line, text), err
}
