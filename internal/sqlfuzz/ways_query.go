package sqlfuzz

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
)

// source is a piece of a statement that gives rows, with what can be named of them.
type source struct {
	text *Part
	*scope
}

// from joins some items.
func (w *Ways) from() source {
	s := w.item(nil)
	joins := pick(&w.Generator, []int{0, 0, 0, 0, 1, 1, 1, 2, 3})
	if w.nested > 1 {
		joins = pick(&w.Generator, []int{0, 0, 0, 1})
	}
	for range joins {
		s = w.join(s)
	}
	return s
}

func (w *Ways) join(left source) source {
	kind := pick(&w.Generator, []string{" JOIN ", " JOIN ", " JOIN ", " LEFT JOIN ", " LEFT JOIN ", " LEFT JOIN ", " RIGHT JOIN ", " FULL JOIN "})
	lateral := (kind == " JOIN " || kind == " LEFT JOIN ") && w.nested < 3 && w.chance(20)
	var right source
	on := part("true")
	if lateral {
		right = w.item(left.scope)
	} else {
		if right = w.item(nil); w.chance(10) {
			right = w.join(right)
			right.text = part("(", right.text, ")").or(right.text)
		}
		on = w.tie(left.scope, right.scope)
	}
	both := &scope{columns: slices.Concat(left.columns, right.columns)}
	if w.chance(25) {
		on = part(on, optional(" AND ", w.condition(pick(&w.Generator, []*scope{left.scope, right.scope, both}), 1)))
	}
	if left.keys != nil && right.keys != nil && kind != " FULL JOIN " { // there two rows may have nulls for all keys
		both.keys = slices.Concat(left.keys, right.keys)
	}
	return source{part(left.text, kind, right.text, " ON ", on).or(left.text, right.text), both}
}

// item is a table or a subquery; with rows to its left, a LATERAL one.
func (w *Ways) item(left *scope) source {
	name := w.alias()
	if left == nil && (w.nested > 2 || w.chance(72)) {
		t := pick(&w.Generator, w.kept)
		if w.tied > 0 && w.chance(70) { // it may be read for each row of another
			t = pick(&w.Generator, w.kept[3:])
		}
		return source{part(t.name + " AS " + name), t.scope(name)}
	}
	if left == nil && w.chance(12) {
		s := &scope{columns: []column{{name + ".x1", "many"}}}
		return source{part(pick(&w.Generator, []*Part{part("(VALUES (", w.constant("many"), "), (", w.constant("many"), "))"), part("(SELECT ", w.constant("many"), ")"),
			part("unnest(ARRAY[", w.constantList("many", 5), "])"), part("generate_series(1, ", w.constant("few"), ")")}), " AS "+name+" (x1)"), s}
	}
	var q source
	switch {
	case left != nil && w.chance(25):
		q = w.latest(left)
	case left == nil && len(w.written) > 0 && w.chance(30):
		q = pick(&w.Generator, w.written)
	default:
		if q = w.query(left); left == nil {
			w.written = append(w.written, q)
		}
	}
	s := &scope{}
	s.columns = sliceutil.Map(q.columns, func(c column) column { return column{name + "." + c.ref, c.of} })
	s.keys = sliceutil.Map(q.keys, func(k string) string { return name + "." + k })
	switch {
	case left != nil:
		return source{part("LATERAL (", q.text, ") AS "+name), s}
	case w.chance(20):
		w.with = append(w.with, part(name+" AS "+pick(&w.Generator, []string{"", "MATERIALIZED ", "NOT MATERIALIZED "})+"(", q.text, ")"))
		w.written = append(w.written, source{part("SELECT * FROM " + name), q.scope})
		return source{part(name), s}
	}
	return source{part("(", q.text, ") AS "+name), s}
}

