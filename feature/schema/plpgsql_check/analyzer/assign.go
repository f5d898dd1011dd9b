package analyzer

import (
	"fmt"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext/engine/dryrun"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/plpgsql"
	"datapunk/types"
)

// checkCast warns of a conversion, which PL/pgSQL makes through text if there is no cast.
func (a *analyzer) checkCast(from, to *types.Type) {
	if from.OID == to.OID || from == types.Unknown || isComposite(from) && isComposite(to) {
		return
	}
	source, target := a.names.FormatType(from), a.names.FormatType(to)
	e := pgerr.New(pgerr.DatatypeMismatch, "target type is different type than source type").WithDetail(`cast "%s" value to "%s" type`, source, target)
	switch assignment := a.statement == "assignment"; {
	case a.names.CanCoerce(from, to, types.Assignment):
		if !assignment {
			a.report(Performance, e.WithHint("Hidden casting can be a performance issue."))
		}
	case isComposite(from) && !assignment:
		a.report(Error, pgerr.Newf(pgerr.DatatypeMismatch, `cannot cast composite value of "%s" type to a scalar value of "%s" type`, source, target))
	case a.names.CanCoerce(from, to, types.Explicit):
		a.report(Warning, e.WithHint("The input expression type does not have an assignment cast to the target type."))
	default:
		a.report(Warning, e.WithHint("There are no possible explicit coercion between those types, possibly bug!"))
	}
}

// target marks a variable or field as written, and returns its type if that is known.
func (a *analyzer) target(n int) *types.Type {
	d := a.program.Data[n]
	if a.vars[n].written = true; d.Kind != plpgsql.Field {
		return d.Type
	}
	a.vars[d.Record].written, a.vars[d.Record].tainted = true, true
	f, err := a.field(d.Record, d.Name)
	if err != nil && !dryrun.Skipped(err) {
		a.report(Error, pgerr.Of(err))
	}
	return f.Type
}

// assign stores a value in a variable or field.
func (a *analyzer) assign(n int, v *value) {
	if v == nil {
		v = valueOfType(types.Unknown)
	}
	if v.expr == nil || v.of.unquoted(v.expr) != nil {
		a.vars[n].tainted = true
	}
	if a.program.Data[n].Kind != plpgsql.Record {
		if t := a.target(n); t != nil {
			a.checkCast(v.typ, t)
		}
		return
	}
	if !isComposite(v.typ) && v.typ != types.Unknown {
		a.report(Error, pgerr.New(pgerr.DatatypeMismatch, "cannot assign non-composite value to a record variable"))
	}
	if a.assignRow(n, v.fields); a.program.Data[n].Type == types.Record && fieldsOf(v.typ) != nil {
		a.vars[n].setType(v.typ)
	}
}

// assignRow stores a row in the target of INTO or FOR, if there is one. columns is nil if they are unknown.
func (a *analyzer) assignRow(n int, columns []types.Field) {
	if n < 0 {
		return
	}
	d, v := a.program.Data[n], &a.vars[n]
	v.written, v.tainted = true, true
	switch {
	case d.Kind == plpgsql.Row:
		a.assignList(d.Parts, columns)
	case d.Kind != plpgsql.Record:
		a.assignList([]int{n}, columns)
	case d.Type == types.Record:
		v.setFields(columns)
	case columns != nil:
		for i := range min(len(columns), len(v.fields)) {
			a.checkCast(columns[i].Type, v.fields[i].Type)
		}
		if len(columns) < len(v.fields) {
			a.report(Warning, warning("too few attributes for composite variable"))
		} else if len(columns) > len(v.fields) {
			a.report(Warning, warning("too many attributes for composite variable"))
		}
	}
}

