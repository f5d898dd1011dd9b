package json

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// document reads a json or jsonb argument as a tree.
func document(v *vector.Vector, i int) (*jsonb.Tree, error) {
	if v.Type.Root() == types.JSONB {
		return jsonb.ParseTree(string(jsonb.AppendText(nil, v.Bytes(i))), true)
	}
	return jsonb.ParseTree(v.String(i), true)
}

// asked is like document for a caller that needs only some fields of an object. For jsonb, it decodes only those.
func asked(c *function.Call, v *vector.Vector, i int, fields []types.Field) (*jsonb.Tree, error) {
	return function.AbandonableOnRow(c.Env, v, i, func(v *vector.Vector, i int) (*jsonb.Tree, error) { return fieldsOf(v, i, fields) })
}

func fieldsOf(v *vector.Vector, i int, fields []types.Field) (*jsonb.Tree, error) {
	if v.Type.Root() != types.JSONB || jsonb.KindOf(v.Bytes(i)) != jsonb.Object {
		return document(v, i)
	}
	all := &jsonb.Tree{Kind: jsonb.Object}
	for _, f := range fields {
		value, ok := jsonb.Lookup(v.Bytes(i), f.Name)
		if !ok {
			continue
		}
		child, text := &jsonb.Tree{Kind: jsonb.KindOf(value)}, string(jsonb.AppendText(nil, value))
		if !jsonb.IsScalar(value) {
			var err error
			if child, err = jsonb.ParseTree(text, true); err != nil {
				return nil, err
			}
		} else if child.Raw = text; child.Kind == jsonb.String {
			child.Text = jsonb.Text(value)
		}
		child.Key = f.Name
		all.Children = append(all.Children, child)
	}
	return all, nil
}

// filler fills fields of SQL types from JSON.
type filler struct {
	env  *function.Env
	path []string // keys down to the value, for hints
	// within is the base record's value for this field, or nil.
	within *vector.Vector
}

func (f *filler) hint(dims int) string {
	if len(f.path) == 0 {
		return ""
	}
	return "See the value of key \"" + f.path[len(f.path)-1] + "\"."
}

// field writes a JSON value (nil: none) as a value of a type to row i of out.
func (f *filler) field(t *types.Type, mod int32, tree *jsonb.Tree, out *vector.Vector, i int) error {
	err := f.value(t, mod, tree, out, i)
	if err == nil && t.Kind == types.Domain {
		err = format.CheckDomain(f.env.Format, t, out, i)
	}
	return err
}

func (f *filler) value(t *types.Type, mod int32, tree *jsonb.Tree, out *vector.Vector, i int) error {
	if tree == nil || tree.Kind == jsonb.Null {
		out.SetNull(i)
		return nil
	}
	root := t.Root()
	switch {
	case root == types.JSON:
		out.SetString(i, tree.Raw)
		return nil
	case root == types.JSONB:
		b, err := jsonb.Parse(tree.Raw)
		if err == nil {
			out.SetBytes(i, b)
		}
		return err
	case root.IsArray() && tree.Kind != jsonb.String:
		return f.array(root, mod, tree, out, i)
	case root.Kind == types.Composite && tree.Kind != jsonb.String:
		var base []*vector.Vector
		if old := f.within; old != nil && !old.Null(0) { // its fields are kept where the object has none
			var err error
			if base, err = record.Decode(old.Bytes(0), Writer{f.env}.Env.TypeByOID); err != nil {
				return err
			}
		}
		b, err := f.record(root.Fields, tree, base)
		if err == nil {
			out.SetBytes(i, b)
		}
		return err
	}
	if t.Kind == types.Domain {
		return f.value(t.Base, t.BaseMod, tree, out, i)
	}
	return format.ParseText(f.env.Format, t, mod, tree.Value(), out, i)
}

func (f *filler) expectArray() error {
	e := pgerr.New(pgerr.InvalidTextRepresentation, "expected JSON array")
	if h := f.hint(0); h != "" {
		e.Hint = h
	}
	return e
}

