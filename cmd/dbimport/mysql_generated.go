//go:build !no_connect

package dbimport

import (
	"errors"
	"fmt"
	"slices"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqlschema"
)

// generatedCheck compares the values that the target computes for a column with the source's.
type generatedCheck struct {
	column  int
	sum     checksum // of the stored columns and this one
	anyData bool     // a script may have NULL as a placeholder
}

// expressionDiffers is the error for a generated column that fails verification.
type expressionDiffers struct {
	table  mysqllex.Name
	column string
}

func (e expressionDiffers) Error() string {
	return fmt.Sprintf("verification of %s failed: the target computes other values for the generated column %s", e.table.Table, e.column)
}

func (c *converter) addGeneratedChecks() {
	for i, column := range c.columns {
		if column.Generated != "" {
			normalizers := append(slices.Clone(c.sum.normalizers), normalizerFor(column.Type))
			c.generated = append(c.generated, &generatedCheck{column: i, sum: checksum{normalizers: normalizers}})
		}
	}
}

// sumGenerated adds a row, whose stored columns are encoded in line, to the checks.
func (c *converter) sumGenerated(line []byte, row binlog.Row) error {
	for _, g := range c.generated {
		extended, err := c.appendValue(append(line, '\t'), row, g.column)
		if err != nil {
			return err
		}
		g.anyData = g.anyData || row[g.column] != nil
		_, _ = g.sum.Write(append(extended, '\n'))
	}
	return nil
}

// verifyConverted verifies a table, including its generated columns.
func (x *Import) verifyConverted(c *converter) error {
	for _, g := range c.generated {
		if x.noVerify || !g.anyData || c.stored == nil {
			continue
		}
		column, got := c.columns[g.column], &checksum{normalizers: g.sum.normalizers}
		if err := x.target.copyOut(got, "SELECT "+c.names+", "+column.Name+" FROM "+c.table.Name); err != nil {
			return err
		} else if got.sum == g.sum.sum {
			continue
		}
		stored := &checksum{normalizers: c.sum.normalizers}
		if err := x.target.copyOut(stored, c.query()); err != nil {
			return err
		} else if stored.sum == c.sum.sum {
			return expressionDiffers{c.table.Source, column.Source}
		}
	}
	return x.verify(c.table.Source.Table, c.query(), &c.sum)
}

// retryUntranslated repeats a copy without each expression that turns out to give other values, as for a zero date.
func (x *Import) retryUntranslated(copyAll func() error) error {
	for {
		err := copyAll()
		e, differs := errors.AsType[expressionDiffers](err)
		if !differs {
			return err
		}
		x.printf("%v; starting again without its expression", e)
		x.report, x.untranslated = report{}, append(x.untranslated, e.table.String()+e.column)
		if err := x.target.exec("ROLLBACK"); err != nil {
			return err
		}
	}
}

func (x *Import) dropUntranslated(t *mysqlschema.Table) {
	for _, c := range t.Columns {
		if slices.Contains(x.untranslated, t.Source.String()+c.Source) {
			x.dropExpression(t, c, "a translation gives other values")
		}
	}
}

func (x *Import) dropExpression(t *mysqlschema.Table, c *mysqlschema.Column, reason string) {
	c.Generated = ""
	x.report.Omitted(t.Source.Table+": expression of generated column "+c.Source, reason)
}
