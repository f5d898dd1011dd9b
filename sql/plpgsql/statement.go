package plpgsql

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
)

// maxNesting bounds statements within statements. PostgreSQL's grammar gives up before that.
const maxNesting = 4000

// statements reads statements up to one of some words, which is left to be read.
func (p *parse) statements(until ...string) ([]Stmt, error) {
	if p.nesting++; p.nesting > maxNesting {
		return nil, pgerr.TooDeep()
	}
	defer func() { p.nesting-- }()
	var list []Stmt
	for {
		t, err := p.next()
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(until, t.is) {
			p.back(t)
			return list, nil
		}
		s, err := p.one(t)
		if err != nil {
			return nil, err
		}
		if s != nil {
			list = append(list, s)
		}
	}
}

// one reads a statement whose first token was read; nil for NULL.
func (p *parse) one(t token) (Stmt, error) {
	line := p.line(t.start)
	if t.sign("<<") {
		p.back(t)
		label, err := p.label()
		if err != nil {
			return nil, err
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
		switch {
		case t.is("loop"), t.is("while"), t.is("for"), t.is("foreach"):
			return p.loop(t, label)
		case t.is("declare"), t.is("begin"):
			p.back(t)
			b, err := p.blockAfter(label)
			if err != nil {
				return nil, err
			}
			return b, p.expect(";")
		}
		return nil, p.unexpected("syntax error")
	}
	if t.kind == param {
		return p.assign(t)
	}
	if t.kind != word {
		return nil, p.unexpected("syntax error")
	}
	after, err := p.peek()
	if err != nil {
		return nil, err
	}
	if !t.reserved() && (after.sign("=") || after.sign(":=") || after.sign("[") || len(t.parts) > 1) {
		if n := p.target(t); n >= 0 {
			return p.assign(t)
		}
		if after.sign("=") || after.sign(":=") || after.sign("[") {
			return nil, p.unknown(t)
		}
	}
	if t.quote || len(t.parts) > 1 {
		return p.statement(t)
	}
	return p.keyword(t, line, after)
}

// keyword reads the statement that a word begins.
func (p *parse) keyword(t token, line Line, after token) (Stmt, error) {
	switch t.text {
	case "declare", "begin":
		p.back(t)
		b, err := p.blockAfter("")
		if err != nil {
			return nil, err
		}
		return b, p.expect(";")
	case "if":
		return p.conditional(line)
	case "case":
		return p.choice(line)
	case "loop", "while", "for", "foreach":
		return p.loop(t, "")
	case "exit", "continue":
		return p.exit(t, line)
	case "return":
		return p.ret(t, line)
	case "raise":
		return p.raise(line)
	case "assert":
		s := &Assert{Line: line}
		var ended token
		var err error
		if s.Cond, ended, err = p.expressionTo(",", ";"); err == nil && ended.sign(",") {
			s.Message, err = p.expression(";")
		}
		return s, err
	case "perform":
		return p.perform(t, line)
	case "execute":
		return p.execute(line)
	case "call", "do":
		p.back(t)
		q, err := p.query(";")
		return &Call{Line: line, Query: q, Do: t.text == "do"}, err
	case "get":
		return p.diagnostics(t, line)
	case "open":
		return p.open(line)
	case "fetch", "move":
		return p.fetch(t, line)
	case "close":
		n, _, err := p.cursorVariable()
		if err != nil {
			return nil, err
		}
		return &Close{Line: line, Cursor: n}, p.expect(";")
	case "null":
		return nil, p.expect(";")
	case "commit", "rollback":
		s := &End{Line: line, Rollback: t.text == "rollback"}
		next, err := p.next()
		if err != nil {
			return nil, err
		}
		if next.is("and") {
			if next, err = p.next(); err != nil {
				return nil, err
			}
			if s.Chain = true; next.is("no") {
				s.Chain = false
				if next, err = p.next(); err != nil {
					return nil, err
				}
			}
			if !next.is("chain") {
				return nil, p.unexpected("syntax error")
			}
			return s, p.expect(";")
		}
		if !next.sign(";") {
			return nil, p.unexpected("syntax error")
		}
		return s, nil
	}
	if t.reserved() {
		return nil, p.unexpected("syntax error")
	}
	return p.statement(t)
}

// assign parses an assignment, whose whole text becomes the expression.
func (p *parse) assign(t token) (Stmt, error) {
	s := &Assign{Line: p.line(t.start), Target: p.target(t)}
	if s.Target < 0 {
		return nil, p.unknown(t)
	}
	if err := p.assignable(s.Target, t.start); err != nil {
		return nil, err
	}
	p.back(t)
	place, depth := -1, 0
	for place < 0 {
		n, err := p.next()
		if err != nil {
			return nil, err
		}
		switch {
		case depth == 0 && (n.sign("=") || n.sign(":=")):
			place = n.end
		case n.sign("["), n.sign("("):
			depth++
		case n.sign("]"), n.sign(")"):
			depth--
		case n.sign(";"), n.kind == endOfText:
			return nil, p.unexpected("syntax error")
		}
	}
	p.back(t)
	e, _, start, err := p.sql(Assignment, ";")
	if err != nil {
		return nil, err
	}
	e.Target, e.value = s.Target, place-start
	if place-start >= len(e.Text) {
		return nil, p.unexpected("syntax error")
	}
	s.Expr, err = p.checked(e, start)
	return s, err
}

func (p *parse) conditional(line Line) (Stmt, error) {
	s := &If{Line: line}
	at := line
	for {
		cond, err := p.expression("then")
		if err != nil {
			return nil, err
		}
		body, err := p.statements("elsif", "elseif", "else", "end")
		if err != nil {
			return nil, err
		}
		s.Arms = append(s.Arms, Arm{at, cond, body})
		t, err := p.next()
		if err != nil {
			return nil, err
		}
		if t.is("elsif") || t.is("elseif") {
			at = p.line(t.start)
			continue
		}
		if t.is("else") {
			if s.Else, err = p.statements("end"); err != nil {
				return nil, err
			}
			if _, err = p.next(); err != nil {
				return nil, err
			}
		}
		if err := p.expect("if"); err != nil {
			return nil, err
		}
		return s, p.expect(";")
	}
}

// choice parses CASE. The tested value is stored in a variable, which the conditions reference.
func (p *parse) choice(line Line) (Stmt, error) {
	s := &Case{Line: line, Value: -1}
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	name := ""
	if !t.is("when") {
		p.back(t)
		if s.Test, err = p.expression("when"); err != nil {
			return nil, err
		}
		name = "__Case__Variable_" + strconv.Itoa(len(p.f.Data)) + "__"
		s.Value = p.variable(name, line, types.Int4, -1)
		p.f.Data[s.Value].Moves = true
	}
	for {
		at := p.line(p.last.start)
		cond, err := p.expression("then")
		if err != nil {
			return nil, err
		}
		if name != "" {
			cond = p.expr(Expression, "\""+name+"\" IN ("+cond.Text+")")
		}
		body, err := p.statements("when", "else", "end")
		if err != nil {
			return nil, err
		}
		s.Arms = append(s.Arms, Arm{at, cond, body})
		if t, err = p.next(); err != nil {
			return nil, err
		}
		if t.is("when") {
			continue
		}
		if t.is("else") {
			s.HasElse = true
			if s.Else, err = p.statements("end"); err != nil {
				return nil, err
			}
			if _, err = p.next(); err != nil {
				return nil, err
			}
		}
		if err := p.expect("case"); err != nil {
			return nil, err
		}
		return s, p.expect(";")
	}
}

func (p *parse) exit(t token, line Line) (Stmt, error) {
	s := &Exit{Line: line, Continue: t.text == "continue"}
	next, err := p.next()
	if err != nil {
		return nil, err
	}
	place := t.start
	if next.kind == word && !next.reserved() {
		s.Label, place = next.text, next.start
		if next, err = p.next(); err != nil {
			return nil, err
		}
	}
	switch {
	case next.is("when"):
		if s.When, err = p.expression(";"); err != nil {
			return nil, err
		}
	case !next.sign(";"):
		return nil, p.unexpected("syntax error")
	}
	verb := s.Word()
	if s.Label == "" {
		if p.scope.loop() == nil {
			if s.Continue {
				return nil, p.at(pgerr.New(pgerr.SyntaxError, "CONTINUE cannot be used outside a loop"), place)
			}
			return nil, p.at(pgerr.Newf(pgerr.SyntaxError, "%s cannot be used outside a loop, unless it has a label", verb), place)
		}
		return s, nil
	}
	label := p.scope.label(s.Label)
	switch {
	case label == nil:
		return nil, p.at(pgerr.Newf(pgerr.SyntaxError, "there is no label \"%s\" attached to any block or loop enclosing this statement", s.Label), place)
	case s.Continue && label.kind != loopLabel:
		return nil, p.at(pgerr.Newf(pgerr.SyntaxError, "block label \"%s\" cannot be used in CONTINUE", s.Label), place)
	}
	return s, nil
}

func (p *parse) ret(first token, line Line) (Stmt, error) {
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	switch {
	case t.is("next"):
		if !p.Set {
			return nil, p.at(pgerr.New(pgerr.DatatypeMismatch, "cannot use RETURN NEXT in a non-SETOF function"), first.start)
		}
		s := &ReturnNext{Line: line, Var: -1}
		if s.Var = p.f.Result; s.Var >= 0 {
			return s, p.nothing("RETURN NEXT cannot have a parameter in function with OUT parameters", "")
		}
		s.Expr, s.Var, err = p.returned()
		return s, err
	case t.is("query"):
		if !p.Set {
			return nil, p.at(pgerr.New(pgerr.DatatypeMismatch, "cannot use RETURN QUERY in a non-SETOF function"), first.start)
		}
		s := &ReturnQuery{Line: line}
		if t, err = p.next(); err != nil {
			return nil, err
		}
		s.Query, s.Using, s.Dynamic, err = p.queryOrExecute(t)
		return s, err
	}
	p.back(t)
	s := &Return{Line: line, Var: p.f.Result}
	switch {
	case p.Set:
		return s, p.nothing("RETURN cannot have a parameter in function returning set", "Use RETURN NEXT or RETURN QUERY.")
	case p.Procedure && p.f.Result < 0:
		err := p.nothing("RETURN cannot have a parameter in a procedure", "")
		if pgerr.Is(err, pgerr.DatatypeMismatch) {
			pgerr.Of(err).Code = pgerr.SyntaxError
		}
		return s, err
	case p.f.Result >= 0:
		return s, p.nothing("RETURN cannot have a parameter in function with OUT parameters", "")
	case p.Return == types.VoidType || p.Return == types.EventTrigger:
		return s, p.nothing("RETURN cannot have a parameter in function returning void", "")
	}
	s.Expr, s.Var, err = p.returned()
	return s, err
}

// nothing wants the end of the statement.
func (p *parse) nothing(message, hint string) error {
	t, err := p.next()
	if err != nil || t.sign(";") {
		return err
	}
	e := pgerr.New(pgerr.DatatypeMismatch, message)
	e.Hint = hint
	return p.at(e, t.start)
}

// returned reads a variable by itself, or an expression.
func (p *parse) returned() (*Expr, int, error) {
	t, err := p.next()
	if err != nil {
		return nil, 0, err
	}
	after, err := p.peek()
	if err != nil {
		return nil, 0, err
	}
	if n := p.target(t); n >= 0 && after.sign(";") && p.f.Data[n].Kind != Field {
		_, err := p.next()
		return nil, n, err
	}
	p.back(t)
	e, err := p.expression(";")
	return e, -1, err
}

// perform reads PERFORM, which is SELECT by another name.
func (p *parse) perform(t token, line Line) (Stmt, error) {
	p.back(t)
	e, _, start, err := p.sql(Statement, ";")
	if err != nil {
		return nil, err
	}
	e.Text = "SELECT" + e.Text[len("perform"):]
	e, err = p.checked(e, start+1)
	return &Perform{Line: line, Query: e}, err
}

func (p *parse) execute(line Line) (Stmt, error) {
	s := &Execute{Line: line, Into: -1}
	var t token
	var err error
	if s.Query, t, err = p.expressionTo("into", "using", ";"); err != nil {
		return nil, err
	}
	for {
		switch {
		case t.sign(";"):
			return s, nil
		case t.is("into") && s.Into < 0:
			if s.Into, s.Strict, err = p.into(); err != nil {
				return nil, err
			}
			t, err = p.next()
		case t.is("using") && s.Using == nil:
			s.Using, t, err = p.list(";", "into")
		default:
			return nil, p.unexpected("syntax error")
		}
		if err != nil {
			return nil, err
		}
	}
}

// items lists the items of GET DIAGNOSTICS, and whether they require STACKED.
var items = map[string]bool{"row_count": false, "pg_context": false, "pg_routine_oid": false,
	"pg_exception_detail": true, "pg_exception_hint": true, "pg_exception_context": true,
	"returned_sqlstate": true, "message_text": true, "column_name": true, "constraint_name": true, "pg_datatype_name": true, "table_name": true, "schema_name": true}

func (p *parse) diagnostics(first token, line Line) (Stmt, error) {
	s := &Diagnostics{Line: line}
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	if s.Stacked = t.is("stacked"); s.Stacked || t.is("current") {
		if t, err = p.next(); err != nil {
			return nil, err
		}
	}
	if !t.is("diagnostics") {
		return nil, p.unexpected("syntax error")
	}
	for {
		if t, err = p.next(); err != nil {
			return nil, err
		}
		n := p.target(t)
		if n < 0 {
			return nil, p.unknown(t)
		}
		if err := p.assignable(n, t.start); err != nil {
			return nil, err
		}
		if err := p.scalar(n, t); err != nil {
			return nil, err
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
		if !t.sign("=") && !t.sign(":=") {
			return nil, p.unexpected("syntax error")
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
		stacked, known := items[t.text]
		if !known || t.kind != word {
			return nil, p.unexpected("unrecognized GET DIAGNOSTICS item")
		}
		if stacked != s.Stacked {
			which := "CURRENT"
			if s.Stacked {
				which = "STACKED"
			}
			return nil, p.at(pgerr.Newf(pgerr.SyntaxError, "diagnostics item %s is not allowed in GET %s DIAGNOSTICS", strings.ToUpper(t.text), which), first.start)
		}
		s.Items = append(s.Items, Item{t.text, n})
		if t, err = p.next(); err != nil {
			return nil, err
		}
		if t.sign(";") {
			return s, nil
		}
		if !t.sign(",") {
			return nil, p.unexpected("syntax error")
		}
	}
}
