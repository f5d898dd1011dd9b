package analyzer

import (
	"fmt"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/plpgsql"
	"datapunk/types"
)

// flow says whether a statement leaves the routine, by RETURN or an exception.
type flow int

const (
	continues flow = iota
	mayReturn
	returns
)

// join returns the flow of alternative branches.
func join(branches ...flow) flow {
	if slices.Min(branches) == slices.Max(branches) {
		return branches[0]
	}
	return mayReturn
}

// visitList visits a list of statements, which is the scope of the pragmas in it.
func (a *analyzer) visitList(list []plpgsql.Stmt) (end flow) {
	levels, line, statement := a.Levels, a.line, a.statement
	defer func() { a.Levels, a.line, a.statement = levels, line, statement }()
	previous := continues
	for _, s := range list {
		if a.stopped || a.ctx.Err() != nil {
			break
		}
		if a.line, a.statement = s.At(), s.Word(); previous == returns {
			a.report(Extra, warning("unreachable code"))
		}
		previous = a.visit(s)
		end = max(end, previous)
	}
	return end
}

func (a *analyzer) visitLoop(body []plpgsql.Stmt) flow { return join(a.visitList(body), continues) }

// visit handles the statements that affect the control flow.
func (a *analyzer) visit(s plpgsql.Stmt) flow {
	a.line, a.statement, a.Statements = s.At(), s.Word(), append(a.Statements, s)
	switch s := s.(type) {
	case *plpgsql.Block:
		return a.visitBlock(s)
	case *plpgsql.If:
		return join(append(a.visitArms(s.Arms), a.visitList(s.Else))...)
	case *plpgsql.Case:
		return a.visitCase(s)
	case *plpgsql.Loop:
		a.expect(types.BoolType, s.While)
		return a.visitLoop(s.Body)
	case *plpgsql.ForInteger:
		a.expect(types.Int4, s.Lower, s.Upper, s.By)
		return a.visitLoop(s.Body)
	case *plpgsql.ForQuery:
		a.assignQuery(s.Var, s.Query, s.Dynamic, s.Using)
		return a.visitLoop(s.Body)
	case *plpgsql.ForCursor:
		a.open(&plpgsql.Open{Cursor: s.Cursor, Args: s.Args})
		a.assignRow(s.Var, a.vars[s.Cursor].fields)
		return a.visitLoop(s.Body)
	case *plpgsql.ForEach:
		a.assignElement(s)
		return a.visitLoop(s.Body)
	case *plpgsql.Return:
		a.checkResult(s.Expr, s.Var, false)
		return returns
	case *plpgsql.Raise:
		a.expect(nil, s.Params...)
		for _, option := range s.Options {
			a.expect(nil, option.Expr)
		}
		if s.Level == "EXCEPTION" || s.Level == "" {
			return returns
		}
	default:
		a.visitSimple(s)
	}
	return continues
}

func (a *analyzer) visitSimple(s plpgsql.Stmt) {
	switch s := s.(type) {
	case *plpgsql.Assign:
		a.assignment(s)
	case *plpgsql.Exit:
		a.exited[s.Label] = s.Label != ""
		a.expect(types.BoolType, s.When)
	case *plpgsql.Assert:
		a.expect(types.BoolType, s.Cond)
		a.expect(nil, s.Message)
	case *plpgsql.ReturnNext:
		a.checkResult(s.Expr, s.Var, true)
	case *plpgsql.ReturnQuery:
		a.returnQuery(s)
	case *plpgsql.SQL:
		a.sql(s)
	case *plpgsql.Perform:
		if !a.applyPragmas(s.Query) {
			a.query(s.Query)
		}
	case *plpgsql.Call:
		a.call(s.Query)
	case *plpgsql.Execute:
		a.assignQuery(s.Into, s.Query, true, s.Using)
	case *plpgsql.Diagnostics:
		for _, item := range s.Items {
			a.assign(item.Target, nil)
		}
	case *plpgsql.Open:
		a.open(s)
	case *plpgsql.Fetch:
		a.expect(types.Int4, s.Expr)
		if a.vars[s.Cursor].read = true; !s.Move {
			a.assignRow(s.Into, a.vars[s.Cursor].fields)
		}
	case *plpgsql.Close:
		a.vars[s.Cursor].read = true
	case *plpgsql.End:
		if a.routine.Kind != function.Procedure {
			a.report(Error, pgerr.New(pgerr.InvalidTransactionTermination, "invalid transaction termination"))
		}
	}
}

func (a *analyzer) visitBlock(b *plpgsql.Block) flow {
	outer, levels := a.declared, a.Levels
	for _, n := range b.Declared {
		a.declare(n, outer)
	}
	end := a.visitList(b.Body)
	for _, handler := range b.Handlers {
		end = join(end, a.visitList(handler.Body))
	}
	if a.declared = outer; b != a.program.Body { // a pragma among the outermost declarations covers the final reports too
		a.Levels = levels
	}
	if a.exited[b.Label] {
		return join(end, continues)
	}
	return end
}

func (a *analyzer) declare(n int, outer []string) {
	p := a.program
	d := p.Data[n]
	if slices.ContainsFunc(p.Data, func(c *plpgsql.Datum) bool { return c.Cursor != nil && slices.Contains(c.Cursor.Args, n) }) ||
		d.Default != nil && a.applyPragmas(d.Default) {
		return
	}
	a.vars[n].explicit, a.declared = true, append(a.declared, d.Name)
	if d.Default != nil && d.Cursor == nil {
		a.context = fmt.Sprintf(`during statement block local variable "%s" initialization on line %d`, d.Name, d.Line)
		a.assign(n, a.value(d.Default))
		a.context = ""
	}
	if slices.Contains(outer, d.Name) {
		a.report(Extra, warning(`variable "%s" shadows a previously defined variable`, d.Name).WithHint("SET plpgsql.extra_warnings TO 'shadowed_variables'"))
	} else if slices.Contains(a.routine.ArgNames, d.Name) {
		a.report(Warning, warning(`parameter "%s" is overlapped`, d.Name).WithDetail("Local variable overlap function parameter."))
	}
}

func (a *analyzer) visitArms(arms []plpgsql.Arm) (branches []flow) {
	for _, arm := range arms {
		a.expect(types.BoolType, arm.Cond)
		branches = append(branches, a.visitList(arm.Body))
	}
	return branches
}

func (a *analyzer) visitCase(s *plpgsql.Case) flow {
	if s.Test != nil {
		if v := a.value(s.Test); v == nil || v.typ == types.Unknown {
			a.vars[s.Value].opaque = true
		} else {
			a.program.Data[s.Value].Type = v.typ // the tree is this analysis's own
		}
	}
	branches := a.visitArms(s.Arms)
	if s.HasElse {
		branches = append(branches, a.visitList(s.Else))
	}
	return join(branches...)
}

func (a *analyzer) open(s *plpgsql.Open) {
	query, v := s.Query, &a.vars[s.Cursor]
	if bound := a.program.Data[s.Cursor].Cursor; bound != nil {
		query = bound.Query
	}
	if s.Args != nil {
		a.query(s.Args)
	}
	v.read, v.written, v.fields = true, true, a.columns(query, s.Dynamic, s.Using)
}
