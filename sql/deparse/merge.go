package deparse

import (
	"datapunk/sql/logical"
)

var matchWords = [...]string{
	logical.Matched:            " WHEN MATCHED",
	logical.NotMatchedByTarget: " WHEN NOT MATCHED",
	logical.NotMatchedBySource: " WHEN NOT MATCHED BY SOURCE",
}

// merge prints MERGE as it was understood: an INSERT of it gives every column its value.
func (p *printer) merge(q *logical.Query) {
	c, join := q.Change, q.From[0].(*logical.Join)
	p.write("MERGE INTO ")
	p.changed(c.Table)
	p.trim()
	p.keyword(" USING ", -step, step, 2)
	p.fromItem(join.Right)
	p.keyword(" ON ", -step, step, 2)
	p.expr(join.On, false)
	for _, w := range c.Whens {
		p.keyword(matchWords[w.Match], -step, step, 2)
		if w.Match == logical.NotMatchedByTarget && c.HasSource != nil {
			p.write(" BY TARGET")
		}
		if w.Cond != nil {
			p.keyword(" AND ", -step, step, 3)
			p.expr(w.Cond, false)
		}
		p.keyword(" THEN ", -step, step, 3)
		p.when(c.Table, w)
	}
}

// when prints the action of a MERGE clause.
func (p *printer) when(t *logical.TableRef, w logical.When) {
	switch w.Command {
	case logical.Delete:
		p.write("DELETE")
	case logical.Update:
		p.write("UPDATE SET ")
		p.set(t, w.Set)
	case logical.Insert:
		p.write("INSERT")
		for i, a := range w.Set {
			p.write(map[bool]string{true: " (", false: ", "}[i == 0], p.changedColumn(t, a.Column))
		}
		if len(w.Set) > 0 {
			p.write(")")
		}
		if w.Overriding != "" {
			p.write(" OVERRIDING ", w.Overriding, " VALUE")
		}
		if len(w.Set) == 0 {
			p.write(" DEFAULT VALUES")
			return
		}
		p.keyword(" VALUES (", -step, step, 4)
		for i, a := range w.Set {
			p.write(map[bool]string{false: ", "}[i == 0])
			p.given(a.Expr)
		}
		p.write(")")
	default:
		p.write("DO NOTHING")
	}
}