func (a *analyzer) assignList(targets []int, columns []types.Field) {
	for i, n := range targets {
		if i < len(columns) {
			a.assign(n, valueOfType(columns[i].Type))
		} else {
			a.assign(n, nil)
		}
	}
	if columns != nil && len(columns) < len(targets) {
		a.report(Warning, warning("too few attributes for target variables").
			WithDetail("There are more target variables than output columns in query.").WithHint("Check target variables in SELECT INTO statement."))
	} else if len(columns) > len(targets) {
		a.report(Warning, warning("too many attributes for target variables").
			WithDetail("There are less target variables than output columns in query.").WithHint("Check target variables in SELECT INTO statement"))
	}
}

func (a *analyzer) assignQuery(n int, source *plpgsql.Expr, dynamic bool, using []*plpgsql.Expr) {
	if a.assignRow(n, a.columns(source, dynamic, using)); dynamic && n >= 0 && a.vars[n].opaque {
		a.report(Warning, warning("cannot determinate a result of dynamic SQL").WithDetail("There is a risk of related false alarms.").
			WithHint("Don't use dynamic SQL and record type together, when you would check function."))
	}
}

func (a *analyzer) assignElement(s *plpgsql.ForEach) {
	element := types.Unknown
	switch v := a.value(s.Array); {
	case v == nil:
	case !v.typ.Root().IsArray():
		a.report(Error, pgerr.Newf(pgerr.DatatypeMismatch, "FOREACH expression must yield an array, not type %s", a.names.FormatType(v.expr.Type())))
	case s.Slice > 0:
		element = v.typ
	default:
		element = v.typ.Root().Elem
	}
	switch parts := a.program.Data[s.Var].Parts; len(parts) {
	case 0:
		a.assign(s.Var, valueOfType(element))
	case 1:
		a.assign(parts[0], valueOfType(element))
	default:
		a.assignList(parts, fieldsOf(element))
	}
}

// assignmentTarget implements bind.Target.
type assignmentTarget struct {
	*resolver
	typ  *types.Type
	path []*pg.Node // subscripts and fields below the target
}

func (t assignmentTarget) Target() (expr.Expr, []*pg.Node, string, error) {
	return &expr.Param{Typing: expr.Of(t.typ)}, t.path, t.program.Data[t.source.Target].Name, nil
}

// pathBelow returns what follows the name of the variable or field on the left of an assignment.
func pathBelow(source *plpgsql.Expr, target *plpgsql.Datum) []*pg.Node {
	_, path, err := source.Parse()
	if err != nil {
		return nil
	}
	names := 1
	for names < len(path) && path[names].GetString_() != nil {
		names++
	}
	_, used := source.Scope.Find(bind.Names(path[:names]), false)
	if target.Kind == plpgsql.Field {
		used++
	}
	return path[min(max(used, 1), len(path)):]
}

// assignment binds the statement as the executor does, and then its value alone for the type before the conversion.
func (a *analyzer) assignment(s *plpgsql.Assign) {
	d := a.program.Data[s.Target]
	a.context = fmt.Sprintf(`at assignment to variable "%s" declared on line %d`, d.Name, d.Line)
	if record := a.program.Data[d.Record]; d.Kind == plpgsql.Field {
		a.context = fmt.Sprintf(`at assignment to field "%s" of variable "%s" declared on line %d`, d.Name, record.Name, record.Line)
	}
	defer func() { a.context = "" }()
	t := assignmentTarget{a.resolver(s.Expr), a.target(s.Target), pathBelow(s.Expr, d)}
	if t.typ != nil && !t.bind(func(b *bind.Binder, node *pg.Node) error {
		b.Variables = t
		_, err := b.Statement(node)
		return err
	}) {
		a.assign(s.Target, nil)
		return
	}
	v := a.value(s.Expr)
	if t.typ == nil || len(t.path) > 0 {
		a.vars[s.Target].tainted = true
		return
	}
	if a.assign(s.Target, v); v != nil && t.typ.Name == "refcursor" && v.typ != t.typ && !soleTarget(s.Expr).GetAConst().GetIsnull() {
		a.report(Compatibility, warning("obsolete setting of refcursor or cursor variable").WithDetail("Internal name of cursor should not be specified by users."))
	}
}