func (f *filler) array(t *types.Type, mod int32, tree *jsonb.Tree, out *vector.Vector, i int) error {
	if tree.Kind != jsonb.Array {
		return f.expectArray()
	}
	var leaves []*jsonb.Tree
	// The first element determines the number of dimensions.
	depth := 0
	for at := tree; at.Kind == jsonb.Array && depth < array.MaxDims; depth++ {
		if len(at.Children) == 0 {
			depth++
			break
		}
		at = at.Children[0]
	}
	if t.Elem.Root() == types.JSON || t.Elem.Root() == types.JSONB {
		depth = 1
	}
	dims := make([]array.Dim, depth)
	var walk func(at *jsonb.Tree, level int) error
	walk = func(at *jsonb.Tree, level int) error {
		if level == depth {
			leaves = append(leaves, at)
			return nil
		}
		if at.Kind != jsonb.Array {
			return f.expectArray()
		}
		n := int32(len(at.Children))
		if dims[level].Lower == 0 {
			dims[level] = array.Dim{Length: n, Lower: 1}
		} else if dims[level].Length != n {
			return pgerr.New(pgerr.InvalidTextRepresentation, "malformed JSON array").
				WithDetail("Multidimensional arrays must have sub-arrays with matching dimensions.")
		}
		for _, c := range at.Children {
			if err := walk(c, level+1); err != nil {
				return err
			}
		}
		return nil
	}
	if err := walk(tree, 0); err != nil {
		return err
	}
	if _, err := array.Count(dims); err != nil {
		return err
	}
	elems := vector.New(t.Elem, len(leaves))
	for k, leaf := range leaves {
		if err := f.env.Format.PollInterrupt(k); err != nil {
			return err
		}
		if err := f.field(t.Elem, mod, leaf, elems, k); err != nil {
			return err
		}
	}
	out.SetBytes(i, array.Append(nil, t.Elem.OID, dims, elems, vector.Sequence(nil, len(leaves))))
	return nil
}

// record makes a record of an object; fields that it lacks come from base, if any.
func (f *filler) record(list []types.Field, tree *jsonb.Tree, base []*vector.Vector) ([]byte, error) {
	cols, err := f.columns(list, tree, base)
	if err != nil {
		return nil, err
	}
	return record.Append(nil, cols, 0), nil
}

func (f *filler) columns(list []types.Field, tree *jsonb.Tree, base []*vector.Vector) ([]*vector.Vector, error) {
	switch {
	case tree.Kind == jsonb.Array:
		return nil, invalid("cannot call populate_composite on an array")
	case tree.Kind != jsonb.Object:
		return nil, invalid("cannot call populate_composite on a scalar")
	}
	cols := make([]*vector.Vector, len(list))
	for k, field := range list {
		cols[k] = vector.New(field.Type, 1)
		value := tree.Find(field.Name)
		if value == nil && k < len(base) {
			cols[k] = base[k]
			continue
		}
		f.within = nil
		if k < len(base) {
			f.within = base[k]
		}
		f.path = append(f.path, field.Name)
		if err := f.field(field.Type, field.Mod, value, cols[k], 0); err != nil {
			return nil, err
		}
		f.path = f.path[:len(f.path)-1]
	}
	return cols, nil
}

// shape returns the fields of a call's result: those of its composite type, of its column definition list, or else of the base
// record.
func shape(c *function.Call, fields []types.Field) ([]types.Field, error) {
	if t := c.Return.Root(); len(t.Fields) > 0 {
		return t.Fields, nil
	}
	if len(fields) > 0 {
		if len(c.Columns) == 0 {
			return fields, nil
		}
		var have, want []*types.Type
		have = sliceutil.Map(fields, func(f types.Field) *types.Type { return f.Type })
		want = sliceutil.Map(c.Columns, func(f types.Field) *types.Type { return f.Type })
		if err := function.MatchRow(have, want); err != nil {
			return nil, err
		}
		fields = slices.Clone(fields)
		for k, column := range c.Columns {
			if column.Mod >= 0 {
				fields[k].Mod = column.Mod
			}
		}
		return fields, nil
	}
	if len(c.Columns) > 0 {
		return c.Columns, nil
	}
	return nil, pgerr.New(pgerr.FeatureNotSupported, "could not determine row type for result of "+c.Func.Name).
		WithHint("Provide a non-null record argument, or call the function in the FROM clause using a column definition list.")
}

// baseRow reads the record of a populate function's first argument.
func baseRow(c *function.Call, v *vector.Vector, i int) ([]*vector.Vector, []types.Field, error) {
	if v.Null(i) {
		return nil, nil, nil
	}
	return function.DecodeRow(c.Args[0], v.Bytes(i), Writer{c.Env}.Env.TypeByOID)
}

