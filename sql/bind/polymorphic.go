package bind

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types"
)

// family has the actual types of a function's polymorphic parameters (PostgreSQL manual, 38.2.5). One is nil if no argument
// determines it.
type family struct {
	elem, array, span, multi       *types.Type // anyelement, anyarray, anyrange, anymultirange
	common, commonSpan, commonMany *types.Type // anycompatible, anycompatiblerange, anycompatiblemultirange
}

// family deduces the polymorphic types from the arguments, and fails if they are inconsistent.
func (rs *overloadResolver) family(declared, actual []*types.Type) (*family, error) {
	f := &family{}
	var compatible []*types.Type
	inconsistent := func(what string, t *types.Type, other string, o *types.Type) error {
		return pgerr.Newf(pgerr.DatatypeMismatch, "argument declared %s is not consistent with argument declared %s", what, other).
			WithDetail("%s versus %s", rs.FormatType(t), rs.FormatType(o))
	}
	for i, d := range declared {
		t := actual[i]
		if t == types.Unknown {
			continue
		}
		var seen **types.Type
		name := d.Name
		switch d {
		case types.AnyElement, types.AnyNonArray, types.AnyEnum:
			seen, name = &f.elem, "anyelement"
		case types.AnyArray:
			seen = &f.array
		case types.AnyRange:
			seen = &f.span
		case types.AnyMultirange:
			seen = &f.multi
		case types.AnyCompatibleRange:
			seen = &f.commonSpan
		case types.AnyCompatibleMultirange:
			seen = &f.commonMany
		case types.AnyCompatible, types.AnyCompatibleNonArray:
			compatible = append(compatible, t)
			continue
		case types.AnyCompatibleArray:
			if !isArray(t) {
				return nil, rs.isNo(d, "an array", t)
			}
			compatible = append(compatible, t.BaseType().Elem)
			continue
		default:
			continue
		}
		if seen != &f.elem {
			t = t.BaseType()
		}
		if *seen != nil && *seen != t {
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "arguments declared \"%s\" are not all alike", name).
				WithDetail("%s versus %s", rs.FormatType(*seen), rs.FormatType(t))
		}
		*seen = t
	}
	if a := f.array; a == types.AnyArray { // a catalog column such as pg_stats.histogram_bounds
		if f.elem != nil {
			return nil, inconsistent("anyarray", a, "anyelement", f.elem)
		}
		f.elem = types.AnyElement
	} else if a != nil {
		if !isArray(a) {
			return nil, rs.isNo(types.AnyArray, "an array", a)
		}
		if f.elem != nil && f.elem != a.Elem {
			return nil, inconsistent("anyarray", a, "anyelement", f.elem)
		}
		f.elem = a.Elem
	}
	if err := rs.spans(&f.span, &f.multi, types.AnyRange, types.AnyMultirange); err != nil {
		return nil, err
	}
	if s := f.span; s != nil {
		if f.elem != nil && f.elem != s.Subtype {
			return nil, inconsistent("anyrange", s, "anyelement", f.elem)
		}
		f.elem = s.Subtype
	}
	if err := rs.spans(&f.commonSpan, &f.commonMany, types.AnyCompatibleRange, types.AnyCompatibleMultirange); err != nil {
		return nil, err
	}
	if f.commonSpan != nil {
		compatible = append(compatible, f.commonSpan.Subtype)
	}
	if f.common = rs.commonOf(compatible); f.common == nil && len(compatible) > 0 {
		return nil, pgerr.New(pgerr.DatatypeMismatch, "arguments of anycompatible family cannot be cast to a common type")
	}
	if s := f.commonSpan; s != nil && s.Subtype != f.common {
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "anycompatiblerange type %s does not match anycompatible type %s", rs.FormatType(s), rs.FormatType(f.common))
	}
	return f, nil
}

// isArray reports whether a type, under its domains, is an array, int2vector or oidvector.
func isArray(t *types.Type) bool { return t.BaseType().IsArray() || t.BaseType().IsVector() }

// isNo returns the error for an argument that does not match its polymorphic parameter.
func (rs *overloadResolver) isNo(declared *types.Type, what string, t *types.Type) error {
	return pgerr.Newf(pgerr.DatatypeMismatch, "argument declared %s is not %s but type %s", declared.Name, what, rs.FormatType(t))
}

// spans checks the types of a range and a multirange, and derives a missing one from the other.
func (rs *overloadResolver) spans(span, multi **types.Type, anyRange, anyMultirange *types.Type) error {
	if m := *multi; m != nil {
		if m.Kind != types.Multirange {
			return rs.isNo(anyMultirange, "a multirange type", m)
		}
		if *span != nil && *span != m.Parts {
			return pgerr.Newf(pgerr.DatatypeMismatch, "argument declared %s is not consistent with argument declared %s", anyMultirange.Name, anyRange.Name).
				WithDetail("%s versus %s", rs.FormatType(m), rs.FormatType(*span))
		}
		*span = m.Parts
	}
	if s := *span; s != nil {
		if s.Kind != types.Range {
			return rs.isNo(anyRange, "a range type", s)
		}
		*multi = rs.Catalog.Type(s.Multi)
	}
	return nil
}

