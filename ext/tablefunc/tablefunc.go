// Package tablefunc is the extension tablefunc: functions that make whole tables of what queries give.
package tablefunc

import (
	"embed"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "tablefunc", Files: files, Functions: function.Table{
		"normal_rand":           {Set: normal},
		"crosstab":              {Set: crosstab},
		"crosstab_hash":         {Set: categorized},
		"connectby_text":        {Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) { return connected(c, args, false) }},
		"connectby_text_serial": {Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) { return connected(c, args, true) }},
	}})
}

// normal gives random numbers about a mean.
func normal(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	n, mean, deviation := loop.At[int32](args[0], 0), loop.At[float64](args[1], 0), loop.At[float64](args[2], 0)
	if n < 0 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "number of rows cannot be negative")
	}
	return ext.Rows(int(n), func(_ int, out []*vector.Vector, i int) {
		vector.Of[float64](out[0])[i] = mean + deviation*c.Env.Random.Normal()
	}), nil
}

// line is a row of texts, nil for null.
type line []*string

func same(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }

// query runs a query that the user gave, and gives its rows as texts.
func query(c *function.Call, sql string, check func([]types.Field) error) (lines []line, err error) {
	wrong := error(nil) // is said only if there are rows
	err = c.Env.Runner.Select(safesql.Unchecked(sql).String(), func(columns []types.Field) error {
		wrong = check(columns)
		return nil
	}, func(row []*vector.Vector, i int) error {
		if wrong != nil {
			return wrong
		}
		l := make(line, len(row))
		for k, v := range row {
			if !v.Null(i) {
				l[k] = new(string(format.AppendText(nil, c.Env.Format, v, i)))
			}
		}
		lines = append(lines, l)
		return nil
	})
	return lines, err
}

// result are the columns of what a function returns.
func result(c *function.Call) []types.Field {
	if t := c.Return.Root(); t.Kind == types.Composite {
		return t.Fields
	}
	if c.Columns == nil { // they are the function's parameters
		for i, mode := range c.Func.Modes {
			if mode != 'i' && mode != 'v' {
				c.Columns = append(c.Columns, types.Field{Type: c.Func.AllArgs[i], Mod: -1})
			}
		}
	}
	return c.Columns
}

// table is a set of rows that are read from texts.
type table struct {
	c       *function.Call
	columns []types.Field
	lines   []line
}

func (t *table) Next(out []*vector.Vector, limit int) (int, error) {
	n := min(limit, len(t.lines))
	for i, l := range t.lines[:n] {
		for k, text := range l {
			if text == nil {
				out[k].SetNull(i)
			} else if err := format.ParseText(t.c.Env.Format, t.columns[k].Type, t.columns[k].Mod, *text, out[k], i); err != nil {
				return 0, err
			}
		}
	}
	t.lines = t.lines[n:]
	return n, nil
}

const invalidReturn = "invalid return type"
