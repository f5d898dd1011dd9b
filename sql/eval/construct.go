package eval

import (
	"slices"
	"strings"

	"math"
	"strconv"

	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// evalAll evaluates every operand, and returns the rows for which all succeeded.
func evalAll(args []step, b *vector.Batch, sel []int32) ([]*vector.Vector, *vector.RowError, []int32, error) {
	vals := make([]*vector.Vector, len(args))
	var failed *vector.RowError
	for i, a := range args {
		if a == nil {
			continue
		}
		v, err := upTo(a, b, &sel, &failed)
		if err != nil {
			return nil, nil, nil, err
		}
		vals[i] = v
	}
	return vals, failed, sel, nil
}

// arrayOf is ARRAY[…].
type arrayOf struct {
	args   []step
	t      *types.Type
	nested bool
	output
}

func (s *arrayOf) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	vals, failed, sel, err := evalAll(s.args, b, sel)
	if err != nil {
		return nil, err
	}
	s.out.Init(s.t, rowsFor(b, sel))
	elem := s.t.Root().Elem
	parts := vector.New(elem, len(vals))
	for _, i := range sel {
		if err := full(&s.out, i); err != nil {
			return &s.out, err
		}
		if s.nested {
			value, err := nest(elem, vals, int(i))
			if err != nil {
				return &s.out, &vector.RowError{Row: int(i), Err: err}
			}
			s.out.SetBytes(int(i), value)
			continue
		}
		parts.Init(elem, len(vals))
		for k, v := range vals {
			parts.Set(k, v, int(i))
		}
		s.out.SetBytes(int(i), array.FromVector(elem.OID, parts, len(vals)))
	}
	return result(&s.out, failed)
}

// nest joins arrays of equal shape into one of a dimension more.
func nest(elem *types.Type, vals []*vector.Vector, i int) ([]byte, error) {
	var dims []array.Dim
	arrays := make([][]byte, len(vals))
	for k, v := range vals {
		var own []array.Dim
		if !v.Null(i) {
			arrays[k] = v.Bytes(i)
			_, own, _ = array.Header(arrays[k])
		}
		if k == 0 {
			dims = append([]array.Dim{{Length: int32(len(vals)), Lower: 1}}, own...)
		}
		if !slices.Equal(own, dims[1:]) {
			return nil, pgerr.New(pgerr.ArraySubscriptError, "multidimensional arrays must have array expressions with matching dimensions")
		}
	}
	if len(dims) == 1 { // all are empty or null
		dims, arrays = nil, nil
	}
	return array.Nest(elem.OID, dims, arrays)
}

// row is ROW(…); with of, the last argument is none of its fields: it is null where there
// is no row.
type row struct {
	args     []step
	t        *types.Type
	names    record.Names // or nil
	ordering record.Ordering
	of       bool
	output
}

func newRow(n *expr.Row, args []step, env *Env) *row {
	r := &row{args: args, t: n.T}
	if n.T != types.Record {
		return r
	}
	if len(n.Names) == len(n.Fields) {
		r.names = record.NewNames(n.Names)
	}
	fields := make([]types.Field, len(n.Fields))
	for k, f := range n.Fields {
		fields[k] = types.Field{Type: f.Type(), Mod: f.Mod(), Under: f.Collation()}
	}
	if r.ordering = record.NewOrdering(fields); env == nil || !env.StoredRecords {
		r.ordering = r.ordering.WithModifiers(fields)
	}
	return r
}

func (s *row) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	vals, failed, sel, err := evalAll(s.args, b, sel)
	if err != nil {
		return nil, err
	}
	s.out.Init(s.t, rowsFor(b, sel))
	var of *vector.Vector
	if s.of {
		of, vals = vals[len(vals)-1], vals[:len(vals)-1]
	}
	for _, i := range sel {
		if err := full(&s.out, i); err != nil {
			return &s.out, err
		}
		if of != nil && of.Null(int(i)) {
			s.out.SetNull(int(i))
			continue
		}
		s.out.SetBytes(int(i), record.AppendOrdered(nil, s.names, s.ordering, vals, int(i)))
	}
	return result(&s.out, failed)
}

