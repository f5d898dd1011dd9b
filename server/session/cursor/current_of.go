package cursor

import (
	"bytes"
	"slices"

	"datapunk/executor/flow"
	"datapunk/executor/op"
	"datapunk/executor/scan"
	"datapunk/executor/sort"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/types"
	"datapunk/types/vector"
)

// place tracks a cursor's current row for WHERE CURRENT OF. It uses the query's row locks or, without any, the scans of the
// single table or inheritance tree that it reads row by row.
type place struct {
	scans  map[plan.Node]bool // the scans whose rows are the cursor's, or nil
	scan   *scan.Table        // the scan that returned the last row
	locks  []*flow.LockRows
	locked []*plan.LockRows
}

// key returns the key of the last row that a scan returned.
func (p *place) key() []byte {
	if p.scan == nil {
		return nil
	}
	return p.scan.Current()
}

// followed wraps a scan, and records in its cursor when it returns rows.
type followed struct {
	*scan.Table
	node  plan.Node
	place *place
}

func (f followed) Next(budget int) (*vector.Batch, error) {
	b, err := f.Table.Next(budget)
	if b != nil && f.place.scan != f.Table && f.place.scans[f.node] {
		f.place.scan = f.Table
	}
	return b, err
}

// Follow wraps each operator of the cursor's query as it is built. It records those that know the current row.
func (c *Declared) Follow(n plan.Node, o op.Operator) op.Operator {
	switch x := o.(type) {
	case *scan.Table:
		return followed{x, n, &c.place}
	case *sort.AdaptiveLimit:
		x.Pin()
	case *flow.LockRows:
		c.place.locks, c.place.locked = append(c.place.locks, x), append(c.place.locked, n.(*plan.LockRows))
	}
	return o
}

// Watch is called between Follow and Open. It finds the scans of a plan whose rows each come from exactly one of them.
func (c *Declared) Watch(n plan.Node) {
	scans := map[plan.Node]bool{}
	var visit func(n plan.Node) bool
	visit = func(n plan.Node) bool {
		switch x := n.(type) {
		case *plan.Scan:
			scans[n] = true
			return true
		case *plan.Project:
			return !x.Sets && visit(x.Input)
		case *plan.Filter:
			return visit(x.Input)
		case *plan.Limit:
			return visit(x.Input)
		case *plan.Append:
			return x.Family && (x.Order == nil || x.Apart) && !slices.ContainsFunc(x.List, func(n plan.Node) bool { return !visit(n) })
		}
		return false
	}
	if visit(n) {
		c.place.scans = scans
	}
}

// scanOf returns a scan of a table in a plan that satisfies fn, or nil.
func scanOf(root plan.Node, table types.OID, fn func(*plan.Scan) bool) (found *plan.Scan) {
	plan.Walk(root, func(n plan.Node) {
		if x, ok := n.(*plan.Scan); ok && x.Table.OID == table && fn(x) {
			found = x
		}
	})
	return found
}

// keyIn returns key if it belongs to the table that a scan reads, and otherwise nil.
func keyIn(x *plan.Scan, key []byte) []byte {
	if bytes.HasPrefix(key, kv.StoragePrefix(nil, kv.StorageID(x.Table.Storage))) {
		return key
	}
	return nil
}

// CurrentRow returns the key of the cursor's current row in a table, for WHERE CURRENT OF. It returns nil if the row belongs to
// another table. root is the plan of the cursor's query.
func (c *Declared) CurrentRow(name string, root plan.Node, table types.OID, tableName string) ([]byte, error) {
	wrong := func(format string, args ...any) error {
		return pgerr.Newf(pgerr.InvalidCursorState, format, args...)
	}
	nowhere := !c.OnRow()
	if len(c.place.locks) > 0 {
		var key []byte
		found := 0
		for i, l := range c.place.locked {
			for k, lock := range l.Locks {
				if x := scanOf(l, table, func(x *plan.Scan) bool { return x.RowMark && x.Out[len(x.Out)-1].ID == lock.Mark }); x != nil {
					found++
					key = keyIn(x, c.place.locks[i].Current(k))
				}
			}
		}
		switch {
		case found > 1:
			return nil, wrong("cursor \"%s\" has multiple FOR UPDATE/SHARE references to table \"%s\"", name, tableName)
		case found == 0:
			return nil, wrong("cursor \"%s\" does not have a FOR UPDATE/SHARE reference to table \"%s\"", name, tableName)
		case nowhere:
			return nil, wrong("cursor \"%s\" is not positioned on a row", name)
		}
		return key, nil
	}
	x := scanOf(root, table, func(x *plan.Scan) bool { return c.place.scans[x] })
	switch {
	case x == nil:
		return nil, wrong("cursor \"%s\" is not a simply updatable scan of table \"%s\"", name, tableName)
	case nowhere:
		return nil, wrong("cursor \"%s\" is not positioned on a row", name)
	}
	key, err := c.Key()
	return keyIn(x, key), err
}