func records(t function.Table) {
	populate := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if args[1].Null(i) {
			out.Set(i, args[0], i)
			return nil
		}
		base, own, err := baseRow(c, args[0], i)
		if err != nil {
			return err
		}
		fields, err := shape(c, own)
		if err != nil {
			return err
		}
		tree, err := asked(c, args[1], i, fields)
		if err != nil {
			return err
		}
		row, err := (&filler{env: c.Env}).columns(fields, tree, base)
		if err == nil {
			out.SetBytes(i, function.NewRowEncoder(c.Return, fields).Encode(row, 0))
			err = ofDomain(c, out, i)
		}
		return err
	})
	t["jsonb_populate_record_valid(anyelement,jsonb)"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		call := &function.Call{Func: c.Func, Args: c.Args, Return: c.Args[0], Mod: -1, Env: c.Env}
		if t := call.Return.Root(); t.Kind != types.Composite && t.OID != types.OIDRecord {
			return pgerr.New(pgerr.DatatypeMismatch, "first argument of jsonb_populate_record must be a row type")
		}
		err := populate.Eval(call, []*vector.Vector{vector.NewConst(args[0], i), vector.NewConst(args[1], i)}, []int32{0}, vector.New(call.Return, 1))
		err = vector.WithoutRow(err)
		vector.Of[bool](out)[i] = err == nil
		return hardError(err)
	})
	toRecord := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		fields, err := shape(c, nil)
		if err != nil {
			return err
		}
		tree, err := asked(c, args[0], i, fields)
		if err != nil {
			return err
		}
		b, err := (&filler{env: c.Env}).record(fields, tree, nil)
		if err == nil {
			out.SetBytes(i, b)
		}
		return err
	})
	for _, prefix := range []string{"json", "jsonb"} {
		t[prefix+"_populate_record"], t[prefix+"_to_record"] = populate, toRecord
		t[prefix+"_populate_recordset"] = recordset(prefix+"_populate_recordset", 1)
		t[prefix+"_to_recordset"] = recordset(prefix+"_to_recordset", 0)
	}
}

// ofDomain checks a record that a populate function gives as one of a domain.
func ofDomain(c *function.Call, out *vector.Vector, i int) error {
	if c.Return.Kind != types.Domain {
		return nil
	}
	return format.CheckDomain(c.Env.Format, c.Return, out, i)
}

// recordset makes a row of each object of an array, which is argument at.
func recordset(name string, at int) function.Impl {
	return function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		if args[at].Null(0) {
			return nil, nil
		}
		var base []*vector.Vector
		var own []types.Field
		if at == 1 {
			var err error
			if base, own, err = baseRow(c, args[0], 0); err != nil {
				return nil, err
			}
		}
		fields, err := shape(c, own)
		if err != nil {
			return nil, err
		}
		tree, err := function.AbandonableOnRow(c.Env, args[at], 0, document)
		if err != nil {
			return nil, err
		}
		switch {
		case tree.Kind != jsonb.Array && strings.HasPrefix(name, "jsonb"):
			return nil, invalid("cannot call " + name + " on a non-array")
		case tree.Kind == jsonb.Object:
			return nil, invalid("cannot call " + name + " on an object")
		case tree.Kind != jsonb.Array:
			return nil, invalid("cannot call " + name + " on a scalar")
		}
		for _, child := range tree.Children {
			if child.Kind != jsonb.Object {
				return nil, invalid("argument of " + name + " must be an array of objects")
			}
		}
		columns := make([]*types.Type, len(fields))
		for k, field := range fields {
			columns[k] = field.Type
		}
		var encoder function.RowEncoder
		anonymous := c.Return == types.Record && len(c.Columns) == 0 // the caller does not know the fields
		if anonymous {
			columns, encoder = []*types.Type{types.Record}, function.NewRowEncoder(c.Return, fields)
		}
		next := 0
		return &loop.Lines{Types: columns, Fill: func(cols []*vector.Vector, max int) (int, error) {
			n := 0
			for ; n < max && next < len(tree.Children); n++ {
				row, err := (&filler{env: c.Env}).columns(fields, tree.Children[next], base)
				if err != nil {
					return n, err
				}
				next++
				if anonymous {
					cols[0].SetBytes(n, encoder.Encode(row, 0))
					continue
				}
				if c.Return.Kind == types.Domain {
					whole := vector.New(c.Return, 1)
					whole.SetBytes(0, record.Append(nil, row, 0))
					if err := ofDomain(c, whole, 0); err != nil {
						return n, err
					}
				}
				for k, v := range row {
					cols[k].Set(n, v, 0)
				}
			}
			return n, nil
		}}, nil
	}}
}
