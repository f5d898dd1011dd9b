package bind

import (
	"cmp"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// path is the way in which one type is converted to another, as in PostgreSQL's find_coercion_pathway.
type path uint8

const (
	noPath path = iota
	relabel
	byFunction
	byIO
	byElement
	byField
)

// contextRank orders the cast contexts.
func contextRank(c types.CastContext) int {
	switch c {
	case types.Implicit:
		return 0
	case types.Assignment:
		return 1
	}
	return 2
}

// toMultirange is the function multirange(anyrange), which is equivalent to the constructor of a user-defined multirange type.
const toMultirange types.OID = 4298

// findPath looks for a cast from source to target that the context allows.
func (rs *overloadResolver) findPath(source, target *types.Type, context types.CastContext) (path, *function.Func) {
	source, target = source.BaseType(), target.BaseType()
	if source == target {
		return relabel, nil
	}
	if c := rs.Functions.Cast(source.OID, target.OID); c != nil && !rs.ignoresCast(c, source, target, context) {
		if contextRank(context) < contextRank(c.Context) {
			return noPath, nil
		}
		switch c.Method {
		case types.ByFunction:
			return byFunction, rs.Functions.Func(c.Func)
		case types.ByIO:
			return byIO, nil
		}
		return relabel, nil
	}
	if context == types.Explicit {
		if fn := rs.Functions.NewerCast(source, target); fn != nil {
			return byFunction, fn
		}
	}
	if source.Multi != 0 && source.Multi == target.OID && context == types.Explicit {
		return byFunction, rs.Functions.Func(toMultirange)
	}
	if target.IsArray() && source.IsArray() && !target.IsVector() {
		p, fn := rs.findPath(source.Elem, target.Elem, context)
		switch p {
		case noPath, byField:
		case byIO:
			return byIO, nil
		default:
			return byElement, fn
		}
	}
	if context != types.Implicit && target.Category == 'S' {
		return byIO, nil
	}
	if context == types.Explicit && source.Category == 'S' && (target.Kind != types.Pseudo || target == types.Cstring || target.IsArray()) {
		return byIO, nil
	}
	// Enumerations and composites reach text through their I/O functions, and
	// records are compared as they are.
	switch {
	case source.Kind == types.Composite && target == types.Record:
		return relabel, nil
	case source.Kind == types.Composite && target.Kind == types.Composite && rs.descends(source, target):
		return byField, nil
	}
	return noPath, nil
}

// descends reports whether source is the row type of a table that inherits from target's table, or is typed by target.
func (rs *overloadResolver) descends(source, target *types.Type) bool {
	r := rs.Catalog.Relation(source.Rel)
	if r == nil {
		return false
	}
	return r.OfType != 0 && r.OfType == target.OID || slices.ContainsFunc(r.Parents, func(oid types.OID) bool {
		p := rs.Catalog.Relation(oid)
		return p != nil && (p.RowType == target.OID || rs.descends(rs.Catalog.Type(p.RowType), target))
	})
}

// ancestorRow converts a row to the row type of one of its table's ancestors.
func ancestorRow(e expr.Expr, target *types.Type, form expr.Form) expr.Expr {
	source := e.Type().BaseType()
	out := &expr.Row{Typing: expr.Of(target), Form: form, Of: e}
	row, whole := e.(*expr.Row)
	if whole && !row.Whole { // a whole-row reference is stored and shown as one
		out.Of = row.Of
	}
	for _, f := range target.Fields {
		i := fieldNamed(source, f.Name)
		var field expr.Expr = &expr.Field{Typing: expr.Typing{T: f.Type, M: f.Mod, C: f.Collation()}, Arg: e, Index: i, Name: f.Name}
		if whole {
			field = row.Fields[i]
		}
		out.Fields, out.Names = append(out.Fields, field), append(out.Names, f.Name)
	}
	return out
}

// sameRow recognizes the row types of system relations, which built-in functions accept without knowing their fields.
func sameRow(source, target *types.Type) bool {
	if target.Kind != types.Composite || target.Schema != types.PgCatalog {
		return false
	}
	// A catalog's row type has another OID at each level that changes its columns.
	return source.OID == target.OID || target.Fields == nil && source.Schema == types.PgCatalog && source.Name == target.Name
}

// CanCoerce reports whether a cast from source to target is allowed in the context.
func (rs *overloadResolver) CanCoerce(source, target *types.Type, context types.CastContext) bool {
	if rs.stored && source.Kind == types.Composite && target.Kind == types.Composite { // see rowByName
		return true
	}
	switch {
	case source == target, sameRow(source, target), target == types.Any, source == types.Unknown, target.Polymorphic():
		return true
	case source == types.Record && target.BaseType().Kind == types.Composite, source.Kind == types.Composite && target == types.Record:
		return true
	}
	p, _ := rs.findPath(source, target, context)
	return p != noPath
}

// Coerce converts e to a type and typmod, or fails with SQLSTATE 42804 or 42846. It never returns nil without an error.
func (co *coercer) Coerce(e expr.Expr, target *types.Type, mod int32, context types.CastContext, location int32) (expr.Expr, error) {
	if !co.CanCoerce(e.Type(), target, context) {
		return nil, co.Errorf(location, pgerr.CannotCoerce, "cannot cast type %s to %s", co.FormatType(e.Type()), co.FormatType(target))
	}
	r, err := co.convert(e, target, mod, context, location)
	if err != nil {
		return nil, err
	}
	out, err := co.applyMod(co.localize(r), target, mod, context)
	if err == nil && out != r && r != e {
		hide(r) // one cast was written: x::varchar(5)
	}
	return out, err
}

// hide marks the type cast under a typmod cast as implicit, so that it is not printed.
func hide(e expr.Expr) {
	switch c := e.(type) {
	case *expr.Cast:
		c.Form = expr.Implied
	case *expr.Call:
		if c.Form == expr.AsCast {
			c.Form = expr.Implied
		}
	}
}

// particular has the polymorphic types that match only arrays and ranges. No literal can be read as one.
var particular = map[types.OID]bool{types.OIDAnyArray: true, types.OIDAnyRange: true, types.OIDAnyMultirange: true,
	types.OIDAnyCompatibleArray: true, types.OIDAnyCompatibleRange: true, types.OIDAnyCompatibleMultirange: true}

// convert casts to the target type. Only interval uses the typmod at this point.
func (co *coercer) convert(e expr.Expr, target *types.Type, mod int32, context types.CastContext, location int32) (expr.Expr, error) {
	source := e.Type()
	if source == target || sameRow(source, target) {
		return e, nil
	}
	if row, ok := e.(*expr.Row); ok && row.Whole && co.stored && target.Kind == types.Composite && source != types.Record {
		return co.rowByName(row, target, formOf(context))
	}
	if (target == types.Any || target.Polymorphic()) && !(source == types.Unknown && particular[target.OID]) {
		// The value stays as it is; a domain over an array is seen as its array.
		if (target == types.AnyArray || target == types.AnyCompatibleArray) && source.Kind == types.Domain {
			return &expr.Cast{Typing: expr.Of(source.BaseType()), Arg: e, Method: expr.Relabel, Form: expr.Implied}, nil
		}
		return e, nil
	}
	if source == types.Unknown {
		switch n := e.(type) {
		case *expr.Const:
			return co.readLiteral(n, target, mod, context, location)
		case *expr.Param:
			if n.N <= len(co.params) { // not a field of a record variable
				return co.typeParam(n, target, location)
			}
		case *expr.Cast: // COLLATE, which means nothing to types without collations
			if n.Form == expr.AsSQL && n.Method == expr.Relabel {
				arg, err := co.convert(n.Arg, target, mod, context, location)
				if err != nil || !target.Collatable() {
					return arg, err
				}
				return &expr.Cast{Typing: expr.Typing{T: target, M: arg.Mod(), C: n.C}, Arg: arg, Method: expr.Relabel, Form: expr.AsSQL}, nil
			}
		}
		// Text of unknown origin, such as a column of a subquery.
		return &expr.Cast{Typing: expr.Of(target), Arg: e, Method: expr.ByIO, Form: formOf(context)}, nil
	}
	if p, ok := e.(*expr.Param); ok && p.N <= len(co.params) && co.params[p.N-1] == types.Unknown {
		return co.typeParam(p, target, location)
	}
	typing := expr.Of(target)
	own := target.Kind == types.Domain && !types.IsDefaultCollation(typing.C) // a domain's own collation yields only to COLLATE
	if typing.C != 0 && CollationOf(e) != 0 && (!own || co.isExplicitCollation(e)) {
		typing.C = e.Collation()
	}
	if target.Kind == types.Domain {
		root, mod := underDomains(target)
		var base expr.Expr
		var err error
		if source == types.Record && root.Kind == types.Composite {
			base, err = co.fromRecord(e, root, target, context, location)
		} else {
			base, err = co.Coerce(e, root, mod, context, location)
		}
		if err != nil {
			return nil, err
		}
		// Only one cast was written. Expressions of tables keep both, because their stored texts are compared with older ones.
		if co.definesQuery && base != e && !root.IsArray() {
			hide(base)
		}
		method := expr.ToDomain
		if co.viewDepth > 0 && !co.stored && co.inlining == nil { // the system's views have the right types
			method = expr.Relabel
		}
		return &expr.Cast{Typing: typing, Arg: base, Method: method, Explicit: context == types.Explicit, Form: formOf(context)}, nil
	}
	p, fn := co.findPath(source, target, context)
	switch p {
	case relabel:
		if source.Kind == types.Domain && source.BaseType() == target {
			return &expr.Cast{Typing: typing, Arg: e, Method: expr.Relabel, Explicit: context == types.Explicit, Form: formOf(context)}, nil
		}
		if target == types.Record {
			return e, nil
		}
		return &expr.Cast{Typing: typing, Arg: e, Method: expr.Relabel, Explicit: context == types.Explicit, Form: formOf(context)}, nil
	case byFunction:
		return co.castCall(fn, e, typing, mod, context)
	case byIO:
		return &expr.Cast{Typing: typing, Arg: e, Method: expr.ByIO, Explicit: context == types.Explicit, Form: formOf(context)}, nil
	case byField:
		return ancestorRow(e, target.BaseType(), formOf(context)), nil
	case byElement:
		value := &expr.CaseValue{Typing: expr.Of(source.BaseType().Elem)}
		elem, err := co.Coerce(value, target.Elem, mod, context, location)
		if err != nil {
			return nil, err
		}
		return &expr.Cast{Typing: expr.Typing{T: target, M: mod, C: typing.C}, Arg: e, Method: expr.ByElement, Elem: elem,
			Explicit: context == types.Explicit, Form: formOf(context)}, nil
	}
	if source == types.Record || source.Kind == types.Composite {
		return co.fromRecord(e, target, target, context, location)
	}
	return nil, pgerr.Internal("no conversion from %s to %s", source.Name, target.Name)
}

// underDomains returns the base type of a domain, through any nested domains, and its typmod.
func underDomains(t *types.Type) (*types.Type, int32) {
	mod := int32(-1)
	for ; t.Kind == types.Domain; t = t.Base {
		mod = t.BaseMod
	}
	return t, mod
}

// fromRecord coerces each field of ROW(…) to its attribute's type. Errors name the wanted type, which may be a domain over the
// target.
func (co *coercer) fromRecord(e expr.Expr, target, wanted *types.Type, context types.CastContext, location int32) (expr.Expr, error) {
	r, ok := e.(*expr.Row)
	if !ok || target.Kind != types.Composite {
		return nil, co.Errorf(location, pgerr.CannotCoerce, "cannot cast type %s to %s", co.FormatType(e.Type()), co.FormatType(wanted))
	}
	if len(r.Fields) != len(target.Fields) {
		e := co.Errorf(location, pgerr.CannotCoerce, "cannot cast type record to %s", co.FormatType(wanted))
		if len(r.Fields) < len(target.Fields) {
			return nil, e.WithDetail("Input has too few columns.")
		}
		return nil, e.WithDetail("Input has too many columns.")
	}
	out := &expr.Row{Typing: expr.Of(target), Form: formOf(context)}
	for i, f := range r.Fields {
		c, err := co.Coerce(f, target.Fields[i].Type, target.Fields[i].Mod, context, location)
		if err != nil {
			return nil, err
		}
		out.Fields = append(out.Fields, c)
		out.Names = append(out.Names, target.Fields[i].Name)
	}
	return out, nil
}

// castCall builds the call of a cast function, which may also take a typmod and a flag for explicit casts.
func (co *coercer) castCall(fn *function.Func, e expr.Expr, typing expr.Typing, mod int32, context types.CastContext) (expr.Expr, error) {
	if err := cmp.Or(co.supported(fn), co.calls(fn)); err != nil {
		return nil, err
	}
	arg := e
	if want := fn.Args[0]; arg.Type() != want {
		var err error
		if arg, err = co.convert(arg, want, -1, types.Implicit, -1); err != nil {
			return nil, err
		}
	}
	args := []expr.Expr{arg}
	if len(fn.Args) > 1 {
		args = append(args, expr.NewConst(types.Int4, mod))
	}
	if len(fn.Args) > 2 {
		args = append(args, expr.NewConst(types.BoolType, context == types.Explicit))
	}
	if len(fn.Args) > 1 {
		typing.M = mod
	}
	return &expr.Call{Typing: typing, Func: fn, Args: args, Form: formOf(context)}, nil
}

// applyMod coerces a value to a typmod, like PostgreSQL's coerce_type_typmod.
func (co *coercer) applyMod(e expr.Expr, target *types.Type, mod int32, context types.CastContext) (expr.Expr, error) {
	if mod < 0 || e.Mod() == mod || target.Kind == types.Domain {
		return e, nil
	}
	elem := target
	if target.IsArray() {
		elem = target.Elem
	}
	c := co.Functions.Cast(elem.OID, elem.OID)
	if c == nil {
		return retyped(e, mod), nil
	}
	fn := co.Functions.Func(c.Func)
	if target.IsArray() {
		value := &expr.CaseValue{Typing: expr.Of(elem)}
		call, err := co.castCall(fn, value, expr.Typing{T: elem, M: mod, C: e.Collation()}, mod, context)
		if err != nil {
			return nil, err
		}
		return &expr.Cast{Typing: expr.Typing{T: target, M: mod, C: e.Collation()}, Arg: e, Method: expr.ByElement, Elem: call,
			Explicit: context == types.Explicit, Form: formOf(context)}, nil
	}
	return co.castCall(fn, e, expr.Typing{T: target, M: mod, C: e.Collation()}, mod, context)
}

// retyped returns e with another typmod, for types whose typmod changes nothing.
func retyped(e expr.Expr, mod int32) expr.Expr {
	return &expr.Cast{Typing: expr.Typing{T: e.Type(), M: mod, C: e.Collation()}, Arg: e, Method: expr.Relabel, Form: expr.Implied}
}

// readLiteral reads an untyped literal as a type.
func (co *coercer) readLiteral(c *expr.Const, target *types.Type, mod int32, context types.CastContext, location int32) (expr.Expr, error) {
	switch {
	case c.Position > 0:
		location = c.Position - 1
	case c.Position < 0: // the text does not have it
		location = -1
	}
	if target.Kind == types.Domain {
		root, mod := underDomains(target)
		base, err := co.Coerce(c, root, mod, context, location)
		if err != nil {
			return nil, err
		}
		form := expr.Implied
		if co.definesQuery && !root.IsArray() { // see convert
			hide(base)
			form = formOf(context)
		}
		return &expr.Cast{Typing: expr.Of(target), Arg: base, Method: expr.ToDomain, Form: form}, nil
	}
	typing := expr.Of(target)
	if c.Value.Null(0) {
		return &expr.Const{Typing: typing, Value: vector.NullConst(target)}, nil
	}
	if target.Unreadable() || target.Kind == types.Pseudo && !target.IsArray() && target != types.Cstring && target != types.Record && target != types.VoidType {
		return nil, co.Errorf(location, pgerr.FeatureNotSupported, "cannot accept a value of type %s", target.Name)
	}
	if target != types.IntervalType {
		mod = -1
	} else {
		typing.M = mod
	}
	v := vector.New(target, 1)
	style := co.Format
	if target == types.Tsquery && style != nil && style.Notice != nil { // the only type whose input raises notices
		placed, tell := *style, style.Notice
		placed.Notice = func(e *pgerr.Error) {
			co.At(e, location)
			tell(e)
		}
		style = &placed
	}
	if co.stored {
		kept := format.Context{Positions: true}
		if style != nil {
			kept = *style
			if kept.Positions = true; kept.Names != nil {
				kept.Names = uncheckedDomains{kept.Names}
			}
		}
		style = &kept
	}
	if target == types.Regclass {
		if oid, named, err := co.pending.newTable(c.Value.String(0)); named || err != nil {
			return expr.NewConst(target, int64(oid)), err
		}
	}
	if err := format.ParseText(style, target, mod, c.Value.String(0), v, 0); err != nil {
		return nil, co.At(err, location)
	}
	v.Const = true
	return &expr.Const{Typing: typing, Value: v}, nil
}

// typeParam decides a parameter's type by its first typed use.
func (co *coercer) typeParam(p *expr.Param, target *types.Type, location int32) (expr.Expr, error) {
	have := co.params[p.N-1]
	switch {
	case have == nil || have == types.Unknown:
		co.params[p.N-1] = target
	case have != target:
		return nil, co.Errorf(location, pgerr.AmbiguousParameter, "inconsistent types deduced for parameter $%d", p.N).
			WithDetail("%s versus %s", co.FormatType(have), co.FormatType(target))
	}
	return &expr.Param{Typing: expr.Of(target), N: p.N}, nil
}

// formOf returns the printed form of a cast in a context.
func formOf(context types.CastContext) expr.Form {
	if context == types.Explicit {
		return expr.AsCast
	}
	return expr.Implied
}

// commonType resolves the result type of UNION, CASE, VALUES, ARRAY and similar constructs (PostgreSQL manual, 10.5). what
// names the construct in errors. If it is "", a mismatch returns nil instead of an error.
func (rs *overloadResolver) commonType(list []expr.Expr, what string, locations []int32) (*types.Type, error) {
	var best *types.Type
	for i, e := range list {
		t := e.Type()
		if t == types.Unknown || t == best {
			continue
		}
		if best == nil {
			best = t
			continue
		}
		root, old := t.BaseType(), best.BaseType()
		switch {
		case best == t:
		case root.Category != old.Category:
			if what == "" {
				return nil, nil
			}
			location := int32(-1)
			if i < len(locations) {
				location = locations[i]
			}
			return nil, rs.Errorf(location, pgerr.DatatypeMismatch, "%s types %s and %s cannot be matched", what, rs.FormatType(best), rs.FormatType(t))
		case !old.Preferred && rs.CanCoerce(best, t, types.Implicit) && !rs.CanCoerce(t, best, types.Implicit):
			best = t
		}
	}
	best = cmp.Or(best, types.Text)
	for _, e := range list {
		if e.Type() != best { // the result is a domain only if all inputs have that domain
			return best.BaseType(), nil
		}
	}
	return best, nil
}

// commonMod returns the typmod that all expressions share, or -1.
func commonMod(list []expr.Expr, t *types.Type) int32 {
	mod := int32(-1)
	for i, e := range list {
		if e.Type() != t || (i > 0 && e.Mod() != mod) {
			return -1
		}
		mod = e.Mod()
	}
	return mod
}

// toCommon coerces every expression to their common type.
func (co *coercer) toCommon(list []expr.Expr, what string, locations []int32) (*types.Type, error) {
	t, err := co.commonType(list, what, locations)
	if err != nil {
		return nil, err
	}
	for i, e := range list {
		location := int32(-1)
		if i < len(locations) {
			location = locations[i]
		}
		if e.Type() != t && !co.CanCoerce(e.Type(), t, types.Implicit) {
			return nil, co.Errorf(location, pgerr.CannotCoerce, "%s could not convert type %s to %s", what, co.FormatType(e.Type()), co.FormatType(t))
		}
		if list[i], err = co.convert(e, t, -1, types.Implicit, location); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// toBool coerces e to boolean.
func (co *coercer) toBool(e expr.Expr, what string, location int32) (expr.Expr, error) {
	if e.Type() != types.BoolType {
		if !co.CanCoerce(e.Type(), types.BoolType, types.Assignment) {
			return nil, co.Errorf(location, pgerr.DatatypeMismatch, "argument of %s must be type boolean, not type %s", what, co.FormatType(e.Type()))
		}
		var err error
		if e, err = co.convert(e, types.BoolType, -1, types.Assignment, location); err != nil {
			return nil, err
		}
	}
	if returnsSet(e) {
		return nil, co.Errorf(location, pgerr.DatatypeMismatch, "argument of %s must not return a set", what)
	}
	return e, nil
}

// specific coerces e to the type that a construct requires of its argument.
func (co *coercer) specific(e expr.Expr, want *types.Type, what string, location int32) (expr.Expr, error) {
	if e.Type() == want {
		return e, nil
	}
	if !co.CanCoerce(e.Type(), want, types.Assignment) {
		return nil, co.Errorf(location, pgerr.DatatypeMismatch, "argument of %s must be type %s, not type %s", what, co.FormatType(want), co.FormatType(e.Type()))
	}
	return co.convert(e, want, -1, types.Assignment, location)
}

// ResolveUnknown casts an expression of unknown type to text.
func (co *coercer) ResolveUnknown(e expr.Expr) (expr.Expr, error) {
	if e.Type() != types.Unknown {
		return e, nil
	}
	return co.convert(e, types.Text, -1, types.Implicit, -1)
}

func returnsSet(e expr.Expr) bool {
	c, ok := e.(*expr.Call)
	return ok && c.Func.ReturnsSet
}

// hasSet reports whether a set-returning call occurs anywhere in e.
func hasSet(e expr.Expr) bool {
	return expr.Contains(e, returnsSet)
}

// FormatType formats a type for an error message.
func (ns *namespace) FormatType(t *types.Type) string {
	return ns.FormatTypeMod(t, -1)
}

// FormatTypeMod formats a type with its modifier.
func (ns *namespace) FormatTypeMod(t *types.Type, mod int32) string {
	if t.OID < types.FirstUser && t.Schema == types.PgCatalog {
		return format.TypeName(t, mod)
	}
	base, suffix := t, ""
	if t.IsArray() {
		base, suffix = t.Elem, "[]"
	}
	if base.ModIn != 0 {
		suffix = string(format.AppendMod(nil, base, mod)) + suffix
	}
	name, path := format.QuoteIdent(base.Name), ns.SearchPath
	if ns.shownPath != nil {
		path = ns.shownPath
	}
	for _, schema := range path {
		if found := ns.Catalog.TypeNamed(schema, base.Name); found != nil {
			if found == base {
				return name + suffix
			}
			break
		}
	}
	if s := ns.Catalog.Schema(base.Schema); s != nil {
		name = format.QuoteIdent(s.Name) + "." + name
	}
	return name + suffix
}

// supported refuses a function that is in the catalog, but has no implementation.
func (co *coercer) supported(fn *function.Func) error {
	if fn.Impl == nil {
		return pgerr.Unsupported("function %s(%s)", fn.Name, co.FormatTypes(fn.Args))
	}
	return nil
}

// FormatTypes formats a list of types for an error message.
func (ns *namespace) FormatTypes(list []*types.Type) string {
	return textutil.Commas(list, ns.FormatType)
}

// Implicit reports whether there is an implicit cast between two types.
func (rs *overloadResolver) Implicit(from, to *types.Type) bool {
	return rs.CanCoerce(from, to, types.Implicit)
}
