//go:build !no_connect

package dbimport

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/sliceutil"
	"datapunk/internal/sqlscan"
	"datapunk/internal/textutil"
)

type sqliteTable struct {
	source, name string
	definition   mysqllex.Tokens
	items        []mysqllex.Tokens // the definitions of the columns, and then of the constraints
	columns, key []*sqliteColumn
}

type sqliteColumn struct {
	source, name, object string
	declared, initial    string // the type and the default
	notNull, hasNulls    bool
	keyPosition          int
	expression           mysqllex.Tokens // of a generated column
	generated            string          // its translation
	candidates           []*sqliteType   // the first is the column's type
}

func (c *sqliteColumn) typeName() string { return c.candidates[0].name }

func findColumn(columns []*sqliteColumn, name string) *sqliteColumn {
	return sliceutil.First(columns, func(c *sqliteColumn) bool { return sqlscan.Fold(c.source) == sqlscan.Fold(name) })
}

func columnList(columns []*sqliteColumn) string {
	return textutil.Commas(columns, func(c *sqliteColumn) string { return c.name })
}

func (s *sqliteImport) readColumns(t *sqliteTable) error {
	body, _ := t.definition.From(max(t.definition.Find("("), 0)).Group()
	t.items = body.List()
	rows, err := s.query(`SELECT name, upper(type), dflt_value, "notnull", pk, hidden FROM pragma_table_xinfo(?)`, t.source)
	taken := localNames{}
	for i, row := range rows {
		c := &sqliteColumn{source: row[0], name: s.rename(taken, row[0]), object: t.source + "." + row[0], declared: row[1], initial: row[2],
			notNull: row[3] != "0", candidates: candidateTypes(row[1])}
		if c.keyPosition, _ = strconv.Atoi(row[4]); c.keyPosition > 0 {
			t.key = append(t.key, c)
		}
		if t.columns = append(t.columns, c); row[5] != "0" && i < len(t.items) {
			c.expression, _ = t.items[i].From(t.items[i].Find("AS") + 1).Group()
		}
	}
	slices.SortFunc(t.key, func(a, b *sqliteColumn) int { return a.keyPosition - b.keyPosition })
	return err
}

// scanRows uses the unary plus to keep the driver from converting by the declared type.
func (s *sqliteImport) scanRows(t *sqliteTable, use func([]any) error) error {
	list := sliceutil.Map(t.columns, func(c *sqliteColumn) string { return "+" + quoteName(c.source) })
	return s.scan("SELECT "+strings.Join(list, ", ")+" FROM "+quoteName(t.source), nil, use)
}

// chooseTypes gives each column the first of its candidate types that holds all its values.
func (s *sqliteImport) chooseTypes(t *sqliteTable) error {
	misfits, filled := map[*sqliteColumn]any{}, make([]bool, len(t.columns))
	err := s.scanRows(t, func(values []any) error {
		for i, c := range t.columns {
			if values[i] == nil {
				c.hasNulls = true
				continue
			}
			before := c.candidates[0]
			c.candidates = slices.DeleteFunc(c.candidates, func(t *sqliteType) bool { return !t.holds(values[i]) })
			if filled[i] = true; c.candidates[0] != before {
				misfits[c] = values[i]
			}
		}
		return nil
	})
	for i, c := range t.columns {
		if declared := declaredTypes(c.declared) != nil; declared && misfits[c] != nil {
			s.report.Changed(fmt.Sprintf("%s: %s becomes %s because of %.40q", c.object, c.declared, c.typeName(), sqliteText(misfits[c])),
				"a column has values that its declared type does not hold")
		} else if !declared && !filled[i] {
			c.candidates = []*sqliteType{asText}
		}
	}
	return err
}

// load keeps the expressions of generated columns if they give SQLite's values.
func (s *sqliteImport) load(t *sqliteTable) error {
	var generated []*sqliteColumn
	for _, c := range t.columns {
		if c.expression != nil {
			if c.generated, _ = s.translate("expression of "+c.object, c.expression, t.columns); c.generated != "" {
				generated = append(generated, c)
			}
		}
	}
	if generated == nil {
		return s.copyTable(t)
	}
	err := cmp.Or(s.target.exec("SAVEPOINT generated"), s.copyTable(t))
	if err == nil {
		return s.target.exec("RELEASE generated")
	}
	for _, c := range generated {
		c.generated = ""
		s.report.Omitted("expression of "+c.object, "the table's generated columns do not give the same values here, and become plain ones")
	}
	return cmp.Or(s.target.exec("ROLLBACK TO generated; RELEASE generated"), s.copyTable(t))
}

func (s *sqliteImport) createTable(t *sqliteTable) error {
	var items []string
	for _, c := range t.columns {
		item := c.name + " " + c.typeName()
		if c.generated != "" {
			item += " GENERATED ALWAYS AS (" + c.generated + ") STORED"
		}
		if c.notNull {
			item += " NOT NULL"
		}
		items = append(items, item)
	}
	if slices.ContainsFunc(t.key, func(c *sqliteColumn) bool { return c.hasNulls }) {
		s.report.Changed(t.source, "the primary key has nulls, and becomes a unique constraint")
		items = append(items, "UNIQUE ("+columnList(t.key)+")")
	} else if t.key != nil {
		items = append(items, "PRIMARY KEY ("+columnList(t.key)+")")
	}
	return s.target.exec("CREATE TABLE " + t.name + " (" + strings.Join(items, ", ") + ")")
}

func (s *sqliteImport) copyTable(t *sqliteTable) error {
	if err := s.createTable(t); err != nil {
		return err
	}
	var sum checksum // of all columns, including generated ones
	sum.normalizers = sliceutil.Map(t.columns, func(c *sqliteColumn) normalizer { return c.candidates[0].normalize })
	stored := slices.DeleteFunc(slices.Clone(t.columns), func(c *sqliteColumn) bool { return c.generated != "" })
	in := s.target.startCopy(t.name, columnList(stored), new(checksum))
	var all, sent []byte
	err := in.end(s.scanRows(t, func(values []any) error {
		all, sent = all[:0], sent[:0]
		for i, c := range t.columns {
			start := len(all)
			if all = append(c.candidates[0].appendField(all, values[i]), '\t'); c.generated == "" {
				sent = append(sent, all[start:]...)
			}
		}
		all[len(all)-1], sent[len(sent)-1] = '\n', '\n'
		_, _ = sum.Write(all)
		_, err := in.Write(sent)
		return err
	}))
	if err != nil {
		return err
	}
	return s.verify(t.source, "SELECT "+columnList(t.columns)+" FROM "+t.name, &sum)
}
