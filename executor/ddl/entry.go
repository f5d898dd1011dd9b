package ddl

import (
	"datapunk/catalog/token"
	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// entries makes an index's entries of rows, one at a time.
type entries struct {
	index     *table.Index
	keys      []*eval.Eval // of the keys that are expressions
	predicate *eval.Eval   // nil: every row has an entry
	calls     bool         // there is one of them
	values    []*vector.Vector
	entry     index.Entry
	forOwner  func() (restore func())
	denied    error // to the table's owner
}

func (x *Executor) entriesOf(index *table.Index, cols []logical.Col, layout eval.Layout) (*entries, error) {
	e := &entries{index: index, keys: make([]*eval.Eval, len(index.Keys))}
	def := index.Desc.Index
	e.forOwner = func() func() { return x.ForOwner(index.Desc.Owner) }
	defer e.forOwner()()
	var err error
	for i, k := range index.Keys {
		if k.Number == 0 {
			e.calls = true
			if e.keys[i], err = x.compileStored(def.Keys[i].Expr, cols, layout); pgerr.Is(err, pgerr.InsufficientPrivilege) {
				e.denied, err = err, nil // nobody minds as long as there are no rows
			} else if err != nil {
				return nil, err
			}
		}
	}
	if def.Predicate != "" {
		e.calls = true
		e.predicate, err = x.compileStored(def.Predicate, cols, layout)
		if err == nil && len(token.Columns(def.Predicate)) == 0 { // a constant fails even where there is no row
			_, err = e.predicate.Value()
		}
	}
	return e, err
}

// of gives the entry of row i, which is good until the next one; ok is false if it has
// none.
func (e *entries) of(cols []*vector.Vector, i int, rowKey []byte) (entry index.Entry, ok bool, err error) {
	var row vector.Batch
	var sel []int32
	if e.denied != nil {
		return entry, false, e.denied
	}
	if e.calls {
		defer e.forOwner()()
		row, sel = vector.Batch{Cols: cols, N: i + 1}, []int32{int32(i)}
	}
	if e.predicate != nil {
		v, err := e.predicate.Run(&row, sel)
		if err != nil || v.Null(i) || !vector.Of[bool](v)[v.Index(i)] {
			return entry, false, err
		}
	}
	e.values = e.values[:0]
	for n, k := range e.index.Keys {
		if k.Number != 0 {
			e.values = append(e.values, cols[k.Number-1])
			continue
		}
		v, err := e.keys[n].Run(&row, sel)
		if err != nil {
			return entry, false, err
		}
		e.values = append(e.values, v)
	}
	e.entry = e.index.Entry(e.entry, e.values, cols, i, rowKey)
	return e.entry, true, nil
}

// compileStored compiles a stored expression over a table's columns, to run for the current user.
func (x *Executor) compileStored(text string, cols []logical.Col, layout eval.Layout) (*eval.Eval, error) {
	b := x.Bind("", x.Writer.Snapshot(), nil, false)
	e, err := b.Running(text, cols)
	if err != nil {
		return nil, err
	}
	b.Inline = true // a function in SQL would be a statement for each row
	if inlined, err := b.Stored(text, cols); err == nil {
		e = inlined
	}
	return eval.Compile(e, layout, &eval.Env{Env: x.Env})
}