// field is (row).name.
type field struct {
	arg   step
	index int
	t     *types.Type
	env   *Env
	output
}

func (s *field) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	v, err := upTo(s.arg, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	s.out.Init(s.t, rowsFor(b, sel))
	for _, i := range sel {
		if err := full(&s.out, i); err != nil {
			return &s.out, err
		}
		if v.Null(int(i)) {
			s.out.SetNull(int(i))
			continue
		}
		fields, err := record.Decode(v.Bytes(int(i)), s.env.typeByOID)
		if err != nil {
			return nil, err
		}
		if s.index >= len(fields) || fields[s.index].Phys() != s.t.Phys {
			return nil, pgerr.New(pgerr.DatatypeMismatch, "record has another row type than expected")
		}
		s.out.Set(int(i), fields[s.index], 0)
	}
	return result(&s.out, failed)
}

// subscript is a[i], a[i:j], or with assign the array with that part replaced.
type subscript struct {
	arg          step
	lower, upper []step
	assign       step
	slice        bool
	t            *types.Type // of the result
	arrayType    *types.Type
	output
}

func (c *compiler) subscript(n *expr.Subscript) (step, error) {
	s := &subscript{slice: n.Slice, t: n.T, arrayType: n.Arg.Type().Root()}
	var err error
	if s.arg, err = c.compile(n.Arg); err != nil {
		return nil, err
	}
	if s.lower, err = c.compileAll(n.Lower); err != nil {
		return nil, err
	}
	if s.upper, err = c.compileAll(n.Upper); err != nil {
		return nil, err
	}
	if n.Assign != nil {
		if s.assign, err = c.compile(n.Assign); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *subscript) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	v, err := upTo(s.arg, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	lower, f, sel, err := evalAll(s.lower, b, sel)
	if err != nil {
		return nil, err
	}
	failed = first(failed, f)
	upper, f, sel, err := evalAll(s.upper, b, sel)
	if err != nil {
		return nil, err
	}
	failed = first(failed, f)
	var value *vector.Vector
	if s.assign != nil {
		if value, err = upTo(s.assign, b, &sel, &failed); err != nil {
			return nil, err
		}
	}
	s.out.Init(s.t, rowsFor(b, sel))
	for _, i := range sel {
		if err := full(&s.out, i); err != nil {
			return &s.out, err
		}
		if err := s.one(v, lower, upper, value, int(i)); err != nil {
			return &s.out, &vector.RowError{Row: int(i), Err: err}
		}
	}
	return result(&s.out, failed)
}

func first(a, b *vector.RowError) *vector.RowError {
	if a == nil || b != nil && b.Row < a.Row {
		return b
	}
	return a
}

func (s *subscript) one(v *vector.Vector, lower, upper []*vector.Vector, value *vector.Vector, i int) error {
	if s.arrayType == types.JSONB {
		return s.json(v, upper, value, i)
	}
	if s.arrayType.Form != nil {
		return s.keyed(v, upper[0], value, i)
	}
	elem := s.arrayType.Elem
	low, high := make([]int32, len(upper)), make([]int32, len(upper))
	hasLow, hasHigh := make([]bool, len(upper)), make([]bool, len(upper))
	for k := range upper {
		if u := upper[k]; u != nil {
			if u.Null(i) {
				return s.nullSubscript(v, i, value)
			}
			high[k], hasHigh[k] = vector.Of[int32](u)[u.Index(i)], true
		}
		if l := lower[k]; l != nil {
			if l.Null(i) {
				return s.nullSubscript(v, i, value)
			}
			low[k], hasLow[k] = vector.Of[int32](l)[l.Index(i)], true
		}
	}
	if s.arrayType.FixedArray() {
		return s.fixed(v, value, high, i)
	}
	if value != nil {
		return s.store(v, value, low, high, hasLow, hasHigh, i)
	}
	if a := s.apart(); a != nil {
		s.element(a, high, i)
		return nil
	}
	if v.Null(i) {
		s.out.SetNull(i)
		return nil
	}
	if !s.slice && array.Element(v.Bytes(i), elem, high, &s.out, i) {
		return nil
	}
	if s.slice && len(upper) == 1 && s.cut(v.Bytes(i), low[0], high[0], hasLow[0], hasHigh[0], i) {
		return nil
	}
	a, err := array.Decode(v.Bytes(i), elem)
	if err != nil {
		return err
	}
	if !s.slice {
		s.element(a, high, i)
		return nil
	}
	out := a.Slice(low, high, hasLow, hasHigh)
	s.out.SetBytes(i, out.Bytes())
	return nil
}

// cut does a[low:high] of one dimension without taking the array apart, where that can be.
func (s *subscript) cut(b []byte, low, high int32, hasLow, hasHigh bool, i int) bool {
	_, dims, ok := array.Header(b)
	if !ok || len(dims) != 1 {
		return false
	}
	first, last := dims[0].Lower, dims[0].Lower+dims[0].Length-1
	if hasLow {
		first = max(first, low)
	}
	if hasHigh {
		last = min(last, high)
	}
	return array.Cut(b, s.arrayType.Elem, first, last, &s.out, i)
}

// apart is the array that a parameter is, if it is taken apart.
func (s *subscript) apart() *array.Array {
	if p, ok := s.arg.(*param); ok && !s.slice && len(p.env.Arrays) > 0 {
		return p.env.Arrays[p.n-1]
	}
	return nil
}

func (s *subscript) element(a *array.Array, subscripts []int32, i int) {
	if k := a.At(subscripts); k >= 0 && !a.Elems.Null(k) {
		s.out.Set(i, a.Elems, k)
	} else {
		s.out.SetNull(i)
	}
}

// json evaluates the subscripts of a jsonb for one row.
func (s *subscript) json(v *vector.Vector, upper []*vector.Vector, value *vector.Vector, i int) error {
	path := make([]string, len(upper))
	for k, u := range upper {
		switch {
		case u.Null(i) && value != nil:
			return pgerr.New(pgerr.NullValueNotAllowed, "jsonb subscript in assignment must not be null")
		case u.Null(i):
			s.out.SetNull(i)
			return nil
		case u.Type == types.Int4:
			path[k] = strconv.Itoa(int(vector.Of[int32](u)[u.Index(i)]))
		default:
			path[k] = u.String(i)
		}
	}
	if value == nil {
		found, ok := []byte(nil), !v.Null(i)
		if ok {
			found, ok = jsonb.At(v.Bytes(i), path)
		}
		if ok {
			s.out.SetBytes(i, found)
		} else {
			s.out.SetNull(i)
		}
		return nil
	}
	doc, stored := jsonb.NewObject(nil), jsonb.NullValue
	if !v.Null(i) {
		doc = v.Bytes(i)
	} else if upper[0].Type == types.Int4 {
		doc = jsonb.NewArray(nil)
	}
	if !value.Null(i) {
		stored = value.Bytes(i)
	}
	out, err := jsonb.Store(doc, path, stored)
	if err == nil {
		s.out.SetBytes(i, out)
	}
	return err
}

// keyed finds or stores the text of a key in a value of an extension's type.
func (s *subscript) keyed(v, key, value *vector.Vector, i int) error {
	text := func(v *vector.Vector) *string {
		if v.Null(i) {
			return nil
		}
		text := v.String(i)
		return &text
	}
	if key.Null(i) && value != nil {
		return pgerr.Newf(pgerr.NullValueNotAllowed, "%s subscript in assignment must not be null", s.t.Name)
	}
	if value != nil {
		s.out.SetString(i, s.arrayType.Form.Store(text(v), key.String(i), text(value)))
		return nil
	}
	if !key.Null(i) && !v.Null(i) {
		if found := s.arrayType.Form.Fetch(v.String(i), key.String(i)); found != nil {
			s.out.SetString(i, *found)
			return nil
		}
	}
	s.out.SetNull(i)
	return nil
}

func (s *subscript) nullSubscript(v *vector.Vector, i int, value *vector.Vector) error {
	if value != nil {
		return pgerr.New(pgerr.NullValueNotAllowed, "array subscript in assignment must not be null")
	}
	s.out.SetNull(i)
	return nil
}

func (s *subscript) store(v, value *vector.Vector, low, high []int32, hasLow, hasHigh []bool, i int) error {
	elem := s.arrayType.Elem
	a := array.Empty(elem)
	if !v.Null(i) {
		if !s.slice && array.Store(v.Bytes(i), elem, high, value, i, &s.out, i) {
			return nil
		}
		var err error
		if a, err = array.Decode(v.Bytes(i), elem); err != nil {
			return err
		}
	}
	out := a
	var err error
	if s.slice {
		if value.Null(i) {
			s.out.SetBytes(i, a.Bytes())
			return nil
		}
		src, e := array.Decode(value.Bytes(i), elem)
		if e != nil {
			return e
		}
		out, err = a.SetSlice(elem, low, high, hasLow, hasHigh, src)
	} else {
		err = a.SetElement(high, value, i)
	}
	if err != nil {
		return err
	}
	s.out.SetBytes(i, out.Bytes())
	return nil
}

// cast is a conversion without a function.
type cast struct {
	arg    step
	method expr.CastMethod
	t      *types.Type
	mod    int32
	elem   step
	value  *caseValue
	env    *Env
	from   *types.Type
	output
	buffer []byte
	// printsDirectly is set if the output function's text is the result as it is.
	printsDirectly bool
}

func (c *compiler) cast(n *expr.Cast) (step, error) {
	arg, err := c.compile(n.Arg)
	if err != nil {
		return nil, err
	}
	if n.Method == expr.ToDomain {
		return &toDomain{arg: arg, t: n.T, env: c.env}, nil
	}
	if n.Method == expr.Widen {
		return &widen{arg: arg, t: n.T, env: c.env}, nil
	}
	s := &cast{arg: arg, method: n.Method, t: n.T, mod: n.M, env: c.env, from: n.Arg.Type()}
	if n.Method == expr.Relabel && n.Arg.Type().Phys == n.T.Phys && n.Arg.Type() == n.T {
		return arg, nil
	}
	if n.Method == expr.ByElement {
		s.value = &caseValue{}
		saved := c.value
		c.value = s.value
		s.elem, err = c.compile(n.Elem)
		c.value = saved
	}
	return s, err
}

func (s *cast) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	var failed *vector.RowError
	v, err := upTo(s.arg, b, &sel, &failed)
	if err != nil {
		return nil, err
	}
	if s.method == expr.Relabel && v != nil && v.Phys() == s.t.Phys {
		relabelled := *v
		relabelled.Type = s.t
		return result(&relabelled, failed)
	}
	s.out.Init(s.t, rowsFor(b, sel))
	s.printsDirectly = len(sel) > 1 && (s.t == types.Text || s.t == types.Varchar) && s.mod < 0 &&
		(v.Type == types.UUID || v.Phys() != types.Bytes && strings.IndexByte("NDT", byte(v.Type.Category)) >= 0) && s.env.uses(optimization.BatchKernels)
	if len(sel) > 0 && v.Const {
		sel = sel[:1]
		defer func() {
			// The single computed row becomes a constant.
			if sel[0] != 0 {
				s.out.Set(0, &s.out, int(sel[0]))
			}
			s.out.Const = true
		}()
	}
	for _, i := range sel {
		if err := full(&s.out, i); err != nil {
			return &s.out, err
		}
		if v.Null(int(i)) {
			s.out.SetNull(int(i))
			continue
		}
		if err := s.one(v, int(i)); err != nil {
			return &s.out, &vector.RowError{Row: int(i), Err: err}
		}
	}
	return result(&s.out, failed)
}

