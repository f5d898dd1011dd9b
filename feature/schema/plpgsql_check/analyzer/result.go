package analyzer

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/plpgsql"
	"datapunk/types"
)

// checkResult checks RETURN or RETURN NEXT of an expression or of variable n.
func (a *analyzer) checkResult(source *plpgsql.Expr, n int, next bool) {
	p, message := a.program, "returned record type does not match expected record type"
	var v *value
	if source != nil {
		v = a.value(source)
	} else if n >= 0 && n != p.Result {
		a.vars[n].read, v = true, &value{typ: p.Data[n].Type, fields: a.vars[n].fields}
		if next {
			message = "wrong record type supplied in RETURN NEXT"
		}
	}
	switch {
	case v == nil || v.typ == types.Unknown:
	case p.Return != types.Trigger && !isComposite(p.Return):
		a.checkCast(v.typ, p.Return)
	case !isComposite(v.typ):
		a.report(Error, pgerr.New(pgerr.DatatypeMismatch, "cannot return non-composite value from function returning composite type"))
	default:
		a.checkColumns(v.fields, p.Columns, message)
	}
}

func (a *analyzer) returnQuery(s *plpgsql.ReturnQuery) {
	want := a.program.Columns
	if !isComposite(a.program.Return) {
		want = []types.Field{{Type: a.program.Return}}
	}
	a.returnsQuery = true
	a.checkColumns(a.columns(s.Query, s.Dynamic, s.Using), want, "structure of query does not match function result type")
}

func (a *analyzer) checkColumns(have, want []types.Field, message string) {
	if have == nil || want == nil {
		return
	}
	e := pgerr.New(pgerr.DatatypeMismatch, message)
	for i := range min(len(have), len(want)) {
		if have[i].Type.OID != want[i].Type.OID {
			a.report(Error, e.WithDetail("Returned type %s does not match expected type %s in column %d.",
				a.names.FormatType(have[i].Type), a.names.FormatType(want[i].Type), i+1))
			return
		}
	}
	if len(have) != len(want) {
		a.report(Error, e.WithDetail("Number of returned columns (%d) does not match expected column count (%d).", len(have), len(want)))
	}
}
