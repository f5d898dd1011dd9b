package plpgsql

import (
	"slices"
	"strings"

	"datapunk/internal/pgerr"
)

// sql reads embedded SQL up to one of the given tokens outside parentheses, and returns that token as ended. The end of the
// text also ends it, and is reported as an error at the next token, unless there are as many terminators as PostgreSQL can look
// for.
func (p *parse) sql(mode Mode, until ...string) (e *Expr, ended token, start int, err error) {
	const most = 3
	depth, start := 0, -1
	var last token
	expected := func() string {
		if len(until) == 1 || until[0] == ".." {
			return upper(until[len(until)-1])
		}
		return upper(strings.Join(until, " or "))
	}
	for {
		t, err := p.next()
		if err != nil {
			return nil, t, 0, err
		}
		if start < 0 {
			start = t.start
		}
		if depth == 0 && (t.kind == endOfText && len(until) < most || slices.ContainsFunc(until, func(u string) bool { return t.sign(u) || t.is(u) })) {
			ended = t
			break
		}
		last = t
		switch {
		case t.sign("("), t.sign("["):
			depth++
		case t.sign(")"), t.sign("]"):
			if depth--; depth < 0 {
				return nil, t, 0, p.unexpected("mismatched parentheses")
			}
		case t.kind == endOfText, t.sign(";"):
			switch {
			case depth != 0:
				return nil, t, 0, p.unexpected("mismatched parentheses")
			case mode == Statement:
				return nil, t, 0, p.at(pgerr.Newf(pgerr.SyntaxError, "missing \"%s\" at end of SQL statement", expected()), t.start)
			}
			return nil, t, 0, p.at(pgerr.Newf(pgerr.SyntaxError, "missing \"%s\" at end of SQL expression", expected()), t.start)
		}
	}
	if start == ended.start {
		if mode == Statement {
			return nil, ended, 0, p.unexpected("missing SQL statement")
		}
		return nil, ended, 0, p.unexpected("missing expression")
	}
	p.bare = p.source[start:last.end]
	e = p.expr(mode, strings.TrimRight(p.source[start:ended.start], " \t\r\n\f\v"))
	return e, ended, start, nil
}

// expr numbers an expression, which sees the names that there are.
func (p *parse) expr(mode Mode, text string) *Expr {
	p.f.Exprs++
	return &Expr{Number: p.f.Exprs - 1, Text: text, Mode: mode, Scope: p.scope, Target: -1}
}

// upper writes words as errors do.
func upper(s string) string {
	return strings.ReplaceAll(strings.ToUpper(s), " OR ", " or ")
}

// expression reads an expression up to a terminator, which it consumes.
func (p *parse) expression(until ...string) (*Expr, error) {
	e, _, err := p.expressionTo(until...)
	return e, err
}

func (p *parse) expressionTo(until ...string) (*Expr, token, error) {
	e, ended, start, err := p.sql(Expression, until...)
	if err != nil {
		return nil, ended, err
	}
	e, err = p.checked(e, start)
	return e, ended, err
}

// query reads a whole statement.
func (p *parse) query(until ...string) (*Expr, error) {
	e, _, start, err := p.sql(Statement, until...)
	if err != nil {
		return nil, err
	}
	return p.checked(e, start)
}

// list reads expressions between commas, up to a token.
func (p *parse) list(until ...string) (list []*Expr, ended token, err error) {
	for {
		e, ended, err := p.expressionTo(append([]string{","}, until...)...)
		if err != nil {
			return nil, ended, err
		}
		list = append(list, e)
		if !ended.sign(",") {
			return list, ended, nil
		}
	}
}

// target finds the variable, or field of a record, that a name is; -1 if it is none.
func (p *parse) target(t token) int {
	parts := t.parts
	if t.kind == param {
		parts = []string{t.text}
	} else if t.kind != word || t.reserved() {
		return -1
	}
	n, used := p.scope.Find(parts, false)
	if n < 0 {
		return -1
	}
	return p.fieldOf(n, parts[used:])
}

// fieldOf returns a datum for a record's field as an assignment target, or the variable itself if no field is named.
func (p *parse) fieldOf(n int, rest []string) int {
	if len(rest) == 0 {
		return n
	}
	if p.f.Data[n].Kind != Record {
		return -1
	}
	for i, d := range p.f.Data {
		if d.Kind == Field && d.Record == n && d.Name == rest[0] {
			return i
		}
	}
	return p.add(&Datum{Kind: Field, Name: rest[0], Record: n})
}