// query writes a SELECT whose columns are x1, x2 and so on. With rows to its left it is tied to them.
func (w *Ways) query(left *scope) source {
	rows := w.correlated(left, left != nil)
	if left != nil && w.chance(35) {
		rows.scope = &scope{columns: append(slices.Clone(rows.columns), pick(&w.Generator, left.columns), pick(&w.Generator, left.columns)), keys: rows.keys}
	}
	var q selection
	switch n := w.r.IntN(100); {
	case n < 25 && left == nil, n < 8:
		q = w.grouped(rows)
	case n < 30 && left == nil:
		q = selection{lead: "DISTINCT ", values: w.some(rows.scope, 3), rest: rows.text}
	case n < 36:
		return w.firsts(rows)
	case n < 45:
		q = w.plain(rows)
		for range pick(&w.Generator, []int{1, 1, 1, 2, 3}) {
			q.values = append(q.values, w.window(rows.scope))
		}
	case n < 55:
		return w.combined(w.plain(rows), left)
	default:
		q = w.plain(rows)
		if w.nested < 2 && w.chance(15) {
			of := pick(&w.Generator, rows.columns).of
			if value, ok := w.scalar(rows.scope, of); ok {
				q.values = append(q.values, column{value.String(), of})
			}
		}
	}
	return w.cut(q.source(), left != nil)
}

// latest writes a subquery for the last row before the one to its left, or the first after it.
func (w *Ways) latest(left *scope) source {
	t, name := pick(&w.Generator, w.kept), w.alias()
	own := t.scope(name)
	time, ok := w.like(left, pick(&w.Generator, []string{"many", "date"}))
	if !ok {
		return w.query(left)
	}
	at, _ := w.like(own, time.of)
	way := pick(&w.Generator, [][2]string{{" < ", " DESC"}, {" <= ", " DESC"}, {" <= ", " DESC NULLS LAST"}, {" > ", ""}, {" >= ", ""}, {" >= ", " DESC"}})
	where := part(" WHERE " + at.ref + way[0] + time.ref)
	if kind, ok := w.like(left, "few"); ok && w.chance(75) {
		where = part(where, optional(" AND "+name+".a = "+kind.ref))
	}
	if w.chance(30) {
		where = part(where, optional(" AND ", w.condition(own, 0)))
	}
	if w.chance(20) {
		where = part(where, optional(" AND "+at.ref+w.operator()+time.ref+" - 5"))
	}
	rest := part(" FROM "+t.name+" AS "+name, where, " ORDER BY "+at.ref+way[1]+", "+name+".id"+w.direction()+" LIMIT 1")
	return selection{values: w.some(own, 3), rest: rest}.source()
}

// selection is a SELECT whose list is still open.
type selection struct {
	lead   string
	values []column
	keys   []string // of the values, those that tell rows apart
	rest   *Part
}

func (q selection) source() source {
	s := &scope{}
	var targets []*Part
	for i, c := range q.values {
		name := fmt.Sprintf("x%d", i+1)
		s.columns = append(s.columns, column{name, c.of})
		value := part(c.ref)
		if slices.Contains(q.keys, c.ref) {
			s.keys = append(s.keys, name)
		} else {
			value.or(part("1"))
		}
		targets = append(targets, part(value, " AS "+name))
	}
	return source{part("SELECT "+q.lead, list(targets, ", "), q.rest), s}
}

// some are up to so many different values.
func (w *Ways) some(s *scope, most int) (values []column) {
	for range 1 + w.r.IntN(most) {
		if c := w.value(s); !slices.Contains(values, c) {
			values = append(values, c)
		}
	}
	return values
}

func (w *Ways) plain(rows source) selection {
	q := selection{values: w.some(rows.scope, 3), rest: rows.text}
	if w.chance(70) {
		q.keys = rows.keys
		for _, c := range rows.columns {
			if slices.Contains(q.keys, c.ref) && !slices.Contains(q.values, c) {
				q.values = append(q.values, c)
			}
		}
	}
	return q
}

func (w *Ways) aggregateOf(c column) column {
	forms := []string{"min(%s)", "max(%s)", "min(%s)", "max(%s)"}
	switch {
	case c.of == "bool":
		forms = []string{"bool_and(%s)", "bool_or(%s)"}
	case whole(c.of):
		forms = append(forms, "count(%s)", "count(DISTINCT %s)", "sum(%s)", "count(*) FILTER (WHERE %s > 3)")
	case c.of == "numeric":
		forms = append(forms, "sum(%s)", "avg(%s)")
	}
	return column{fmt.Sprintf(pick(&w.Generator, forms), c.ref), c.of}
}

