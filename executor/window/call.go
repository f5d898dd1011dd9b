package window

import (
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// call is one call of a window function or aggregate. It implements function.Partition for that function.
type call struct {
	w     *Window
	node  *expr.Window
	first int // column of its first argument
	site  function.Call
	run   function.Windower
	other *spill.Cursor // on rows outside of the current block
	ahead bool          // the function may read rows after the frame
}

func newCall(w *Window, n *expr.Window, first int) (*call, error) {
	c := &call{w: w, node: n, first: first}
	c.site = function.Call{Func: n.Func, Return: n.T, Mod: n.M, Collation: n.C, Env: w.env.Env.Env, Moving: w.node.Frame.Start != logical.UnboundedPreceding}
	for _, a := range n.Args {
		c.site.Args = append(c.site.Args, a.Type())
	}
	var err error
	switch impl := n.Func.Impl; {
	case impl != nil && impl.Window != nil:
		c.run, err = impl.Window(&c.site)
		c.ahead = !impl.NoLookahead
	case impl != nil && impl.Agg != nil:
		a := &aggregate{call: c}
		a.movingFloats, err = newMovingFloats(c)
		c.run = a
	default:
		err = pgerr.Unsupported("window function %s", n.Func.Name)
	}
	return c, err
}

func (c *call) open(w *Window) {
	c.other = w.cursor()
	for a, _ := c.run.(*aggregate); a != nil; a = a.long {
		a.entering, a.leaving = w.cursor(), w.cursor()
	}
}

// Len returns the number of rows of the current partition that have been loaded.
func (c *call) Len() int { return c.w.rows.Len() }

// Args returns the argument vectors that hold the given row of the partition, and the row's position in them.
func (c *call) Args(row int) ([]*vector.Vector, int, error) {
	at := c.w.current
	if row < at.First || row >= at.End {
		at = c.other
	}
	place, err := at.At(row)
	if err != nil {
		return nil, 0, err
	}
	return c.args(at), place, nil
}

// args returns the columns of the cursor's current block that hold this call's arguments.
func (c *call) args(at *spill.Cursor) []*vector.Vector {
	return at.Block.Cols[c.first : c.first+len(c.node.Args)]
}
