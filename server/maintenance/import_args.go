package maintenance

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// The named arguments of pg_restore_relation_stats and pg_restore_attribute_stats.
var (
	relationArguments = map[string]*types.Type{"schemaname": types.Text, "relname": types.Text,
		"relpages": types.Int4, "reltuples": types.Float4, "relallvisible": types.Int4, "relallfrozen": types.Int4}
	attributeArguments = map[string]*types.Type{"schemaname": types.Text, "relname": types.Text, "attname": types.Text,
		"attnum": types.Int2, "inherited": types.BoolType, "null_frac": types.Float4, "avg_width": types.Int4, "n_distinct": types.Float4,
		"most_common_vals": types.Text, "most_common_freqs": types.Float4Array, "histogram_bounds": types.Text, "correlation": types.Float4,
		"most_common_elems": types.Text, "most_common_elem_freqs": types.Float4Array, "elem_count_histogram": types.Float4Array,
		"range_length_histogram": types.Text, "range_empty_frac": types.Float4, "range_bounds_histogram": types.Text}
)

// importArgs are the arguments of such a call. A bad statistic is skipped with a warning, so that a restore goes on.
type importArgs struct {
	env     *Env
	values  map[string]*vector.Vector // one row each; nulls are absent
	skipped bool
}

func invalidArgument(message string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

func (a *importArgs) skip(why *pgerr.Error) {
	warning := *why
	warning.Severity, a.skipped = "WARNING", true
	a.env.Notice(&warning)
}

func (a *importArgs) set(name string, v *vector.Vector, i int) {
	if !v.Null(i) {
		a.values[name] = vector.New(v.Type, 1)
		a.values[name].Set(0, v, i)
	}
}

// readPairs reads alternating names and values.
func (a *importArgs) readPairs(c *function.Call, args []*vector.Vector, i int, known map[string]*types.Type) error {
	if len(args)%2 != 0 {
		return pgerr.New(pgerr.InternalError, "variadic arguments must be name/value pairs").
			WithHint("Provide an even number of variadic arguments that can be divided into pairs.")
	}
	snapshot, err := a.env.Catalog()
	if err != nil {
		return err
	}
	typeName := a.env.Binder("", snapshot).FormatType
	typeOf := func(k int) *types.Type {
		if c.Args[k].OID == types.OIDUnknown {
			return types.Text
		}
		return c.Args[k]
	}
	for k := 0; k < len(args); k += 2 {
		if args[k].Null(i) {
			return invalidArgument("name at variadic position %d is null", k+1)
		} else if typeOf(k) != types.Text {
			return invalidArgument("name at variadic position %d has type %s, expected type text", k+1, typeName(typeOf(k)))
		}
		switch name := strings.ToLower(args[k].String(i)); {
		case name == "version" || args[k+1].Null(i):
		case known[name] == nil:
			a.skip(pgerr.Newf(pgerr.Warning, "unrecognized argument name: \"%s\"", args[k].String(i)))
		case known[name] != typeOf(k+1):
			a.skip(pgerr.Newf(pgerr.Warning, "argument \"%s\" has type %s, expected type %s", name, typeName(typeOf(k+1)), typeName(known[name])))
		default:
			a.set(name, args[k+1], i)
		}
	}
	return nil
}

func (a *importArgs) require(names ...string) error {
	for _, name := range names {
		if a.values[name] == nil {
			return invalidArgument("argument \"%s\" must not be null", name)
		}
	}
	return nil
}

// both reports whether two arguments that belong together are given.
func (a *importArgs) both(one, other string) bool {
	if a.values[one] == nil {
		one, other = other, one
	}
	if a.values[one] != nil && a.values[other] == nil {
		a.skip(invalidArgument("argument \"%s\" must be specified when argument \"%s\" is specified", other, one))
	}
	return a.values[other] != nil
}

// within reports whether a number of an argument is in a range, which NaN never is.
func (a *importArgs) within(name string, n, least, most float64) bool {
	switch {
	case n >= least && n <= most:
		return true
	case n < least:
		a.skip(invalidArgument("argument \"%s\" must not be less than %.1f", name, least))
	default:
		a.skip(invalidArgument("argument \"%s\" is out of range", name))
	}
	return false
}

// number returns an integer or real argument, if it is given and in range.
func (a *importArgs) number(name string, least, most float64) (n float64, ok bool) {
	switch v := a.values[name]; {
	case v == nil:
		return 0, false
	case v.Phys() == types.Int32:
		n = float64(vector.Of[int32](v)[0])
	default:
		n = float64(vector.Of[float32](v)[0])
	}
	return n, a.within(name, n, least, most)
}

// elements decodes an array without nulls, or returns nil.
func (a *importArgs) elements(name string, v *vector.Vector) *array.Array {
	list, err := array.Decode(v.Bytes(0), v.Type.Elem)
	if err != nil || len(list.Dims) != 1 {
		a.skip(invalidArgument("argument \"%s\" must be a one-dimensional array", name))
		return nil
	}
	for k := range list.N {
		if list.Elems.Null(k) {
			a.skip(invalidArgument("argument \"%s\" array must not contain null values", name))
			return nil
		}
	}
	return list
}

// numbers returns an argument of type real[] with at least count elements from 0 to most, or nil.
func (a *importArgs) numbers(name string, count int, most float64) []float32 {
	list := a.elements(name, a.values[name])
	if list == nil {
		return nil
	}
	if list.N < count {
		a.skip(invalidArgument("argument \"%s\" must have at least %d elements", name, count))
		return nil
	}
	numbers := vector.Of[float32](list.Elems)[:list.N]
	for _, n := range numbers {
		if !a.within(name, float64(n), 0, most) {
			return nil
		}
	}
	return numbers
}

// array parses a text argument as an array of n values of a type. n is 0 if it is skipped.
func (a *importArgs) array(name string, t *types.Type) (form []byte, n int) {
	texts, f := vector.New(types.TextArray, 1), a.env.Eval.Format
	if err := format.ParseText(f, texts.Type, -1, a.values[name].String(0), texts, 0); err != nil {
		a.skip(pgerr.Of(err))
		return nil, 0
	}
	list := a.elements(name, texts)
	if list == nil {
		return nil, 0
	}
	values := vector.New(t.BaseType(), list.N)
	for k := range list.N {
		if err := format.ParseText(f, values.Type, -1, list.Elems.String(k), values, k); err != nil {
			a.skip(pgerr.Of(err))
			return nil, 0
		}
	}
	return array.FromVector(t.OID, values, list.N), list.N
}