// keeperOf is an aggregate that has to keep its rows, or the different ones among them.
func (w *Ways) keeperOf(c column) column {
	f := pick(&w.Generator, []column{{"count(DISTINCT %s)", "few"}, {"count(DISTINCT %[1]s) FILTER (WHERE %[1]s::text > '2')", "few"},
		{"percentile_disc(0.3) WITHIN GROUP (ORDER BY %s)", c.of}, {"percentile_disc(0.9) WITHIN GROUP (ORDER BY %s DESC)", c.of},
		{"mode() WITHIN GROUP (ORDER BY %s)", c.of}, {"(array_agg(%[1]s ORDER BY %[1]s DESC))[2]", c.of}, {"(array_agg(DISTINCT %s))[3]", c.of}})
	if c.of == "array" && strings.Contains(f.ref, "array_agg") {
		// array_agg fails on a null array, and whether an unused column raises its error depends on the plan.
		return column{fmt.Sprintf(f.ref, c.ref+"::text") + "::int[]", f.of}
	}
	return column{fmt.Sprintf(f.ref, c.ref), f.of}
}

// refs names one to three columns, mostly one.
func (w *Ways) refs(s *scope) (list []string) {
	for range pick(&w.Generator, []int{1, 1, 1, 2, 2, 3}) {
		if ref := pick(&w.Generator, s.columns).ref; !slices.Contains(list, ref) {
			list = append(list, ref)
		}
	}
	return list
}

func (w *Ways) grouped(rows source) selection {
	q := selection{rest: rows.text}
	if w.chance(65) {
		q.values = slices.DeleteFunc(w.some(rows.scope, 3), func(c column) bool { return !strings.Contains(c.ref, ".") }) // no constants
	}
	if len(q.values) > 0 {
		for _, c := range q.values {
			q.keys = append(q.keys, c.ref)
		}
		by := strings.Join(q.keys, ", ")
		if w.chance(18) {
			by, q.keys = pick(&w.Generator, []string{"ROLLUP", "CUBE", "GROUPING SETS"})+" ("+by+")", nil
		}
		q.rest = part(q.rest, " GROUP BY "+by)
	}
	for range 1 + w.r.IntN(2) {
		q.values = append(q.values, w.aggregateOf(pick(&w.Generator, rows.columns)))
	}
	for w.chance(25) {
		q.values = append(q.values, w.keeperOf(pick(&w.Generator, rows.columns)))
	}
	if w.chance(25) {
		q.values = append(q.values, column{"count(*)", "few"})
	}
	if w.chance(20) {
		q.rest = part(q.rest, optional(" HAVING ", w.condition(&scope{columns: q.values}, 0)))
	}
	return q
}

func (w *Ways) direction() string {
	return pick(&w.Generator, []string{"", "", "", "", " DESC", " DESC", " DESC", " NULLS FIRST", " DESC NULLS LAST"})
}

// order is one that leaves no choice among the values that are wanted: it ends with the keys of the rows, or with those values.
func (w *Ways) order(s *scope, wanted ...column) string {
	var by []string
	for range w.r.IntN(3) {
		by = append(by, pick(&w.Generator, s.columns).ref)
	}
	if s.keys != nil && w.chance(80) {
		by = append(by, s.keys...)
	} else {
		for _, c := range wanted {
			by = append(by, c.ref)
		}
	}
	way, alike := w.direction(), w.chance(60)
	for i := range by {
		if by[i] += way; !alike {
			way = w.direction()
		}
	}
	return strings.Join(by, ", ")
}

// firsts writes DISTINCT ON.
func (w *Ways) firsts(rows source) source {
	on, other := w.refs(rows.scope), pick(&w.Generator, rows.columns)
	rest := part(rows.text, " ORDER BY "+strings.Join(on, w.direction()+", ")+w.direction()+", "+w.order(rows.scope, other))
	values := slices.DeleteFunc(slices.Clone(rows.columns), func(c column) bool { return c.ref != on[0] })
	return selection{lead: "DISTINCT ON (" + strings.Join(on, ", ") + ") ", values: append(values[:1], other), rest: rest}.source()
}

