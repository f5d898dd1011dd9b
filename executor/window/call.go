package window

import (
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// call is one call of a window function or aggregate. It implements function.Partition for that function.
type call struct {
	w       *Window
	node    *expr.Window
	columns []int            // of its arguments
	filter  int              // column of its FILTER condition, if it has one
	kernel  *windowKernel    // or nil
	vals    []*vector.Vector // returned by args
	site    function.Call
	run     function.Windower
	other   *spill.Cursor // on rows outside of the current block
	ahead   bool          // the function may read rows after the frame
}

// newCall prepares a call. column returns the column of a partition's rows that holds an expression.
func newCall(w *Window, n *expr.Window, column func(expr.Expr) int) (*call, error) {
	c := &call{w: w, node: n, columns: sliceutil.Map(n.Args, column), vals: make([]*vector.Vector, len(n.Args))}
	if n.Filter != nil {
		c.filter = column(n.Filter)
	}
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
		a.classify()
		a.movingFloats, err = newMovingFloats(c)
		c.run = a
	default:
		err = pgerr.Unsupported("window function %s", n.Func.Name)
	}
	if err == nil {
		c.kernel = newKernel(c)
	}
	return c, err
}

// reads reports whether the call needs peer groups, and frames.
func (c *call) reads() (peers, frame bool) {
	clause := &c.w.node.Frame
	peers, frame = c.node.Func.Impl.Window != nil || clause.Exclude != logical.ExcludeNone, true
	if c.kernel != nil {
		peers, frame = c.kernel.readsPeers, c.kernel.readsFrame
	}
	hasOffset := clause.StartValue != nil || clause.EndValue != nil // which in_range may reject
	return peers || clause.Mode != logical.RowsMode && (frame || hasOffset), frame
}

// copiedColumns returns the columns of varying width whose values the call's kernel copies to its results.
func (c *call) copiedColumns() []int {
	switch phys := c.node.T.Phys; {
	case c.kernel == nil || phys != types.Bytes && phys != types.Numeric:
		return nil
	case c.hasDefault():
		return []int{c.columns[0], c.columns[2]}
	}
	return c.columns[:1]
}

// restartKernel tells the call's kernel, if it has one, that row numbers start again.
func (c *call) restartKernel() {
	if c.kernel != nil && c.kernel.extreme != nil {
		c.kernel.extreme.restart()
	}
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
	return c.args(at.Block.Cols), place, nil
}

// args returns those of a partition's columns that hold the call's arguments. They are valid until the next call.
func (c *call) args(cols []*vector.Vector) []*vector.Vector {
	for i, column := range c.columns {
		c.vals[i] = cols[column]
	}
	return c.vals
}