// assignable notes that a statement assigns to a variable, and refuses constants.
func (p *parse) assignable(n int, place int) error {
	d := p.f.Data[n]
	if d.Kind == Field {
		d = p.f.Data[d.Record]
	}
	if d.Constant {
		return p.at(pgerr.Newf(pgerr.ErrorInAssignment, "variable \"%s\" is declared CONSTANT", d.Name), place)
	}
	d.Assigned = true
	return nil
}

// unknown is the error for a name that is no variable.
func (p *parse) unknown(t token) error {
	if t.kind != word || t.reserved() {
		return p.unexpected("syntax error")
	}
	return p.at(pgerr.Newf(pgerr.SyntaxError, "\"%s\" is not a known variable", strings.Join(t.parts, ".")), t.start)
}

// targets parses the targets of INTO: a record, or one or more scalars.
func (p *parse) targets() (int, error) {
	t, err := p.next()
	if err != nil {
		return 0, err
	}
	n := p.target(t)
	if n < 0 {
		return 0, p.unknown(t)
	}
	if err := p.assignable(n, t.start); err != nil {
		return 0, err
	}
	if k := p.f.Data[n].Kind; k == Record || k == Row {
		after, err := p.peek()
		if err == nil && after.sign(",") {
			err = p.at(pgerr.New(pgerr.SyntaxError, "record variable cannot be part of multiple-item INTO list"), after.start)
		}
		return n, err
	}
	return p.scalars(t, n)
}

// scalars reads the rest of a list whose first variable is known.
func (p *parse) scalars(first token, n int) (int, error) {
	row := &Datum{Kind: Row, Name: "(unnamed row)", Line: int(p.line(first.start)), Parts: []int{n}, Names: []string{p.f.Data[n].Name}}
	for {
		t, err := p.next()
		if err != nil {
			return 0, err
		}
		if !t.sign(",") {
			p.back(t)
			return p.add(row), nil
		}
		if t, err = p.next(); err != nil {
			return 0, err
		}
		n := p.target(t)
		if n < 0 {
			return 0, p.unknown(t)
		}
		if err := p.assignable(n, t.start); err != nil {
			return 0, err
		}
		if err := p.scalar(n, t); err != nil {
			return 0, err
		}
		row.Parts, row.Names = append(row.Parts, n), append(row.Names, p.f.Data[n].Name)
	}
}

func (p *parse) scalar(n int, t token) error {
	if k := p.f.Data[n].Kind; k == Record || k == Row {
		return p.at(pgerr.Newf(pgerr.SyntaxError, "\"%s\" is not a scalar variable", strings.Join(t.parts, ".")), t.start)
	}
	return nil
}

// into reads [STRICT] targets.
func (p *parse) into() (n int, strict bool, err error) {
	t, err := p.next()
	if err != nil {
		return 0, false, err
	}
	if strict = t.is("strict"); !strict {
		p.back(t)
	}
	n, err = p.targets()
	return n, strict, err
}

// statement reads a SQL statement whose first word was read. It replaces any INTO clause by blanks.
func (p *parse) statement(first token) (Stmt, error) {
	s := &SQL{Line: p.line(first.start), Into: -1}
	start, from, to, depth, blocks := first.start, -1, -1, 0, 0
	routine := first.is("create")
	before, t := token{}, first
	for {
		before = t
		var err error
		if t, err = p.next(); err != nil {
			return nil, err
		}
		if from >= 0 && to < 0 {
			to = t.start
		}
		switch {
		case t.kind == endOfText:
			return nil, p.unexpected("unexpected end of function definition")
		case t.sign(";") && depth == 0 && blocks == 0:
			text := p.source[start:t.start]
			if from >= 0 {
				text = p.source[start:from] + strings.Repeat(" ", to-from) + p.source[to:t.start]
			}
			s.Query = p.expr(Statement, strings.TrimRight(text, " \t\r\n\f\v"))
			s.Query, err = p.checked(s.Query, start)
			return s, err
		case t.sign("("):
			depth++
		case t.sign(")"):
			depth = max(depth-1, 0)
		case routine && t.is("begin"), routine && blocks > 0 && t.is("case"):
			blocks++
		case routine && blocks > 0 && t.is("end"):
			blocks--
		case t.is("into") && !before.is("insert") && !before.is("merge"):
			if from >= 0 {
				return nil, p.unexpected("INTO specified more than once")
			}
			from = t.start
			if s.Into, s.Strict, err = p.into(); err != nil {
				return nil, err
			}
		}
	}
}
