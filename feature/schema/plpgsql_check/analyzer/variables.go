package analyzer

import (
	"slices"
	"strings"

	"datapunk/ext/engine/dryrun"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/plpgsql"
	"datapunk/types"
)

// variable is the abstract value of a plpgsql.Datum.
type variable struct {
	fields  []types.Field // of a record, or of a cursor's query; nil if unassigned or opaque
	rowType *types.Type   // of a record that holds a value of a composite type, or nil
	opaque  bool          // the fields or the type are known only at run time
	pinned  bool          // a pragma has given the fields

	explicit      bool // in a DECLARE section
	read, written bool
	tainted       bool // it may hold text that is not quoted for SQL
}

func isComposite(t *types.Type) bool { return t == types.Record || t.Root().Kind == types.Composite }

// fieldsOf returns the fields of a composite type, and nil for any other.
func fieldsOf(t *types.Type) []types.Field {
	if t.Root().Kind != types.Composite {
		return nil
	}
	return append([]types.Field{}, t.Root().Fields...)
}

func (v *variable) setFields(fields []types.Field) {
	if !v.pinned {
		v.fields, v.rowType, v.opaque = fields, nil, fields == nil
	}
}

func (v *variable) setType(composite *types.Type) {
	v.fields, v.rowType, v.opaque = fieldsOf(composite), composite, false
}

func (a *analyzer) initVariables() {
	p := a.program
	a.vars = make([]variable, len(p.Data))
	for n, d := range p.Data {
		a.vars[n].tainted = d.Line == 0
		if d.Kind == plpgsql.Record && (d.Type != types.Record || d.Line == 0) {
			a.vars[n].setFields(fieldsOf(d.Type))
		}
	}
	if p.Trigger != nil && a.Table != nil {
		row := a.names.Catalog.Type(a.Table.RowType)
		a.vars[p.Trigger.New].setType(row)
		a.vars[p.Trigger.Old].setType(row)
	}
}

// errOpaque ends the binding of an expression without an issue.
func errOpaque() error { return dryrun.Skip("know the fields of this record") }

// field finds a field of record n.
func (a *analyzer) field(n int, name string) (types.Field, error) {
	v, record := &a.vars[n], a.program.Data[n].Name
	if v.opaque {
		return types.Field{}, errOpaque()
	}
	if v.fields == nil {
		return types.Field{}, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, `record "%s" is not assigned yet`, record).
			WithDetail("The tuple structure of a not-yet-assigned record is indeterminate.")
	}
	if i := slices.IndexFunc(v.fields, func(f types.Field) bool { return f.Name == name }); i >= 0 {
		return v.fields[i], nil
	}
	system := map[string]*types.Type{"ctid": types.Tid, "tableoid": types.Oid, "xmin": types.Xid}[name]
	if t := a.program.Trigger; system != nil && t != nil && (n == t.New || n == t.Old) {
		return types.Field{Name: name, Type: system, Mod: -1}, nil
	}
	return types.Field{}, pgerr.Newf(pgerr.UndefinedColumn, `record "%s" has no field "%s"`, record, name)
}

// resolver implements bind.Variables for one expression. Each reference becomes a parameter of its own.
type resolver struct {
	*analyzer
	source     *plpgsql.Expr
	using      []*types.Type // the parameters of dynamic SQL
	references []int         // the variable of each parameter
	parameters []Reference   // the same, with fields
	dynamic    *plpgsql.Expr // the expression whose value is source, or nil
}

func (r *resolver) Part(e expr.Expr) expr.Expr { return e }

func (r *resolver) First() byte {
	return [...]byte{plpgsql.UseVariable: 'v', plpgsql.UseColumn: 'c'}[r.program.Conflict]
}

func (r *resolver) param(n int, f types.Field) expr.Expr {
	r.references, r.parameters = append(r.references, n), append(r.parameters, Reference{n, f.Name})
	return &expr.Param{Typing: expr.Typing{T: f.Type, M: f.Mod, C: f.Collation()}, N: len(r.references)}
}

func (r *resolver) Variable(parts []string, strict bool) (expr.Expr, error) {
	n, used := r.source.Scope.Find(parts, false)
	if n < 0 || len(parts)-used > 1 || used < len(parts) && r.program.Data[n].Kind != plpgsql.Record {
		return nil, nil
	}
	if r.vars[n].read = true; used == len(parts) {
		return r.whole(n)
	}
	f, err := r.field(n, parts[used])
	if err == nil {
		return r.param(n, f), nil
	} else if !strict && pgerr.Is(err, pgerr.UndefinedColumn) {
		return nil, nil
	}
	return nil, err
}

// whole returns variable n as an expression.
func (r *resolver) whole(n int) (expr.Expr, error) {
	d, v := r.program.Data[n], &r.vars[n]
	switch {
	case v.opaque:
		return nil, errOpaque()
	case d.Kind != plpgsql.Record:
		return r.param(n, types.Field{Type: d.Type, Mod: d.Mod, Under: d.Collation}), nil
	case v.fields == nil:
		return expr.NullConst(types.Record), nil
	}
	row := &expr.Row{Typing: expr.Of(d.Type), Of: r.param(n, types.Field{Type: types.BoolType, Mod: -1})}
	if v.rowType != nil {
		row.Typing = expr.Of(v.rowType)
	}
	for _, f := range v.fields {
		row.Fields, row.Names = append(row.Fields, r.param(n, f)), append(row.Names, f.Name)
	}
	return row, nil
}

func (a *analyzer) reportUnusedVariables() {
	a.statement = Declaration
	for n, d := range a.program.Data {
		if v := a.vars[n]; v.explicit && !v.read && !v.written {
			a.line = d.Line
			a.report(Warning, warning(`unused variable "%s"`, d.Name))
		}
	}
	for n, d := range a.program.Data {
		if v := a.vars[n]; v.explicit && !v.read && v.written {
			a.line = d.Line
			a.report(Extra, warning(`never read variable "%s"`, d.Name))
		}
	}
	a.line, a.statement = 0, ""
}

func (a *analyzer) reportUnusedParameters() {
	p := a.program
	for _, n := range p.Args {
		switch v := a.vars[n]; {
		case v.read:
		case !v.written:
			a.report(Extra, warning(`unused parameter "%s"`, p.Data[n].Name))
		case a.routine.Kind != function.Procedure || !isOutput(a.routine, n):
			a.report(Extra, warning(`parameter "%s" is never read`, p.Data[n].Name))
		}
	}
	for n := range p.Params {
		if isOutput(a.routine, n) && !a.vars[n].written && !a.returnsQuery {
			a.report(Extra, warning(`unmodified OUT variable "%s"`, p.Data[n].Name))
		}
	}
}

func isOutput(f *function.Func, parameter int) bool {
	return parameter < len(f.Modes) && strings.IndexByte("obt", f.Modes[parameter]) >= 0
}
