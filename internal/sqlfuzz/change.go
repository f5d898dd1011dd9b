package sqlfuzz

import (
	"fmt"
	"strings"

	"datapunk/internal/sliceutil"
)

// change writes a statement that changes one table. Every row of it meets one row of another at
// most where that decides the outcome.
func (g *Generator) change() *Part {
	t, other := pick(g, g.tables), pick(g, g.tables)
	g.nested = 1
	own, from := &scope{}, &scope{}
	for _, c := range t.columns {
		own.columns = append(own.columns, column{"t." + c.ref, c.of})
	}
	for _, c := range other.columns {
		from.columns = append(from.columns, column{"o." + c.ref, c.of})
	}
	both := &scope{columns: append(append([]column(nil), own.columns...), from.columns...)}
	returning := &Part{}
	if g.chance(40) {
		returning = optional(" RETURNING t.*, ", g.expression(own, pick(g, types), 2), " AS r")
	}
	key := part("o.id = ", g.expression(own, "int", 1))
	switch g.r.IntN(6) {
	case 0:
		return part("UPDATE "+t.name+" AS t SET ", g.assignments(t, own), g.where(own), returning)
	case 1:
		return part("UPDATE "+t.name+" AS t SET ", g.assignments(t, both), " FROM "+other.name+" AS o WHERE ", key, optional(" AND ", g.expression(both, "bool", 2)), returning)
	case 2:
		return part("DELETE FROM "+t.name+" AS t USING "+other.name+" AS o WHERE ", g.expression(both, "bool", 3), returning)
	case 3:
		return part("DELETE FROM "+t.name+" AS t", g.where(own), returning)
	case 4:
		conflict := &Part{}
		if t.unique && g.chance(70) {
			excluded := &scope{columns: own.columns}
			for _, c := range t.columns {
				excluded.columns = append(excluded.columns, column{"excluded." + c.ref, c.of})
			}
			conflict = part(" ON CONFLICT (id) DO NOTHING")
			if g.chance(70) {
				conflict = part(" ON CONFLICT (id) DO UPDATE SET ", g.assignments(t, excluded), g.where(excluded)).or(conflict)
			}
		}
		return part("INSERT INTO "+t.name+" AS t "+names(t)+" SELECT ", g.row(t, from, fmt.Sprintf("o.id + %d", g.r.IntN(30))), " FROM "+other.name+" AS o", g.where(from), conflict, returning)
	}
	matched := pick(g, []*Part{part("UPDATE SET ", g.assignments(t, both)), part("DELETE"), part("DO NOTHING")})
	missing := pick(g, []*Part{part("INSERT "+names(t)+" VALUES (", g.row(t, from, "o.id + 1000"), ")"), part("DO NOTHING")})
	return part("MERGE INTO "+t.name+" AS t USING "+other.name+" AS o ON ", key, optional(" WHEN MATCHED AND ", g.expression(both, "bool", 2), " THEN DO NOTHING"),
		optional(" WHEN MATCHED THEN ", matched), " WHEN NOT MATCHED", optional(" AND ", g.expression(from, "bool", 2)), " THEN ", missing)
}

func names(t *table) string {
	names := sliceutil.Map(t.columns, func(c column) string { return c.ref })
	return "(" + strings.Join(names, ", ") + ")"
}

// row writes values for all columns of a table.
func (g *Generator) row(t *table, s *scope, id string) *Part {
	values := []*Part{part(id)}
	for _, c := range t.columns[1:] {
		values = append(values, g.expression(s, c.of, 2))
	}
	return list(values, ", ")
}

// assignments sets some columns, never the key.
func (g *Generator) assignments(t *table, s *scope) *Part {
	first := 1 + g.r.IntN(len(t.columns)-1)
	last := min(len(t.columns), first+1+g.r.IntN(3))
	sets := sliceutil.Map(t.columns[first:last], func(c column) *Part { return part(c.ref+" = ", g.expression(s, c.of, 2)) })
	return list(sets, ", ")
}