// commonOf returns the common type of the anycompatible arguments, or nil if there is none.
func (rs *overloadResolver) commonOf(list []*types.Type) *types.Type {
	category := func(t *types.Type) byte {
		if t = t.BaseType(); t.IsArray() {
			return 'A' // record[] too
		}
		return t.Category
	}
	var common *types.Type
	for _, t := range list {
		switch {
		case common == nil:
			common = t
		case t == common:
		case category(t) != category(common):
			return nil
		case !common.BaseType().Preferred && rs.CanCoerce(common, t, types.Implicit) && !rs.CanCoerce(t, common, types.Implicit):
			common = t
		}
	}
	return common
}

// consistent reports whether a candidate's polymorphic parameters can take the arguments.
func (rs *overloadResolver) consistent(c candidate, args []*types.Type) bool {
	poly, enum, alone := false, false, false
	for _, d := range c.args {
		poly, enum, alone = poly || d.Polymorphic(), enum || d == types.AnyEnum, alone || d == types.AnyNonArray
	}
	if !poly {
		return true
	}
	actual := make([]*types.Type, len(c.args))
	for i := range c.args {
		actual[i] = args[c.argument(i)]
	}
	f, err := rs.family(c.args, actual)
	if err != nil || enum && (f.elem == nil || f.elem.Kind != types.Enum) {
		return false
	}
	if alone && f.elem != nil && isArray(f.elem) {
		return false
	}
	return !slices.ContainsFunc(c.args, func(d *types.Type) bool {
		return d == types.AnyCompatibleNonArray && f.common != nil && isArray(f.common)
	})
}

// Resolve returns the actual type of a function's polymorphic type t in a call.
func (rs *overloadResolver) Resolve(declared, actual []*types.Type, t *types.Type) (*types.Type, error) {
	_, t, err := rs.unify(declared, actual, t)
	return t, err
}

// unify resolves a function's polymorphic types, and returns the actual parameter and result types. Arguments of type unknown
// become text if nothing else determines them.
func (rs *overloadResolver) unify(declared []*types.Type, actual []*types.Type, result *types.Type) ([]*types.Type, *types.Type, error) {
	poly := result.Polymorphic()
	for _, d := range declared {
		poly = poly || d.Polymorphic()
	}
	if !poly {
		return declared, result, nil
	}
	f, err := rs.family(declared, actual)
	if err != nil {
		return nil, nil, err
	}
	for _, d := range declared {
		switch d {
		case types.AnyElement, types.AnyArray, types.AnyNonArray, types.AnyRange, types.AnyMultirange:
			if f.elem == nil {
				return nil, nil, pgerr.New(pgerr.DatatypeMismatch, "could not determine polymorphic type because input has type unknown")
			}
		}
	}
	if f.elem == nil {
		f.elem = types.Text
	}
	if f.common == nil {
		f.common = types.Text
	}
	arrayOf := func(elem *types.Type) (*types.Type, error) {
		if t := rs.Catalog.Type(elem.Array); t != nil {
			return t, nil
		}
		return nil, pgerr.Newf(pgerr.UndefinedObject, "could not find array type for data type %s", rs.FormatType(elem))
	}
	concrete := func(t *types.Type) (*types.Type, error) {
		c := t
		switch t {
		case types.AnyElement, types.AnyNonArray, types.AnyEnum:
			if c = f.elem; f.array == types.AnyArray {
				return nil, pgerr.New(pgerr.DatatypeMismatch, "cannot determine element type of \"anyarray\" argument")
			}
		case types.AnyArray:
			if c = f.array; c == nil {
				return arrayOf(f.elem)
			}
		case types.AnyCompatible, types.AnyCompatibleNonArray:
			c = f.common
		case types.AnyCompatibleArray:
			return arrayOf(f.common)
		case types.AnyRange:
			c = f.span
		case types.AnyMultirange:
			c = f.multi
		case types.AnyCompatibleRange:
			c = f.commonSpan
		case types.AnyCompatibleMultirange:
			c = f.commonMany
		}
		if c == nil {
			return nil, pgerr.Newf(pgerr.DatatypeMismatch, "could not determine polymorphic type %s because input has type unknown", t.Name)
		}
		return c, nil
	}
	out := make([]*types.Type, len(declared))
	for i, d := range declared {
		if out[i], err = concrete(d); err != nil {
			return nil, nil, err
		}
		if d == types.AnyNonArray && out[i].IsArray() {
			return nil, nil, pgerr.Newf(pgerr.DatatypeMismatch, "type matched to anynonarray is an array type: %s", rs.FormatType(out[i]))
		}
	}
	r, err := concrete(result)
	return out, r, err
}
