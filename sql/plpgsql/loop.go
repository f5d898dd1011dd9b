package plpgsql

import (
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sqlscan"
	"datapunk/types"
)

// loop reads a loop whose first word was read.
func (p *parse) loop(t token, label string) (Stmt, error) {
	line := p.line(t.start)
	outer := p.scope
	defer func() { p.scope = outer }()
	p.push(label, loopLabel)
	switch t.text {
	case "loop", "while":
		s := &Loop{Line: line, Label: label}
		var err error
		if t.text == "while" {
			if s.While, err = p.expression("loop"); err != nil {
				return nil, err
			}
		}
		s.Body, err = p.loopBody(label)
		return s, err
	case "foreach":
		return p.forEach(line, label)
	}
	return p.forLoop(line, label)
}

// loopBody reads up to END LOOP.
func (p *parse) loopBody(label string) ([]Stmt, error) {
	body, err := p.statements("end")
	if err != nil {
		return nil, err
	}
	for _, what := range []string{"end", "loop"} {
		if err := p.expect(what); err != nil {
			return nil, err
		}
	}
	if err := p.endLabel(label); err != nil {
		return nil, err
	}
	return body, p.expect(";")
}

// loopVariable parses the target after FOR: declared variables, or else a new name.
func (p *parse) loopVariable() (name token, n int, err error) {
	if name, err = p.next(); err != nil {
		return name, 0, err
	}
	if n = p.target(name); n < 0 {
		if name.kind != word || name.reserved() {
			return name, 0, p.unexpected("syntax error")
		}
		after, err := p.peek()
		if err == nil && (after.sign(",") || len(name.parts) > 1) {
			err = p.unknown(name)
		}
		return name, -1, err
	}
	if err := p.assignable(n, name.start); err != nil {
		return name, 0, err
	}
	if k := p.f.Data[n].Kind; k == Record || k == Row {
		return name, n, nil
	}
	if after, err := p.peek(); err != nil || !after.sign(",") {
		return name, n, err
	}
	n, err = p.scalars(name, n)
	return name, n, err
}

func (p *parse) forLoop(line Line, label string) (Stmt, error) {
	name, n, err := p.loopVariable()
	if err != nil {
		return nil, err
	}
	if err := p.expect("in"); err != nil {
		return nil, err
	}
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	if t.is("execute") {
		s := &ForQuery{Line: line, Label: label, Dynamic: true}
		if s.Var, err = p.rowTarget(name, n, pgerr.DatatypeMismatch); err != nil {
			return nil, err
		}
		var ended token
		if s.Query, ended, err = p.expressionTo("loop", "using"); err == nil && ended.is("using") {
			s.Using, _, err = p.list("loop")
		}
		if err != nil {
			return nil, err
		}
		s.Body, err = p.loopBody(label)
		return s, err
	}
	if c := p.target(t); c >= 0 && p.f.Data[c].Kind == Scalar && p.f.Data[c].Type == types.Refcursor {
		return p.forCursor(line, label, name, n, c, t)
	}
	reverse := t.is("reverse")
	if !reverse {
		p.back(t)
	}
	first, ended, start, err := p.sql(Expression, "..", "loop")
	if err != nil {
		return nil, err
	}
	if ended.sign("..") {
		return p.forInteger(line, label, name, n, first, start, reverse)
	}
	if reverse {
		return nil, p.at(pgerr.New(pgerr.SyntaxError, "cannot specify REVERSE in query FOR loop"), t.start)
	}
	first.Mode = Statement
	s := &ForQuery{Line: line, Label: label}
	if s.Query, err = p.checked(first, start); err != nil {
		return nil, err
	}
	if s.Var, err = p.rowTarget(name, n, pgerr.SyntaxError); err != nil {
		return nil, err
	}
	s.Body, err = p.loopBody(label)
	return s, err
}

// rowTarget wants variables that rows can be put into.
func (p *parse) rowTarget(name token, n int, code pgerr.Code) (int, error) {
	if n < 0 {
		return 0, p.at(pgerr.New(code, "loop variable of loop over rows must be a record variable or list of scalar variables"), name.start)
	}
	if k := p.f.Data[n].Kind; k != Record && k != Row {
		return p.add(&Datum{Kind: Row, Name: "(unnamed row)", Line: int(p.line(name.start)), Parts: []int{n}, Names: []string{p.f.Data[n].Name}}), nil
	}
	return n, nil
}

func (p *parse) forInteger(line Line, label string, name token, n int, lower *Expr, start int, reverse bool) (Stmt, error) {
	s := &ForInteger{Line: line, Label: label, Reverse: reverse}
	var err error
	if s.Lower, err = p.checked(lower, start); err != nil {
		return nil, err
	}
	var ended token
	if s.Upper, ended, err = p.expressionTo("loop", "by"); err == nil && ended.is("by") {
		s.By, err = p.expression("loop")
	}
	if err != nil {
		return nil, err
	}
	if n >= 0 && p.f.Data[n].Kind == Row {
		return nil, p.at(pgerr.New(pgerr.SyntaxError, "integer FOR loop must have only one target variable"), name.start)
	}
	s.Var = p.variable(name.parts[len(name.parts)-1], p.line(name.start), types.Int4, -1)
	s.Body, err = p.loopBody(label)
	return s, err
}

