package deparse

import (
	"strings"

	"datapunk/catalog/token"
	"datapunk/internal/compat"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

func (p *printer) function(f *function.Func, kind token.Kind) string {
	if p.stored() {
		return kind.Text(f.OID)
	}
	return p.names.Function(f)
}

func (p *printer) arguments(args []expr.Expr, variadic bool) {
	for i, a := range args {
		if i > 0 {
			p.write(", ")
		}
		if variadic && i == len(args)-1 {
			p.write("VARIADIC ")
		}
		p.expr(a, true)
	}
}

// forms are the token kinds of a call in stored form.
var forms = [...]token.Kind{expr.AsCall: token.Call, expr.AsOperator: token.Call, expr.AsCast: token.CastCall,
	expr.Implied: token.ImpliedCall, expr.AsSQL: token.SyntaxCall, expr.AsKeyword: token.Call}

func (p *printer) call(n *expr.Call, implicit bool) {
	if f := n.Func; f != nil && f.RevisedIn != 0 && p.stored() {
		p.write(token.Revised.Text(types.OID(f.RevisedIn)), "(")
		defer p.write(")")
	}
	switch {
	case n.Func != nil && n.Func.Internal:
		p.expr(n.Args[0], implicit)
		return
	case n.Form == expr.AsKeyword:
		p.write(n.Keyword)
		return
	case n.Operator != 0:
		p.open()
		if len(n.Args) == 2 {
			p.within(n.Args[0], n, true)
			p.write(" ")
		}
		p.write(p.operator(n), " ")
		p.within(n.Args[len(n.Args)-1], n, true)
		p.close()
		return
	}
	if !p.stored() {
		switch n.Form {
		case expr.Implied:
			if !implicit {
				p.within(n.Args[0], n, false)
				return
			}
			p.castTo(n.Args[0], n, n.T, n.M)
			return
		case expr.AsCast:
			p.castTo(n.Args[0], n, n.T, n.M)
			return
		case expr.AsSQL:
			if p.special(n) {
				return
			}
		}
	}
	p.write(p.function(n.Func, forms[n.Form]), "(")
	if n.Named != nil {
		p.byName(n)
		p.write(")")
		return
	}
	args := n.Args[:len(n.Args)-n.Defaults]
	variadic := n.Variadic
	if gathered(n.Func) && !variadic && n.Defaults == 0 {
		// Arguments that were passed separately have been collected into an array.
		if a, ok := args[len(args)-1].(*expr.Array); ok && !p.stored() && len(a.Elems) > 0 {
			args = append(append([]expr.Expr(nil), args[:len(args)-1]...), a.Elems...)
		} else {
			variadic = true
		}
	}
	p.arguments(args, variadic)
	p.write(")")
}

// byName prints the arguments of a call in named notation.
func (p *printer) byName(n *expr.Call) {
	for i, place := range n.Named.Places {
		if i > 0 {
			p.write(", ")
		}
		if n.Variadic && i == len(n.Named.Places)-1 {
			p.write("VARIADIC ")
		}
		if i >= n.Named.Positional {
			p.write(p.ident(n.Func.ArgNames[n.Func.Input(place)]), " => ")
		}
		p.expr(n.Args[place], true)
	}
}

// gathered reports whether a function receives its variadic arguments as an array.
func gathered(f *function.Func) bool { return f.Variadic != nil && f.Variadic != types.Any }

// castTo prints x::type.
func (p *printer) castTo(arg, parent expr.Expr, t *types.Type, mod int32) {
	if c, ok := arg.(*expr.Const); ok && c.T == t && c.M == -1 {
		p.constant(c, false)
	} else {
		p.open()
		p.within(arg, parent, false)
		p.close()
	}
	p.write("::", p.names.Type(t, mod))
}

// usersCast reports whether a cast without a function is user-defined.
func usersCast(n *expr.Cast) bool {
	from, to := n.Arg.Type().Root(), n.T.Root()
	if from == to || n.T.Kind == types.Domain || from == types.Unknown || from.Kind == types.Pseudo || to.Kind == types.Pseudo || types.FindCast(from.OID, to.OID) != nil {
		return false
	}
	switch n.Method {
	case expr.Relabel:
		return from.Kind != types.Composite && !from.IsArray()
	case expr.ByIO:
		return from.Category != 'S' && to.Category != 'S'
	}
	return false
}

func (p *printer) cast(n *expr.Cast, implicit bool) {
	if n.Form == expr.AsSQL { // COLLATE
		p.open()
		p.within(n.Arg, n, true)
		p.write(" COLLATE ", p.collation(n.C))
		p.close()
		return
	}
	if p.stored() {
		kind, implied := token.Cast, token.ImpliedCast
		if usersCast(n) {
			if kind, implied = token.Relabel, token.ImpliedRelabel; n.Method == expr.ByIO {
				kind, implied = token.TextCast, token.ImpliedTextCast
			}
		}
		if n.Form == expr.Implied {
			kind = implied
		}
		p.write(kind.Text(n.T.OID), "(")
		p.expr(n.Arg, true)
		if n.M >= 0 {
			p.write(", ", number(int(n.M)))
		}
		p.write(")")
		return
	}
	if n.Form == expr.Implied && !implicit {
		p.within(n.Arg, n, false)
		return
	}
	p.castTo(n.Arg, n, n.T, n.M)
}

// special prints the calls that the grammar gives a syntax of their own, and tells
// whether it is one of them.
func (p *printer) special(n *expr.Call) bool {
	a := n.Args[:len(n.Args)-n.Defaults]
	between := func(open string, words ...string) {
		p.write(open)
		for i := range a {
			if i > 0 {
				p.write(words[i-1])
			}
			p.expr(a[i], false)
		}
		p.write(")")
	}
	switch name := n.Func.Name; {
	case name == "timezone" && len(a) == 2:
		p.write("(")
		p.within(a[1], n, false)
		p.write(" AT TIME ZONE ")
		p.within(a[0], n, false)
		p.write(")")
	case name == "timezone" && len(a) == 1:
		p.write("(")
		p.within(a[0], n, false)
		p.write(" AT LOCAL)")
	case name == "extract" && len(a) == 2:
		field, ok := a[0].(*expr.Const)
		if !ok {
			return false
		}
		unit := field.Value.String(0)
		if lower := strings.ToLower(unit); format.QuoteIdent(lower) != lower { // upper case alone needs no quotes here
			unit = format.QuoteIdent(unit)
		}
		p.write("EXTRACT(", unit, " FROM ")
		p.expr(a[1], false)
		p.write(")")
	case name == "overlaps" && len(a) == 4:
		p.write("((")
		p.expr(a[0], false)
		p.write(", ")
		p.expr(a[1], false)
		p.write(") OVERLAPS (")
		p.expr(a[2], false)
		p.write(", ")
		p.expr(a[3], false)
		p.write("))")
	case name == "overlay":
		between("OVERLAY(", " PLACING ", " FROM ", " FOR ")
	case name == "position" && len(a) == 2:
		p.write("POSITION((")
		p.expr(a[1], false)
		p.write(") IN (")
		p.expr(a[0], false)
		p.write("))")
	case name == "substring" && len(a) >= 2 && a[1].Type() == types.Int4:
		p.write("SUBSTRING(")
		p.expr(a[0], false)
		p.write(" FROM ")
		p.expr(a[1], false)
		if len(a) == 3 {
			p.write(" FOR ")
			p.expr(a[2], false)
		}
		p.write(")")
	case name == "substring" && len(a) == 3:
		between("SUBSTRING(", " SIMILAR ", " ESCAPE ")
	case name == "btrim" || name == "ltrim" || name == "rtrim":
		p.write("TRIM(", map[string]string{"btrim": "BOTH", "ltrim": "LEADING", "rtrim": "TRAILING"}[name])
		if len(a) == 2 {
			p.write(" ")
			p.expr(a[1], false)
		}
		p.write(" FROM ")
		p.expr(a[0], false)
		p.write(")")
	case name == "system_user" && p.has(compat.NewSyntaxPrinted):
		p.write("SYSTEM_USER")
	case name == "pg_collation_for":
		between("COLLATION FOR (")
	case name == "xmlexists":
		p.write("XMLEXISTS((")
		p.expr(a[0], false)
		p.write(") PASSING (")
		p.expr(a[1], false)
		p.write("))")
	case name == "normalize":
		p.write("NORMALIZE(")
		p.expr(a[0], false)
		p.form(a, ", ")
		p.write(")")
	case name == "is_normalized":
		p.write("(")
		p.within(a[0], n, false)
		p.write(" IS")
		p.form(a, " ")
		p.write(" NORMALIZED)")
	default:
		return false
	}
	return true
}

// form prints the Unicode form of NORMALIZE, a keyword.
func (p *printer) form(a []expr.Expr, before string) {
	if len(a) < 2 {
		return
	}
	if c, ok := a[1].(*expr.Const); ok {
		p.write(before, string(format.AppendText(nil, storedFormat, c.Value, 0)))
	}
}
