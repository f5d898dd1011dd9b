package plv8

import (
	"math"

	"github.com/dop251/goja"
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/procedure"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// cursor is a portal, which is found by its name since the end of a transaction closes it.
type cursor struct {
	*realm
	name string
	self *goja.Object
}

func (p *plan) open(args []goja.Value) goja.Value {
	params, c := p.bind(args), &cursor{realm: p.realm}
	p.check(p.sql.Within(func() error {
		portal, err := p.statement.Open("", 0, params)
		if err == nil {
			c.name = portal.Name()
		}
		return err
	}))
	c.self = p.object("Cursor", map[string]method{"fetch": c.fetch, "move": c.move, "close": c.close})
	return c.self
}

func (c *cursor) portal(call goja.FunctionCall) procedure.Cursor {
	portal, err := c.sql.Cursor(c.name)
	if err != nil || !c.self.SameAs(call.This) {
		c.check(pgerr.New(pgerr.InvalidCursorName, "cannot find cursor"))
	}
	return portal
}

// advance moves by as many rows as the argument says, or by one, and adds them to rows unless that is nil.
func (c *cursor) advance(call goja.FunctionCall, rows *resultSet) {
	direction, count := pg.FetchDirection_FETCH_FORWARD, int64(1)
	if len(call.Arguments) > 0 {
		count = call.Argument(0).ToInteger()
	}
	if count < 0 {
		direction, count = pg.FetchDirection_FETCH_BACKWARD, -max(count, -math.MaxInt64)
	}
	portal, out := c.portal(call), func(*vector.Batch) error { return nil }
	if rows != nil {
		rows.columns, out = portal.Columns(), rows.add
	}
	c.check(c.sql.Within(func() error {
		_, err := portal.Move(direction, count, out)
		return err
	}))
}

func (c *cursor) fetch(call goja.FunctionCall) goja.Value {
	var fetched resultSet
	c.advance(call, &fetched)
	rows := fetched.export(c.realm)
	switch {
	case len(rows) == 0:
		return goja.Undefined()
	case len(call.Arguments) == 0:
		return rows[0]
	}
	return newArray(c.vm, rows)
}

func (c *cursor) move(call goja.FunctionCall) goja.Value {
	c.advance(call, nil)
	return goja.Undefined()
}

func (c *cursor) close(call goja.FunctionCall) goja.Value {
	portal := c.portal(call)
	c.check(portal.Closable())
	portal.Close()
	return goja.Undefined()
}
