package procedure

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/vector"
)

// frame holds the state of one function call.
type frame struct {
	*Program
	vars     []variable // indexed by datum number
	rows     Rows       // receives the rows of a set-returning function
	result   value
	label    string      // label of the pending EXIT or CONTINUE
	at       lang.Stmt   // current statement
	variable *lang.Datum // variable being initialized
	text     string      // activity shown in the error context instead of a statement
	query    *running
	handled  *pgerr.Error // error caught by the enclosing exception handler
	count    int64        // ROW_COUNT
	ticks    uint32
	own      bool // an assignment may take over the buffer of the last evaluated value; see variable.take
	loops    []Cursor
	extra    *extraChecks // loaded lazily
	fired    Trigger      // the most recent trigger call
	fetching fetching
	first    intoRow
	usage    usage
}

// variable holds the value of a Datum: a vector for a scalar, or a row for a record.
type variable struct {
	now      *vector.Vector
	other    *vector.Vector // second buffer, since the next value may be computed from now
	row      *row
	expanded *expandedArray // expanded form of an array, or nil
	own      *vector.Vector // the variable's own buffer while now is borrowed from the caller, or nil
}

// row is the value of a record.
type row struct {
	shape    *shape           // nil: not assigned yet
	fields   []*vector.Vector // an element is nil until that field has been copied from source
	source   []*vector.Vector // the rows that a FOR loop has fetched, from which fields are copied on first use; or nil
	at       int              // the record's row in source
	expanded []*expandedArray // expanded forms of array fields, or nil
	lent     []*vector.Vector // a trigger's row, owned by the caller and copied on write
	memory   []eval.Register  // buffers for the fields, or nil
	present  bool             // false if the record is null
}

// shape describes the fields of a record, like PostgreSQL's TupleDesc.
type shape struct {
	fields []types.Field
	of     *types.Type      // a composite type, or Record
	nulls  []*vector.Vector // see blank
}

func shapeOf(t *types.Type) *shape { return &shape{fields: t.Root().Fields, of: t} }

// blank returns a null for each field. The slice is shared: copy it before assigning to fields.
func (s *shape) blank() []*vector.Vector {
	if s.nulls == nil {
		s.nulls = make([]*vector.Vector, len(s.fields))
		for i := range s.nulls {
			s.nulls[i] = vector.NullConst(s.fields[i].Type)
		}
	}
	return s.nulls
}

func (s *shape) field(name string) int {
	if s != nil {
		for i := range s.fields {
			if s.fields[i].Name == name {
				return i
			}
		}
	}
	return -1
}

func (s *shape) same(o *shape) bool {
	if s == o {
		return true
	}
	if s == nil || o == nil || len(s.fields) != len(o.fields) || s.of != o.of {
		return false
	}
	if len(s.fields) > 0 && &s.fields[0] == &o.fields[0] {
		return true
	}
	for i := range s.fields {
		if a, b := &s.fields[i], &o.fields[i]; a.Name != b.Name || a.Type != b.Type || a.Collation() != b.Collation() {
			return false
		}
	}
	return true
}

// value is the result of an expression, variable or query: either the first row of v, or a record.
type value struct {
	v   *vector.Vector
	row *row
}

func (v value) null() bool {
	return v.row == nil && (v.v == nil || v.v.Null(0)) || v.row != nil && !v.row.present
}

// init sets the variable to null.
func (v *variable) init(f *frame, n int) {
	d := f.Data[n]
	if d.Kind == lang.Record {
		v.row = &row{}
		if d.Type != types.Record {
			v.row.reset(shapeOf(d.Type))
		}
		return
	}
	v.unborrow()
	if v.expanded = nil; v.now == nil {
		v.now, v.other = new(vector.Vector), new(vector.Vector)
	}
	v.now.Init(d.Type, 1)
	v.now.Const = true
	v.now.SetNull(0)
}

// reset sets the record to null, with shape s.
func (r *row) reset(s *shape) {
	r.shape, r.present = s, false
	r.fields, r.expanded = slices.Clone(s.blank()), nil
}

// put copies row i of src, which must have the variable's type, into the variable.
func (v *variable) put(src *vector.Vector, i int) {
	t := v.now.Type
	if t.Phys != types.Bytes {
		v.now.Set(0, src, i)
		return
	}
	v.unborrow()
	v.expanded = nil
	v.other.Init(t, 1)
	v.other.Const = true
	v.other.Set(0, src, i)
	v.now, v.other = v.other, v.now
}

// take assigns src to the variable like put, but swaps buffers with it instead of copying. src must not be used
// afterwards.
func (v *variable) take(src *vector.Vector) {
	t := v.now.Type
	v.unborrow()
	v.expanded = nil
	*v.other, *src = *src, *v.other
	v.other.Type, v.other.Const = t, true
	v.now, v.other = v.other, v.now
}