func (w *Ways) window(s *scope) column {
	over := ""
	if w.chance(60) {
		over = "PARTITION BY " + strings.Join(w.refs(s), ", ") + " "
	}
	c := pick(&w.Generator, s.columns)
	plain := column{pick(&w.Generator, []string{"rank()", "dense_rank()", "count(*)", "count(" + c.ref + ")"}), "few"}
	if f := w.aggregateOf(c); w.chance(25) && !strings.Contains(f.ref, "DISTINCT") { // frames of whole groups of equal rows
		if w.chance(50) {
			over += "ORDER BY " + pick(&w.Generator, s.columns).ref + w.direction() + pick(&w.Generator, []string{"", " GROUPS 1 PRECEDING", " GROUPS BETWEEN 1 FOLLOWING AND 2 FOLLOWING"})
		}
		return column{f.ref + " OVER (" + over + ")", f.of}
	}
	if s.keys == nil || w.chance(30) { // rows that are equal in the order get the same value
		return column{plain.ref + " OVER (" + over + "ORDER BY " + pick(&w.Generator, s.columns).ref + w.direction() + ")", plain.of}
	}
	over += "ORDER BY " + pick(&w.Generator, s.columns).ref + w.direction() + ", " + strings.Join(s.keys, ", ")
	if f := w.aggregateOf(c); w.chance(30) && !strings.Contains(f.ref, "DISTINCT") {
		over += pick(&w.Generator, []string{"", " ROWS 2 PRECEDING", " ROWS BETWEEN 1 PRECEDING AND 3 FOLLOWING", " ROWS BETWEEN 20 PRECEDING AND 5 PRECEDING",
			" ROWS BETWEEN 3 PRECEDING AND 3 FOLLOWING EXCLUDE CURRENT ROW"})
		return column{f.ref + " OVER (" + over + ")", f.of}
	}
	f := pick(&w.Generator, []column{{"row_number()", "few"}, {"row_number()", "few"}, {"lag(" + c.ref + ")", c.of}, {"lead(" + c.ref + ", 2)", c.of}, {"first_value(" + c.ref + ")", c.of},
		{"ntile(7)", "few"}, {"nth_value(" + c.ref + ", 3)", c.of}})
	return column{f.ref + " OVER (" + over + ")", f.of}
}

// combined writes a set operation of a query and another like it.
func (w *Ways) combined(first selection, left *scope) source {
	rows := w.correlated(left, left != nil)
	second := selection{rest: rows.text}
	for _, c := range first.values {
		other, ok := w.like(rows.scope, c.of)
		if !ok {
			other = column{w.constant(c.of).String(), c.of}
		}
		second.values = append(second.values, other)
	}
	first.keys = nil
	a, b := first.source(), second.source()
	op := pick(&w.Generator, []string{" UNION ALL ", " UNION ALL ", " UNION ALL ", " UNION ", " INTERSECT ", " INTERSECT ALL ", " EXCEPT ", " EXCEPT ALL "})
	return w.cut(source{part(a.text, op, b.text).or(a.text, b.text), a.scope}, left != nil)
}

// cut may order a query and leave its first rows.
func (w *Ways) cut(q source, lateral bool) source {
	outermost := w.nested == 0
	if !w.chance(30) && !((outermost || lateral) && w.chance(50)) {
		return q
	}
	order, limit := w.order(q.scope, q.columns...), part(" LIMIT ", w.varying(func() string { return fmt.Sprint(pick(&w.Generator, []int{1, 1, 2, 3, 10, 50})) }))
	switch n := w.r.IntN(100); {
	case lateral && n > 60:
		limit = part(" LIMIT 1")
	case n < 12:
		limit = part(limit, optional(" OFFSET ", w.varying(func() string { return fmt.Sprint(pick(&w.Generator, []int{0, 1, 7, 150, 1100})) })))
	case n < 20 && !outermost:
		order, limit = pick(&w.Generator, q.columns).ref+w.direction(), part(" FETCH FIRST 3 ROWS WITH TIES")
	case n < 30:
		limit = &Part{}
	}
	mark := ""
	if outermost {
		mark = InOrder
	}
	return source{part(q.text, optional(" ORDER BY "+order, limit, mark)), q.scope}
}

// InOrder ends a query whose rows come in one order only.
const InOrder = " -- in this order"