func (s *cast) one(v *vector.Vector, i int) error {
	switch s.method {
	case expr.Relabel: // between layouts that hold the same number (int4 and oid) or bits
		relayout(&s.out, i, v)
	case expr.ByIO:
		if s.from == types.Text && s.env.uses(optimization.FastNumberInput) && s.parseNumber(v.Bytes(i), i) {
			return nil
		}
		if s.from == types.Text && s.t.Category == 'D' && v.Len(i) < budget.Large { // the result keeps nothing of the text
			return s.parse(v.String(i), i)
		}
		if s.printsDirectly {
			s.buffer = format.AppendText(s.buffer[:0], s.env.Format, v, i)
			s.out.SetBytes(i, s.buffer)
			return nil
		}
		if v.Phys() == types.Bytes { // its text, and the value parsed from that
			if err := budget.Check(grows * int64(v.Len(i))); err != nil {
				return err
			}
		}
		if err := s.print(v, i); err != nil {
			return err
		}
		return s.parse(string(s.buffer), i)
	case expr.ByElement:
		a, err := array.Decode(v.Bytes(i), s.from.Root().Elem)
		if err != nil {
			return err
		}
		target := s.t.Root().Elem
		out := &array.Array{Dims: a.Dims, Elem: target.OID, N: a.N, Elems: vector.New(target, a.N)}
		for from := 0; from < a.N; from += threshold.ArrayCastElements {
			n := min(a.N-from, threshold.ArrayCastElements)
			if s.value.v = a.Elems; n < a.N {
				if err := s.env.Interrupt(); err != nil {
					return err
				}
				s.value.v = vector.New(a.Elems.Type, n)
				for k := range n {
					s.value.v.Set(k, a.Elems, from+k)
				}
			}
			r, err := (&Eval{root: s.elem}).Run(&vector.Batch{N: n}, vector.Sequence(nil, n))
			if err != nil {
				return vector.WithoutRow(err)
			}
			for k := range n {
				out.Elems.Set(from+k, r, k)
			}
		}
		s.out.SetBytes(i, out.Bytes())
	}
	return nil
}

