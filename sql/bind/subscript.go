package bind

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/array"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// subscript binds a[i][j] or a[i:j].
func (b *Binder) subscript(s *scope, e expr.Expr, subs []*pg.A_Indices, location int32) (expr.Expr, error) {
	t := e.Type().BaseType()
	if t == types.JSONB {
		return b.jsonSubscript(s, e, subs)
	}
	if f := t.Root().Form; f != nil && f.Fetch != nil {
		return b.keySubscript(s, e, subs)
	}
	if !t.IsArray() && !t.IsVector() && !t.FixedArray() {
		return nil, b.Errorf(location, pgerr.DatatypeMismatch, "cannot subscript type %s because it does not support subscripting", b.FormatType(e.Type()))
	}
	if len(subs) > array.MaxDims {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "number of array dimensions (%d) exceeds the maximum allowed (%d)", len(subs), array.MaxDims)
	}
	out := &expr.Subscript{Arg: e}
	for _, i := range subs {
		out.Slice = out.Slice || i.IsSlice
	}
	for _, i := range subs {
		lower, err := b.subscriptInt(s, i.Lidx, location)
		if err != nil {
			return nil, err
		}
		upper, err := b.subscriptInt(s, i.Uidx, location)
		if err != nil {
			return nil, err
		}
		if out.Slice && !i.IsSlice { // a[2] among slices is a[1:2]
			lower = expr.NewConst(types.Int4, int32(1))
		}
		out.Lower, out.Upper = append(out.Lower, lower), append(out.Upper, upper)
	}
	if out.Slice {
		out.Typing = expr.Typing{T: t, M: e.Mod(), C: e.Collation()}
		if t.IsVector() {
			out.Typing = expr.Of(b.Catalog.Type(t.Elem.Array))
		}
	} else {
		out.Typing = expr.Typing{T: t.Elem, M: e.Mod(), C: e.Collation()}
	}
	return out, nil
}

func (b *Binder) subscriptInt(s *scope, n *pg.Node, location int32) (expr.Expr, error) {
	if n == nil {
		return nil, nil
	}
	e, err := b.expr(s, n)
	if err != nil {
		return nil, err
	}
	if !b.CanCoerce(e.Type(), types.Int4, types.Assignment) {
		return nil, b.Errorf(location, pgerr.DatatypeMismatch, "array subscript must have type integer")
	}
	return b.convert(e, types.Int4, -1, types.Assignment, location)
}

// jsonSubscript binds j['key'][0]: each subscript is a text or an integer.
func (b *Binder) jsonSubscript(s *scope, e expr.Expr, subs []*pg.A_Indices) (expr.Expr, error) {
	out := &expr.Subscript{Typing: expr.Of(types.JSONB), Arg: e, Lower: make([]expr.Expr, len(subs))}
	for _, i := range subs {
		if i.IsSlice {
			at := subs[0].Uidx
			if at == nil {
				at = subs[0].Lidx
			}
			return nil, b.Errorf(Location(at), pgerr.DatatypeMismatch, "jsonb subscript does not support slices")
		}
		sub, err := b.expr(s, i.Uidx)
		if err != nil {
			return nil, err
		}
		target, t := types.Text, sub.Type()
		number, text := b.CanCoerce(t, types.Int4, types.Implicit), b.CanCoerce(t, types.Text, types.Implicit)
		hint := ""
		switch {
		case t == types.Unknown:
		case number && text:
			hint = "jsonb subscript must be coercible to only one type, integer or text."
		case number:
			target = types.Int4
		case !text:
			hint = "jsonb subscript must be coercible to either integer or text."
		}
		if hint != "" {
			return nil, b.Errorf(Location(i.Uidx), pgerr.DatatypeMismatch, "subscript type %s is not supported", b.FormatType(t)).WithHint("%s", hint)
		}
		if sub, err = b.Coerce(sub, target, -1, types.Implicit, Location(i.Uidx)); err != nil {
			return nil, err
		}
		out.Upper = append(out.Upper, sub)
	}
	return out, nil
}

// keySubscript binds h['key'] for the types of extensions.
func (b *Binder) keySubscript(s *scope, e expr.Expr, subs []*pg.A_Indices) (expr.Expr, error) {
	name, at := b.FormatType(e.Type().BaseType()), subs[0].Uidx
	if at == nil {
		at = subs[0].Lidx
	}
	if len(subs) > 1 || subs[0].IsSlice {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "%s allows only one subscript", name)
	}
	key, err := b.expr(s, at)
	if err != nil {
		return nil, err
	}
	if !b.CanCoerce(key.Type(), types.Text, types.Assignment) {
		return nil, b.Errorf(Location(at), pgerr.DatatypeMismatch, "%s subscript must have type text", name)
	}
	key, err = b.convert(key, types.Text, -1, types.Assignment, Location(at))
	return &expr.Subscript{Typing: expr.Typing{T: types.Text, M: -1, C: types.DefaultCollation}, Arg: e, Lower: make([]expr.Expr, 1), Upper: []expr.Expr{key}}, err
}