// set assigns row i of a vector to a variable or field, cast to its type.
func (f *frame) set(n int, src *vector.Vector, i int, t *types.Type, mod int32) error {
	d := f.Data[n]
	f.usage.unchecked += src.HeapBytes()
	switch d.Kind {
	case lang.Scalar:
		var err error
		if t != d.Type || d.Mod >= 0 && d.Mod != mod {
			if src, err = f.cast(src, i, t, d.Type, d.Mod); err != nil {
				return err
			}
			i = 0
		}
		if d.NotNull && src.Null(i) {
			return pgerr.Newf(pgerr.NullValueNotAllowed, "null value cannot be assigned to variable \"%s\" declared NOT NULL", d.Name)
		}
		f.vars[n].put(src, i)
		return nil
	case lang.Field:
		return f.setField(d, src, i, t, mod)
	case lang.Row:
		if (t == types.Record || t.Root().Kind == types.Composite) && !src.Null(i) {
			cols, fields, err := f.decode(src.Bytes(i), t)
			if err != nil {
				return err
			}
			return f.setRow(n, cols, 0, fields)
		}
		return f.setRow(n, []*vector.Vector{vector.NewConst(src, i)}, 0, []types.Field{{Type: t, Mod: mod}})
	}
	if src.Null(i) {
		if d.NotNull {
			return pgerr.Newf(pgerr.NullValueNotAllowed, "null value cannot be assigned to variable \"%s\" declared NOT NULL", d.Name)
		}
		f.vars[n].init(f, n)
		return nil
	}
	if t != types.Record && t.Root().Kind != types.Composite {
		return pgerr.New(pgerr.DatatypeMismatch, "cannot assign non-composite value to a record variable")
	}
	cols, fields, err := f.decode(src.Bytes(i), t)
	if err != nil {
		return err
	}
	s := &shape{fields: fields, of: t}
	if d.Type != types.Record {
		s = shapeOf(d.Type)
	}
	return f.fill(n, s, cols, 0, fields)
}

// decode splits a composite value into its fields.
func (f *frame) decode(b []byte, t *types.Type) ([]*vector.Vector, []types.Field, error) {
	cols, fields, err := function.DecodeRow(t, b, f.env.Names.TypeByOID)
	for i, c := range cols {
		cols[i] = vector.NewConst(c, 0)
	}
	return cols, fields, err
}

// setRow assigns row i of cols to target n: a list of variables, a record or one variable. Missing columns become null
// and extra ones are ignored; nil cols set the target to null. cols must not alias any variable.
func (f *frame) setRow(n int, cols []*vector.Vector, i int, fields []types.Field) error {
	d := f.Data[n]
	if err := f.checkFieldCount(d, cols); err != nil {
		return err
	}
	switch d.Kind {
	case lang.Row:
		for k, part := range d.Parts {
			if k >= len(cols) {
				if err := f.null(part); err != nil {
					return err
				}
				continue
			}
			if err := f.set(part, cols[k], i, fields[k].Type, fields[k].Mod); err != nil {
				return err
			}
		}
		return nil
	case lang.Record:
		return f.fill(n, f.vars[n].row.shapeFor(d.Type, fields), cols, i, fields)
	}
	if len(cols) == 0 {
		return f.null(n)
	}
	return f.set(n, cols[0], i, fields[0].Type, fields[0].Mod)
}

// shapeFor returns the field list that a record variable of type t has once a row with the given fields is assigned to
// it. It reuses r's current shape if that matches, so that bound expressions stay valid.
func (r *row) shapeFor(t *types.Type, fields []types.Field) *shape {
	if t != types.Record {
		fields = t.Root().Fields
	}
	if r.shape.same(&shape{fields: fields, of: t}) {
		return r.shape
	}
	return &shape{fields: fields, of: t}
}

// fill assigns shape s and row i of cols to record n; missing fields become null. On error the record is unchanged.
func (f *frame) fill(n int, s *shape, cols []*vector.Vector, i int, fields []types.Field) error {
	var converted []*vector.Vector
	for k := range min(len(cols), len(s.fields)) {
		if from, to := &fields[k], &s.fields[k]; !assignable(from, to) {
			v, err := f.cast(cols[k], i, from.Type, to.Type, to.Mod)
			if err != nil {
				return err
			}
			if converted == nil {
				converted = slices.Clone(cols)
			}
			converted[k] = vector.NewConst(v, 0)
		}
	}
	if converted != nil {
		cols = converted
	}
	r := f.vars[n].row
	r.shape, r.present, r.expanded, r.lent = s, true, nil, nil
	if r.fields == nil || len(r.fields) != len(s.fields) {
		r.fields = make([]*vector.Vector, len(s.fields))
	}
	for k := range r.fields {
		if k < len(cols) {
			r.store(k, cols[k], i)
			f.usage.unchecked += r.fields[k].HeapBytes()
		} else {
			r.fields[k] = s.blank()[k]
		}
	}
	return nil
}

// assignable reports whether a value needs no cast.
func assignable(from, to *types.Field) bool {
	return from.Type == to.Type && (to.Mod < 0 || to.Mod == from.Mod)
}

