package jsonpath

import (
	"errors"
	"slices"
	"strings"

	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
	"datapunk/internal/regex"
	"datapunk/types/datetime"
	"datapunk/types/jsonb"
	"datapunk/types/numeric"
)

// Runner evaluates paths for one goroutine, and caches what it has prepared for them.
type Runner struct {
	Style  *datetime.Style
	Float  func(string) (float64, error) // reads a double precision
	Poll   func() error                  // an error ends a run
	Notice func(*pgerr.Error)            // receives warnings; may be nil
	// Ctype has the character classes of like_regex.
	Ctype ctype.Kind
	// ZoneNames makes datetime() read zone abbreviations.
	ZoneNames bool

	text     string // of path
	path     *Path
	matchers map[*regex.Regexp]*regex.Matcher
	lists    []*[]item // lent by list
	run      run
}

// Options are the arguments of a run.
type Options struct {
	Vars   []byte // an object, or nil
	Silent bool   // suppress errors that depend on the document
	Zoned  bool   // a value without a time zone may be given the session's
	// Datetimes overrides the Vars that are dates or times.
	Datetimes map[string]*datetime.Moment
}

// errSilent is a suppressed error.
var errSilent = errors.New("jsonpath: fault")

// item is a SQL/JSON item: a jsonb value, or a date or time.
type item struct {
	json   []byte
	moment *datetime.Moment
}

func (v item) kind() jsonb.Kind {
	if v.moment != nil {
		return jsonb.String
	}
	return jsonb.KindOf(v.json)
}

func (v item) is(k jsonb.Kind) bool { return v.moment == nil && jsonb.KindOf(v.json) == k }

func (v item) value() []byte {
	if v.moment != nil {
		return jsonb.NewString(string(v.moment.AppendJSON(nil)))
	}
	return v.json
}

func number(d numeric.Decimal) item { return item{json: jsonb.NewNumber(d)} }

// base is the value that ids of keyvalue() are counted in.
type base struct {
	value []byte
	id    int64
}

// run is one evaluation of a path.
type run struct {
	*Runner
	Options
	lax    bool
	loose  bool // ignore structural errors, such as a missing key
	root   item
	now    item // @
	base   base
	made   int64 // the number of ids assigned by keyvalue()
	size   int   // of the array whose subscript is being computed, -1 outside
	ticker int
}

// begin prepares a run of the path with a text.
func (r *Runner) begin(path string, doc []byte, o Options) (*run, error) {
	if r.path == nil || r.text != path {
		text := strings.Clone(path) // path may point into a batch
		p, err := Parse(text)
		if err != nil {
			return nil, err
		}
		r.text, r.path, r.matchers = text, p, map[*regex.Regexp]*regex.Matcher{}
	}
	x := &r.run
	*x = run{Runner: r, Options: o, lax: !r.path.strict, loose: !r.path.strict, root: item{json: doc}, now: item{json: doc}, made: 1, size: -1}
	if o.Vars != nil {
		if jsonb.KindOf(o.Vars) != jsonb.Object {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "\"vars\" argument is not an object").
				WithDetail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.")
		}
		x.made = 2
	}
	return x, nil
}

// Exists reports whether a path finds any item. known is false if an error was suppressed.
func (r *Runner) Exists(path string, doc []byte, o Options) (found, known bool, err error) {
	x, err := r.begin(path, doc, o)
	if err != nil {
		return false, false, err
	}
	if found, err = x.any(r.path.first, x.root); err == errSilent {
		return false, false, nil
	}
	return found, err == nil, err
}

// Query returns the items that a path finds, up to any suppressed error.
func (r *Runner) Query(path string, doc []byte, o Options) ([][]byte, error) {
	x, err := r.begin(path, doc, o)
	if err != nil {
		return nil, err
	}
	var found []item
	if _, err := x.item(r.path.first, x.root, &found); err != nil && err != errSilent {
		return nil, err
	}
	out := make([][]byte, len(found))
	for i, v := range found {
		out[i] = v.value()
	}
	return out, nil
}

