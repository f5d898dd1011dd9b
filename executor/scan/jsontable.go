package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/sliceutil"
	"datapunk/sql/builtin/json"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types/jsonpath"
	"datapunk/types/vector"
)

// jsonTable produces the rows of JSON_TABLE. A nested path is outer-joined to its parent, and sibling paths follow each
// other.
type jsonTable struct {
	env     *op.Env
	node    *expr.JSONTable
	args    []*eval.Eval
	paths   []*eval.Eval  // per column: its path; nil for FOR ORDINALITY
	queries []*json.Query // per column: computes its value; nil for FOR ORDINALITY
	root    *jsonCursor
	options jsonpath.Options
}

// jsonCursor iterates over the items of one row path.
type jsonCursor struct {
	path    expr.JSONRowPath
	runner  *jsonpath.Runner
	nested  []*jsonCursor
	pending []*jsonCursor // those of nested that are not exhausted for the current item
	items   []jsonpath.Item
	ordinal int // of the current item, from 1
}

func newJSONTable(env *op.Env, n *expr.JSONTable) (t *jsonTable, err error) {
	t = &jsonTable{env: env, node: n, root: newJSONCursor(env, n.Root)}
	t.paths, t.queries = make([]*eval.Eval, len(n.Columns)), make([]*json.Query, len(n.Columns))
	for k, c := range n.Columns {
		if c.Args == nil {
			continue
		}
		if t.paths[k], err = eval.Compile(c.Args[1], nil, env.Env); err != nil {
			return nil, err
		}
		if t.queries[k], err = eval.JSONQuery(c, env.Env); err != nil {
			return nil, err
		}
	}
	t.args, err = op.Compile(n.Input.Args, nil, env)
	return t, err
}

func newJSONCursor(env *op.Env, path expr.JSONRowPath) *jsonCursor {
	c := &jsonCursor{path: path, runner: json.NewRunner(env.Env.Env)}
	c.nested = sliceutil.Map(path.Nested, func(p expr.JSONRowPath) *jsonCursor { return newJSONCursor(env, p) })
	return c
}

func (t *jsonTable) open() (err error) {
	args := make([]*vector.Vector, len(t.args))
	for k, a := range t.args {
		if args[k], err = a.Value(); err != nil {
			return err
		}
	}
	var doc []byte
	if doc, t.options, err = (json.Writer{Env: t.env.Env.Env}).Input(t.node.Input, args, 0); err != nil {
		return err
	}
	return t.root.open(slices.Clone(doc), t.options)
}

func (c *jsonCursor) open(doc []byte, o jsonpath.Options) (err error) {
	if c.items, c.pending, c.ordinal = nil, nil, 0; doc != nil {
		c.items, _, err = c.runner.Items(c.path.Path, doc, o)
	}
	return err
}

// advance moves to the next row, and reports whether there is one.
func (c *jsonCursor) advance(o jsonpath.Options) (bool, error) {
	if ok, err := c.advanceNested(o); ok || err != nil || c.ordinal == len(c.items) {
		return ok, err
	}
	for _, n := range c.nested {
		if err := n.open(c.items[c.ordinal].JSON, o); err != nil {
			return false, err
		}
	}
	c.pending, c.ordinal = c.nested, c.ordinal+1
	_, err := c.advanceNested(o)
	return true, err
}

func (c *jsonCursor) advanceNested(o jsonpath.Options) (bool, error) {
	for ; len(c.pending) > 0; c.pending = c.pending[1:] {
		if ok, err := c.pending[0].advance(o); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// Next fills the next rows.
func (t *jsonTable) Next(out []*vector.Vector, max int) (int, error) {
	for i := range max {
		if ok, err := t.root.advance(t.options); !ok || err != nil {
			return i, err
		}
		c := t.root
		for k, v := range out {
			for k >= c.path.End && len(c.pending) > 0 {
				c = c.pending[0]
			}
			if err := t.column(c, k, v, i); err != nil {
				return i, err
			}
		}
	}
	return max, nil
}

// column writes column k of the current JSON_TABLE row to row i of out. It is null unless it belongs to the row path of
// cursor c, as the columns of a sibling NESTED PATH do not.
func (t *jsonTable) column(c *jsonCursor, k int, out *vector.Vector, i int) error {
	switch {
	case k < c.path.First || k >= c.path.End:
		out.SetNull(i)
	case t.queries[k] == nil:
		vector.Of[int32](out)[i] = int32(c.ordinal)
	default:
		path, err := t.paths[k].Value()
		if err != nil {
			return err
		}
		v, err := t.queries[k].Run(c.items[c.ordinal-1].JSON, path.String(0), t.options)
		if err != nil {
			return err
		}
		out.Set(i, v, 0)
	}
	return nil
}