func (p *parse) forCursor(line Line, label string, name token, n, cursor int, t token) (Stmt, error) {
	s := &ForCursor{Line: line, Label: label, Cursor: cursor}
	if n >= 0 && p.f.Data[n].Kind == Row {
		return nil, p.at(pgerr.New(pgerr.SyntaxError, "cursor FOR loop must have only one target variable"), name.start)
	}
	if p.f.Data[cursor].Cursor == nil {
		return nil, p.at(pgerr.New(pgerr.SyntaxError, "cursor FOR loop must use a bound cursor variable"), t.start)
	}
	var err error
	if s.Args, err = p.cursorArgs(cursor, "loop"); err != nil {
		return nil, err
	}
	s.Var = p.variable(name.parts[len(name.parts)-1], p.line(name.start), types.Record, -1)
	s.Body, err = p.loopBody(label)
	return s, err
}

func (p *parse) forEach(line Line, label string) (Stmt, error) {
	s := &ForEach{Line: line, Label: label}
	name, n, err := p.loopVariable()
	if err != nil {
		return nil, err
	}
	if s.Var = n; n < 0 {
		return nil, p.at(pgerr.New(pgerr.SyntaxError, "loop variable of FOREACH must be a known variable or list of variables"), name.start)
	}
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	if t.is("slice") {
		if t, err = p.next(); err != nil {
			return nil, err
		}
		if s.Slice, err = strconv.Atoi(t.text); err != nil {
			return nil, p.unexpected("syntax error")
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
	}
	if !t.is("in") {
		return nil, p.unexpected("syntax error")
	}
	if err := p.expect("array"); err != nil {
		return nil, err
	}
	if s.Array, err = p.expression("loop"); err != nil {
		return nil, err
	}
	s.Body, err = p.loopBody(label)
	return s, err
}

// cursorArgs reads the arguments of a bound cursor, and puts them in order: nil if it takes none.
func (p *parse) cursorArgs(cursor int, until string) (*Expr, error) {
	d := p.f.Data[cursor]
	c := d.Cursor
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	wrong := func(code pgerr.Code, place int, format string, args ...any) error {
		return p.at(pgerr.Newf(code, format, args...), place)
	}
	if len(c.Args) == 0 {
		if t.sign("(") {
			return nil, wrong(pgerr.SyntaxError, t.start, "cursor \"%s\" has no arguments", d.Name)
		}
		if !t.sign(until) && !t.is(until) {
			return nil, p.unexpected("syntax error")
		}
		return nil, nil
	}
	if !t.sign("(") {
		return nil, wrong(pgerr.SyntaxError, t.start, "cursor \"%s\" has arguments", d.Name)
	}
	values := make([]string, len(c.Args))
	named := false
	for i := range c.Args {
		place := i
		if t, err = p.next(); err != nil {
			return nil, err
		}
		at := t.start
		after, err := p.peek()
		if err != nil {
			return nil, err
		}
		if t.kind == word && (after.sign(":=") || after.sign("=>")) {
			named, place = true, -1
			for k, n := range c.Args {
				if p.f.Data[n].Name == t.text {
					place = k
				}
			}
			if place < 0 {
				return nil, wrong(pgerr.SyntaxError, at, "cursor \"%s\" has no argument named \"%s\"", d.Name, t.text)
			}
			if _, err := p.next(); err != nil {
				return nil, err
			}
		} else {
			p.back(t)
		}
		if values[place] != "" {
			return nil, wrong(pgerr.SyntaxError, at, "value for parameter \"%s\" of cursor \"%s\" specified more than once", p.f.Data[c.Args[place]].Name, d.Name)
		}
		_, ended, err := p.expressionTo(",", ")")
		if err != nil {
			return nil, err
		}
		values[place] = p.bare
		last := i == len(c.Args)-1
		if ended.sign(")") && !last {
			return nil, wrong(pgerr.SyntaxError, ended.start, "not enough arguments for cursor \"%s\"", d.Name)
		}
		if ended.sign(",") && last {
			return nil, wrong(pgerr.SyntaxError, ended.start, "too many arguments for cursor \"%s\"", d.Name)
		}
	}
	if named {
		for i, n := range c.Args {
			values[i] += " AS " + quoted(p.f.Data[n].Name)
		}
	}
	e := p.expr(Expression, strings.Join(values, ", "))
	return e, p.expect(until)
}

func quoted(name string) string {
	if name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz_0123456789") == "" && !sqlscan.IsDigit(name[0]) {
		return name
	}
	return "\"" + strings.ReplaceAll(name, "\"", "\"\"") + "\""
}