// any reports whether a node finds any item. In strict mode it first evaluates it completely, to detect errors.
func (x *run) any(n *node, v item) (bool, error) {
	if x.lax {
		return x.item(n, v, nil)
	}
	all := x.list()
	defer x.free(all)
	_, err := x.item(n, v, all)
	return len(*all) > 0, err
}

// fault returns an error that depends on the document, or errSilent in silent mode.
func (x *run) fault(code pgerr.Code, format string, args ...any) error {
	if x.Silent {
		return errSilent
	}
	return pgerr.Newf(code, format, args...)
}

// item evaluates a node and its successors on a value, and appends the results to out. If out is nil, it stops at the first
// result.
func (x *run) item(n *node, v item, out *[]item) (bool, error) { return x.step(n, v, out, x.lax) }

// next continues with a node's successor on a value that the node produced.
func (x *run) next(n *node, v item, out *[]item) (bool, error) {
	if n.next != nil {
		return x.item(n.next, v, out)
	}
	if out != nil {
		*out = append(*out, v)
	}
	return true, nil
}

// step is like item. If unwrap is set, a node that does not expect an array is applied to an array's elements.
func (x *run) step(n *node, v item, out *[]item, unwrap bool) (bool, error) {
	if x.ticker++; x.ticker%1024 == 0 && x.Poll != nil {
		if err := x.Poll(); err != nil {
			return false, err
		}
	}
	array := v.is(jsonb.Array)
	if unwrap && array && n.wantsElement() {
		return x.each(n, v, out, false)
	}
	switch n.kind {
	case nullValue, boolValue, numberValue, stringValue, variable:
		return x.literal(n, out)
	case root:
		saved := x.base
		x.base = base{value: x.root.json}
		found, err := x.next(n, x.root, out)
		x.base = saved
		return found, err
	case current:
		return x.next(n, x.now, out)
	case last:
		return x.next(n, number(numeric.FromInt64(int64(x.size-1))), out)
	case member:
		return x.member(n, v, out)
	case anyMember:
		if v.is(jsonb.Object) {
			return x.each(n.next, v, out, x.lax)
		}
		if !x.loose {
			return false, x.fault(pgerr.SqlJsonObjectNotFound, "jsonpath wildcard member accessor can only be applied to an object")
		}
	case anyElement:
		switch {
		case array:
			return x.each(n.next, v, out, x.lax)
		case x.lax:
			return x.next(n, v, out)
		case !x.loose:
			return false, x.fault(pgerr.SqlJsonArrayNotFound, "jsonpath wildcard array accessor can only be applied to an array")
		}
	case elements:
		if array || x.lax {
			return x.elements(n, v, out)
		}
		if !x.loose {
			return false, x.fault(pgerr.SqlJsonArrayNotFound, "jsonpath array accessor can only be applied to an array")
		}
	case anyLevel:
		return x.levels(n, v, out)
	case filter:
		saved := x.now
		x.now = v
		t, err := x.truth(n.left, v)
		if x.now = saved; err != nil || t != isTrue {
			return false, err
		}
		return x.next(n, v, out)
	case add, subtract, multiply, divide, modulo:
		return x.arithmetic(n, v, out)
	case plus, minus:
		return x.sign(n, v, out)
	case method:
		return x.method(n, v, out)
	case datetimeMethod:
		return x.datetime(n, v, out)
	default:
		t, err := x.truth(n, v)
		if err != nil {
			return false, err
		}
		return x.next(n, item{json: [...][]byte{jsonb.FalseValue, jsonb.TrueValue, jsonb.NullValue}[t]}, out)
	}
	return false, nil
}

// wantsElement reports whether lax mode unwraps an array for this node.
func (n *node) wantsElement() bool {
	switch n.kind {
	case member, anyMember, filter, datetimeMethod:
		return true
	case method:
		return n.text != "type" && n.text != "size"
	}
	return false
}

