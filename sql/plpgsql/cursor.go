package plpgsql

import (
	"math"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// cursorVariable reads the name of one.
func (p *parse) cursorVariable() (int, token, error) {
	t, err := p.next()
	if err != nil {
		return 0, t, err
	}
	n := p.target(t)
	switch {
	case n < 0:
		return 0, t, p.unknown(t)
	case p.f.Data[n].Kind != Scalar:
		return 0, t, p.at(pgerr.New(pgerr.DatatypeMismatch, "cursor variable must be a simple variable"), t.start)
	case p.f.Data[n].Type != types.Refcursor:
		return 0, t, p.at(pgerr.Newf(pgerr.DatatypeMismatch, "variable \"%s\" must be of type cursor or refcursor", p.f.Data[n].Name), t.start)
	}
	return n, t, nil
}

func (p *parse) open(line Line) (Stmt, error) {
	s := &Open{Line: line}
	var err error
	if s.Cursor, _, err = p.cursorVariable(); err != nil {
		return nil, err
	}
	if p.f.Data[s.Cursor].Cursor != nil {
		s.Args, err = p.cursorArgs(s.Cursor, ";")
		return s, err
	}
	t, err := p.next()
	if err != nil {
		return nil, err
	}
	if t.is("no") {
		s.Scroll = 'n'
		if t, err = p.next(); err != nil {
			return nil, err
		}
	}
	if t.is("scroll") {
		if s.Scroll == 0 {
			s.Scroll = 's'
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
	}
	if !t.is("for") {
		return nil, p.unexpected("syntax error, expected \"FOR\"")
	}
	if t, err = p.next(); err != nil {
		return nil, err
	}
	s.Query, s.Using, s.Dynamic, err = p.queryOrExecute(t)
	return s, err
}

// queryOrExecute reads a query, or EXECUTE … USING, to the end of the statement.
func (p *parse) queryOrExecute(first token) (query *Expr, using []*Expr, dynamic bool, err error) {
	if !first.is("execute") {
		p.back(first)
		query, err = p.query(";")
		return query, nil, false, err
	}
	query, ended, err := p.expressionTo("using", ";")
	if err == nil && ended.is("using") {
		using, _, err = p.list(";")
	}
	return query, using, true, err
}

// fetch reads FETCH and MOVE.
func (p *parse) fetch(first token, line Line) (Stmt, error) {
	s := &Fetch{Line: line, Into: -1, Move: first.text == "move", Direction: pg.FetchDirection_FETCH_FORWARD, Count: 1}
	if err := p.direction(s); err != nil {
		return nil, err
	}
	var err error
	if s.Cursor, _, err = p.cursorVariable(); err != nil {
		return nil, err
	}
	if s.Move {
		return s, p.expect(";")
	}
	if err := p.expect("into"); err != nil {
		return nil, err
	}
	if s.Into, err = p.targets(); err != nil {
		return nil, err
	}
	if err := p.expect(";"); err != nil {
		return nil, err
	}
	if s.Many {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "FETCH statement cannot return multiple rows")
	}
	return s, nil
}

// direction reads [direction FROM].
func (p *parse) direction(s *Fetch) error {
	t, err := p.next()
	if err != nil {
		return err
	}
	from := true // FROM or IN must follow
	count := func() (err error) {
		s.Expr, _, err = p.expressionTo("from", "in")
		from = false
		return err
	}
	set := func(d pg.FetchDirection, n int64) { s.Direction, s.Count = d, n }
	switch {
	case t.is("next"):
	case t.is("prior"):
		s.Direction = pg.FetchDirection_FETCH_BACKWARD
	case t.is("first"):
		set(pg.FetchDirection_FETCH_ABSOLUTE, 1)
	case t.is("last"):
		set(pg.FetchDirection_FETCH_ABSOLUTE, -1)
	case t.is("absolute"):
		s.Direction = pg.FetchDirection_FETCH_ABSOLUTE
		err = count()
	case t.is("relative"):
		s.Direction = pg.FetchDirection_FETCH_RELATIVE
		err = count()
	case t.is("all"):
		s.Count, s.Many = math.MaxInt64, true
	case t.is("forward"), t.is("backward"):
		if t.is("backward") {
			s.Direction = pg.FetchDirection_FETCH_BACKWARD
		}
		next, err := p.next()
		if err != nil {
			return err
		}
		switch {
		case next.is("from"), next.is("in"):
			return nil
		case next.is("all"):
			s.Count, s.Many = math.MaxInt64, true
		default:
			p.back(next)
			s.Many = true
			if err := count(); err != nil {
				return err
			}
		}
	case t.is("from"), t.is("in"):
		return nil
	case p.target(t) >= 0:
		p.back(t)
		return nil
	default:
		p.back(t)
		s.Many = true
		err = count()
	}
	if err != nil || !from {
		return err
	}
	if t, err = p.next(); err == nil && !t.is("from") && !t.is("in") {
		err = p.unexpected("expected FROM or IN")
	}
	return err
}

// levels lists the levels of RAISE.
var levels = []string{"exception", "warning", "notice", "info", "log", "debug"}

// raise reads RAISE in all its forms.
func (p *parse) raise(line Line) (Stmt, error) {
	s := &Raise{Line: line, Level: "EXCEPTION"}
	t, err := p.next()
	if err != nil || t.sign(";") {
		return s, err
	}
	for _, l := range levels {
		if t.is(l) {
			s.Level = strings.ToUpper(l)
			if t, err = p.next(); err != nil {
				return nil, err
			}
			break
		}
	}
	switch {
	case t.kind == endOfText:
		return nil, p.unexpected("unexpected end of function definition")
	case t.kind == text:
		s.HasText, s.Message = true, t.text
		if t, err = p.next(); err != nil {
			return nil, err
		}
		if t.sign(",") {
			if s.Params, t, err = p.list(";", "using"); err != nil {
				return nil, err
			}
		}
	case t.is("using"):
	case t.is("sqlstate"):
		if s.Condition, err = p.state(); err != nil {
			return nil, err
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
	case t.kind == word && !t.reserved() && len(t.parts) == 1:
		s.Condition = t.text
		if _, err := Condition(s.Condition); err != nil {
			return nil, err
		}
		if t, err = p.next(); err != nil {
			return nil, err
		}
	default:
		return nil, p.unexpected("syntax error")
	}
	switch {
	case t.is("using"):
		if s.Options, err = p.raiseOptions(); err != nil {
			return nil, err
		}
	case !t.sign(";"):
		return nil, p.unexpected("syntax error")
	}
	wanted := strings.Count(strings.ReplaceAll(s.Message, "%%", ""), "%")
	switch {
	case len(s.Params) < wanted:
		return nil, pgerr.New(pgerr.SyntaxError, "too few parameters specified for RAISE")
	case len(s.Params) > wanted:
		return nil, pgerr.New(pgerr.SyntaxError, "too many parameters specified for RAISE")
	}
	return s, nil
}

// raiseOptions reads what follows USING.
func (p *parse) raiseOptions() ([]Option, error) {
	var list []Option
	for {
		t, err := p.next()
		if err != nil {
			return nil, err
		}
		switch t.text {
		case "errcode", "message", "detail", "hint", "column", "constraint", "datatype", "table", "schema":
		default:
			return nil, p.unexpected("unrecognized RAISE statement option")
		}
		sign, err := p.next()
		if err != nil {
			return nil, err
		}
		if !sign.sign("=") && !sign.sign(":=") {
			return nil, p.unexpected("syntax error, expected \"=\"")
		}
		e, ended, err := p.expressionTo(",", ";")
		if err != nil {
			return nil, err
		}
		list = append(list, Option{t.text, e})
		if ended.sign(";") {
			return list, nil
		}
	}
}
