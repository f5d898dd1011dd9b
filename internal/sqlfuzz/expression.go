package sqlfuzz

import (
	"cmp"
	"strings"
)

// column is what can be written where a value of its type is wanted.
type column struct{ ref, of string }

// scope is what an expression may refer to.
type scope struct {
	columns []column
	keys    []string // together different in every row, if there are any
	outer   *scope
	grouped *scope // the rows that aggregates take, in a grouped query
	windows bool   // window functions may stand here
}

// bare is the scope without what may stand only outside of functions of many rows.
func (s *scope) bare() *scope {
	inner := *s
	inner.grouped, inner.windows = nil, false
	return &inner
}

// expression writes one of a type, depth forms deep at most.
func (g *Generator) expression(s *scope, of string, depth int) *Part {
	if depth <= 0 || g.chance(15*g.nested) {
		return g.leaf(s, of)
	}
	simple := []*Part{part("NULL::" + of), g.leaf(s, of)}
	switch n := g.r.IntN(100); {
	case n < 30 && s.grouped != nil && len(aggregates[of]) > 0:
		return g.aggregate(s.grouped, of).or(simple...)
	case n < 42 && s.windows:
		if w := g.window(s, of); w != nil {
			return w.or(simple...)
		}
	case n < 45+12/g.nested && g.nested < 3:
		return g.subquery(s, of).or(simple...)
	}
	list := forms[of]
	if g.chance(20) {
		list = anyForms
	} else if of == "bool" && g.chance(40) {
		return g.fill(s, pick(g, tests), pick(g, types), depth-1).or(part("true"), part("false"), g.leaf(s, of))
	}
	return g.fill(s, pick(g, list), of, depth-1).or(simple...)
}

// leaf is a column in reach or a constant.
func (g *Generator) leaf(s *scope, of string) *Part {
	for at := s; at != nil; at = at.outer {
		if at.outer != nil && g.chance(30) {
			continue
		}
		var fit []string
		for _, c := range at.columns {
			if c.of == of {
				fit = append(fit, c.ref)
			}
		}
		if len(fit) > 0 && g.chance(85) {
			return part(pick(g, fit))
		}
	}
	if g.chance(5) {
		return part("NULL::" + of)
	}
	return part(g.literal(of))
}

// fill puts expressions in the places of a form.
func (g *Generator) fill(s *scope, form, same string, depth int) *Part {
	out := &Part{}
	for {
		before, after, found := strings.Cut(form, "$")
		if !found || strings.HasPrefix(after, "'") {
			out.parts = append(out.parts, &Part{text: form})
			return out
		}
		if again, ok := strings.CutPrefix(after, "="); ok {
			out.parts = append(out.parts, &Part{text: before}, out.parts[len(out.parts)-1])
			form = again
			continue
		}
		of := ""
		for _, t := range types {
			if strings.HasPrefix(after, t) && len(t) > len(of) {
				of = t
			}
		}
		form = after[len(of):]
		of = cmp.Or(of, same)
		out.parts = append(out.parts, &Part{text: before}, g.expression(s, of, depth))
	}
}

// aggregate takes rows of a scope. One over columns of an outer query alone would be that query's,
// so where those may stand in it a filter names a column of its own.
func (g *Generator) aggregate(rows *scope, of string) *Part {
	form := pick(g, aggregates[of])
	if rows.outer != nil && len(rows.columns) > 0 && g.chance(40) {
		return part(g.fill(rows, form, of, 1), " FILTER (WHERE "+pick(g, rows.columns).ref+pick(g, []string{" IS NULL)", " IS NOT NULL)", " IS NOT NULL)"}))
	}
	own := *rows
	own.outer = nil
	value := g.fill(&own, form, of, 1)
	if g.chance(20) {
		return part(value, optional(" FILTER (WHERE ", g.expression(&own, "bool", 1), ")"))
	}
	return value
}

// window is a function over a window, or nil where none gives the type.
func (g *Generator) window(s *scope, of string) *Part {
	inner := *s
	inner.windows = false
	functions, order := windows[of], []*Part{g.expression(&inner, pick(g, types), 1)}
	if len(s.keys) > 0 && len(keyed[of]) > 0 && g.chance(50) {
		functions = keyed[of]
		order = append(order, part(strings.Join(s.keys, ", ")))
	}
	if len(functions) == 0 {
		return nil
	}
	over := part(" ORDER BY ", list(order, pick(g, []string{", ", " DESC, ", " NULLS FIRST, "})))
	if len(order) > 1 && g.chance(30) {
		over = part(over, optional(pick(g, []string{" ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING", " ROWS UNBOUNDED PRECEDING", " ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING",
			" GROUPS BETWEEN 1 PRECEDING AND CURRENT ROW", " ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING EXCLUDE CURRENT ROW"})))
	}
	return part(g.fill(&inner, pick(g, functions), of, 1), " OVER (", optional("PARTITION BY ", g.expression(&inner, pick(g, types), 1)), over, ")")
}

// subquery writes one that gives a value, correlated or not.
func (g *Generator) subquery(s *scope, of string) *Part {
	g.nested++
	defer func() { g.nested-- }()
	outer := *s
	outer.grouped, outer.windows = nil, false
	if of == "bool" {
		switch g.r.IntN(5) {
		case 0, 1:
			query, _ := g.query(&outer, []string{pick(g, types)})
			return part("(", pick(g, []string{"EXISTS (", "NOT EXISTS ("}), query, "))")
		case 2, 3:
			t := pick(g, types)
			query, _ := g.query(&outer, []string{t})
			return part("(", g.expression(s, t, 1), pick(g, []string{" IN (", " NOT IN (", " = ANY (", " <> ALL (", " < ANY (", " >= ALL ("}), query, "))")
		}
	}
	if of == "int[]" && g.chance(50) {
		from, in := g.from(&outer, 1)
		x := g.expression(in, "int", 1)
		return part("ARRAY(SELECT ", x, from, g.where(in), " ORDER BY 1)")
	}
	// Many rows would fail: one by an aggregate, or by a limit.
	from, in := g.from(&outer, 4-g.nested)
	if g.chance(60) && len(aggregates[of]) > 0 {
		value := g.aggregate(in.bare(), of)
		if g.chance(30) {
			value = part("coalesce(", value, ", ", g.literal(of), ")").or(value)
		}
		return part("(SELECT ", value, from, g.where(in), ")")
	}
	return part("(SELECT ", g.expression(in, of, 1), " AS v", from, g.where(in), " ORDER BY 1 LIMIT 1)")
}