func (x *run) literal(n *node, out *[]item) (bool, error) {
	if n.next == nil && out == nil && n.kind != variable {
		return true, nil
	}
	saved, v := x.base, item{json: n.value}
	if n.kind == variable {
		ok := false
		if x.Vars != nil {
			v.json, ok = jsonb.Lookup(x.Vars, n.text)
		}
		if !ok {
			return false, pgerr.Newf(pgerr.UndefinedObject, "could not find jsonpath variable \"%s\"", n.text)
		}
		x.base, v.moment = base{x.Vars, 1}, x.Datetimes[n.text]
	}
	found, err := x.next(n, v, out)
	x.base = saved
	return found, err
}

func (x *run) member(n *node, v item, out *[]item) (bool, error) {
	if v.is(jsonb.Object) {
		if value, ok := jsonb.Lookup(v.json, n.text); ok {
			return x.next(n, item{json: value}, out)
		}
		if !x.loose {
			return false, x.fault(pgerr.SqlJsonMemberNotFound, "JSON object does not contain key \"%s\"", n.text)
		}
	} else if !x.loose {
		return false, x.fault(pgerr.SqlJsonMemberNotFound, "jsonpath member accessor can only be applied to an object")
	}
	return false, nil
}

// each runs a node, or none, on the parts of a container.
func (x *run) each(n *node, v item, out *[]item, unwrap bool) (bool, error) {
	return x.below(n, v.json, out, 1, 1, 1, unwrap)
}

// below evaluates a node on the descendants of a container at depths first to last. level is the depth of its children.
func (x *run) below(n *node, container []byte, out *[]item, level, first, last uint32, unwrap bool) (found bool, err error) {
	if level > last {
		return false, nil
	}
	jsonb.Each(container, func(_ int, _ string, part []byte) bool {
		inner := !jsonb.IsScalar(part)
		if level >= first || first == deepest && last == deepest && !inner {
			switch {
			case n != nil:
				found, err = x.step(n, item{json: part}, out, unwrap)
			case out != nil:
				*out = append(*out, item{json: part})
			default:
				found = true
			}
			if err != nil || found && out == nil {
				return false
			}
		}
		if inner && level < last {
			found, err = x.below(n, part, out, level+1, first, last, unwrap)
		}
		return err == nil && !(found && out == nil)
	})
	return found, err
}

// levels evaluates .**, under which structural errors are ignored. As in PostgreSQL, so is a suppressed error on a container
// itself.
func (x *run) levels(n *node, v item, out *[]item) (found bool, err error) {
	saved := x.loose
	if n.from == 0 {
		x.loose = true
		found, err = x.next(n, v, out)
		if x.loose = saved; err != nil && err != errSilent || found && out == nil {
			return found, err
		}
	}
	if v.moment == nil && !jsonb.IsScalar(v.json) {
		x.loose = true
		found, err = x.below(n.next, v.json, out, 1, n.from, n.to, x.lax)
		x.loose = saved
	}
	return found, err
}

// elements is [1, 2 to last]; a value that is no array is one of itself.
func (x *run) elements(n *node, v item, out *[]item) (found bool, err error) {
	size, single := 1, !v.is(jsonb.Array)
	if !single {
		size = jsonb.Len(v.json)
	}
	saved := x.size
	defer func() { x.size = saved }()
	x.size = size
	for _, s := range n.ranges {
		from, err := x.index(s.from, v)
		if err != nil {
			return false, err
		}
		to := from
		if s.to != nil {
			if to, err = x.index(s.to, v); err != nil {
				return false, err
			}
		}
		if !x.loose && (from < 0 || from > to || to >= size) {
			return false, x.fault(pgerr.InvalidSqlJsonSubscript, "jsonpath array subscript is out of bounds")
		}
		found = false
		for i := max(from, 0); i <= min(to, size-1); i++ {
			part := v
			if !single {
				part = item{json: jsonb.Elem(v.json, i)}
			}
			if found, err = x.next(n, part, out); err != nil || found && out == nil {
				return found, err
			}
		}
	}
	return found, nil
}