// accepts reports whether rows with these fields fit the shape without casts.
func (s *shape) accepts(fields []types.Field) bool {
	return slices.EqualFunc(fields, s.fields, func(from, to types.Field) bool { return assignable(&from, &to) })
}

// refer assigns row i of cols to the record lazily, so that a FOR loop copies only the fields that its body uses. The
// columns must have the record's field types, and must not change until detach is called.
func (r *row) refer(cols []*vector.Vector, i int) {
	r.source, r.at, r.present, r.expanded = cols, i, true, nil
	for k, v := range r.fields {
		if v != nil { // cheaper than clear for a few fields
			r.fields[k] = nil
		}
	}
}

// field returns field k of the record, and copies it from the FOR loop's fetched rows on first use. The result lacks
// any changes that were made in place to an array; use place(k).whole() to include them.
func (r *row) field(k int) *vector.Vector {
	if r.fields[k] == nil {
		r.store(k, r.source[k], r.at)
	}
	return r.fields[k]
}

// detach makes the record independent of the rows that a FOR loop has fetched, before those are overwritten. It copies
// the fields that have not been used, and so not been copied, yet (see refer). r may be nil.
func (r *row) detach() {
	if r == nil || r.source == nil {
		return
	}
	for k := range r.fields {
		r.field(k)
	}
	r.source = nil
}

// store copies row i of a vector into field k.
func (r *row) store(k int, src *vector.Vector, i int) {
	if k >= len(r.memory) {
		r.memory = make([]eval.Register, len(r.fields))
	}
	r.fields[k] = r.memory[k].Load(src, i)
}

// null sets variable n to null.
func (f *frame) null(n int) error {
	t := f.Data[n].Type
	if f.Data[n].Kind == lang.Field {
		t = types.Unknown
	}
	return f.set(n, vector.NullConst(types.Unknown), 0, either(t == types.Record, types.Record, types.Unknown), -1)
}

func either(first bool, a, b *types.Type) *types.Type {
	if first {
		return a
	}
	return b
}

// recordOf returns the value of record n, or an error if the record is not assigned yet.
func (f *frame) recordOf(n int) (*row, error) {
	r := f.vars[n].row
	if r == nil || r.shape == nil {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "record \"%s\" is not assigned yet", f.Data[n].Name).
			WithDetail("The tuple structure of a not-yet-assigned record is indeterminate.")
	}
	return r, nil
}

func (f *frame) setField(d *lang.Datum, src *vector.Vector, i int, t *types.Type, mod int32) error {
	r, k, err := f.fieldOf(d)
	if err != nil {
		return err
	}
	to := &r.shape.fields[k]
	if t != to.Type || to.Mod >= 0 && to.Mod != mod {
		if src, err = f.cast(src, i, t, to.Type, to.Mod); err != nil {
			return err
		}
		i = 0
	}
	r.store(k, src, i)
	r.present = true
	if r.expanded != nil {
		r.expanded[k] = nil
	}
	return nil
}

// fieldOf returns the record and the field index that d refers to.
func (f *frame) fieldOf(d *lang.Datum) (*row, int, error) {
	r, err := f.recordOf(d.Record)
	if err != nil {
		return nil, 0, err
	}
	k := r.shape.field(d.Name)
	if k < 0 {
		return nil, 0, pgerr.Newf(pgerr.UndefinedColumn, "record \"%s\" has no field \"%s\"", f.Data[d.Record].Name, d.Name)
	}
	return r, k, nil
}

// valueOf returns the value of a variable, a field or a list of variables.
func (f *frame) valueOf(n int) (value, error) {
	switch d := f.Data[n]; d.Kind {
	case lang.Scalar:
		return value{v: f.vars[n].whole()}, nil
	case lang.Record:
		return value{row: f.vars[n].row}, nil
	case lang.Field:
		r, k, err := f.fieldOf(d)
		if err != nil {
			return value{}, err
		}
		return value{v: r.whole()[k]}, nil
	default:
		r := &row{present: true, shape: &shape{of: types.Record}}
		for k, part := range d.Parts {
			v, err := f.valueOf(part)
			if err != nil {
				return value{}, err
			}
			if v.v == nil {
				v.v = v.row.pack(f.Data[part].Type)
			}
			r.fields = append(r.fields, v.v)
			r.shape.fields = append(r.shape.fields, types.Field{Name: d.Names[k], Type: v.v.Type, Mod: -1})
		}
		return value{row: r}, nil
	}
}

// pack encodes the record as a composite value of type t, or of the record's own type if t is Record.
func (r *row) pack(t *types.Type) *vector.Vector {
	if r.shape != nil && t == types.Record {
		t = r.shape.of
	}
	v := vector.New(t, 1)
	v.Const = true
	if !r.present {
		v.SetNull(0)
		return v
	}
	v.SetBytes(0, function.NewRowEncoder(t, r.shape.fields).Encode(r.whole(), 0))
	return v
}

// found sets FOUND.
func (f *frame) found(yes bool) {
	v := f.vars[f.Found].now
	v.Nulls.Clear(0)
	vector.Of[bool](v)[0] = yes
}