// print writes the text of row i to the buffer. Long values are printed aside, if that needs no names of the session's.
func (s *cast) print(v *vector.Vector, i int) (err error) {
	if v.Phys() != types.Bytes || v.Len(i) < budget.Large || !s.env.leaves() || !function.SelfContained(v.Type) {
		s.buffer, err = format.Text(s.buffer[:0], s.env.Format, v, i)
		return err
	}
	env, _ := s.env.detached()
	v = v.CopyRow(i)
	var text []byte
	gone, err := s.env.RunAbandonable(func() (err error) {
		text, err = format.Text(nil, env.Format, v, i)
		return err
	})
	if !gone {
		s.buffer = text
	}
	return err
}

// parse reads a text as a value for row i. Long documents are read aside: they need no names of the session's.
func (s *cast) parse(text string, i int) error {
	if len(text) < budget.Large || s.t.OID != types.OIDJSON && s.t.OID != types.OIDXML || !s.env.leaves() {
		return format.ParseText(s.env.Format, s.t, s.mod, text, &s.out, i)
	}
	env, _ := s.env.detached()
	out := s.out
	s.out = vector.Vector{}
	gone, err := s.env.RunAbandonable(func() error { return format.ParseText(env.Format, s.t, s.mod, text, &out, i) })
	if !gone {
		s.out = out
	}
	return err
}

// relayout copies an integer to another width. oid and related types are unsigned.
func relayout(out *vector.Vector, i int, v *vector.Vector) {
	var n int64
	k := v.Index(i)
	switch v.Phys() {
	case types.Int16:
		n = int64(vector.Of[int16](v)[k])
	case types.Int32:
		n = int64(uint32(vector.Of[int32](v)[k]))
	case types.Int64:
		n = vector.Of[int64](v)[k]
	case types.Float32:
		n = int64(math.Float32bits(vector.Of[float32](v)[k]))
	case types.Float64:
		n = int64(math.Float64bits(vector.Of[float64](v)[k]))
	}
	switch out.Phys() {
	case types.Int16:
		vector.Of[int16](out)[i] = int16(n)
	case types.Int32:
		vector.Of[int32](out)[i] = int32(n)
	case types.Int64:
		vector.Of[int64](out)[i] = n
	case types.Float32:
		vector.Of[float32](out)[i] = math.Float32frombits(uint32(n))
	case types.Float64:
		vector.Of[float64](out)[i] = math.Float64frombits(uint64(n))
	}
}