// index computes a subscript.
func (x *run) index(n *node, v item) (int, error) {
	list := x.list()
	defer x.free(list)
	if _, err := x.item(n, v, list); err != nil {
		return 0, err
	}
	found := *list
	if len(found) != 1 || !found[0].is(jsonb.Number) {
		return 0, x.fault(pgerr.InvalidSqlJsonSubscript, "jsonpath array subscript is not a single numeric value")
	}
	i, err := jsonb.Num(found[0].json).Trunc(0).Int32()
	if err != nil {
		return 0, x.fault(pgerr.InvalidSqlJsonSubscript, "jsonpath array subscript is out of integer range")
	}
	return int(i), nil
}

// operand appends the items of an operand to a list. In lax mode it unwraps arrays.
func (x *run) operand(n *node, v item, unwrap bool, out *[]item) error {
	if _, err := x.item(n, v, out); err != nil || !unwrap || !x.lax {
		return err
	}
	if !slices.ContainsFunc(*out, func(f item) bool { return f.is(jsonb.Array) }) {
		return nil
	}
	found := slices.Clone(*out)
	*out = (*out)[:0]
	for _, f := range found {
		if !f.is(jsonb.Array) {
			*out = append(*out, f)
			continue
		}
		for _, e := range jsonb.Elems(f.json) {
			*out = append(*out, item{json: e})
		}
	}
	return nil
}

// list returns an empty list from a pool. free returns it to the pool.
func (r *Runner) list() *[]item {
	if n := len(r.lists); n > 0 {
		l := r.lists[n-1]
		r.lists = r.lists[:n-1]
		return l
	}
	return &[]item{}
}

func (r *Runner) free(l *[]item) {
	clear(*l)
	*l = (*l)[:0]
	r.lists = append(r.lists, l)
}

var calculate = [...]func(a, b numeric.Decimal) (numeric.Decimal, error){add: numeric.Decimal.Add, subtract: numeric.Decimal.Sub,
	multiply: numeric.Decimal.Mul, divide: numeric.Decimal.Div, modulo: numeric.Decimal.Mod}

func (x *run) arithmetic(n *node, v item, out *[]item) (bool, error) {
	a, b := x.list(), x.list()
	defer x.free(a)
	defer x.free(b)
	if err := x.operand(n.left, v, true, a); err != nil {
		return false, err
	}
	if err := x.operand(n.right, v, true, b); err != nil {
		return false, err
	}
	left, right := *a, *b
	for i, side := range [...][]item{left, right} {
		if len(side) != 1 || !side[0].is(jsonb.Number) {
			return false, x.fault(pgerr.SingletonSqlJsonItemRequired, "%s operand of jsonpath operator %s is not a single numeric value", [...]string{"left", "right"}[i], operators[n.kind])
		}
	}
	d, err := calculate[n.kind](jsonb.Num(left[0].json), jsonb.Num(right[0].json))
	if err != nil {
		if x.Silent {
			err = errSilent
		}
		return false, err
	}
	return x.next(n, number(d), out)
}

func (x *run) sign(n *node, v item, out *[]item) (found bool, err error) {
	list := x.list()
	defer x.free(list)
	if err := x.operand(n.left, v, true, list); err != nil {
		return false, err
	}
	asked := out != nil || n.next != nil
	for _, o := range *list {
		if !o.is(jsonb.Number) {
			if !asked {
				continue
			}
			return false, x.fault(pgerr.SqlJsonNumberNotFound, "operand of unary jsonpath operator %s is not a numeric value", operators[n.kind])
		}
		if n.kind == minus {
			o = number(jsonb.Num(o.json).Neg())
		}
		one, err := x.next(n, o, out)
		if err != nil || one && out == nil {
			return one, err
		}
		found = found || one
	}
	return found, nil
}
