package sqlcheck

import (
	pg "github.com/pganalyze/pg_query_go/v6"
)

// span is the byte range of a statement, without leading comments and its semicolon.
type span struct{ start, end int }

// split finds the statements by their tokens, as psql does, so that a syntax error in one does not hide the others.
func split(script string) (list []span, err error) {
	scanned, err := pg.Scan(script)
	if err != nil {
		return nil, err
	}
	start, nesting := -1, nesting{}
	for _, t := range scanned.Tokens {
		switch {
		case t.Token == pg.Token_SQL_COMMENT || t.Token == pg.Token_C_COMMENT:
		case !nesting.ends(t.Token):
			if start < 0 {
				start = int(t.Start)
			}
		case start >= 0:
			list, start = append(list, span{start, int(t.Start)}), -1
		}
	}
	if start >= 0 {
		list = append(list, span{start, len(script)})
	}
	return list, nil
}

// nesting tracks the two constructs that contain semicolons: a rule's actions, and BEGIN ATOMIC.
type nesting struct {
	previous     pg.Token
	rule, atomic bool
	depth        int
}

// ends reports whether the next token ends the statement.
func (n *nesting) ends(t pg.Token) bool {
	switch {
	case t == ';' && n.depth <= 0:
		*n = nesting{}
		return true
	case t == pg.Token_RULE && (n.previous == pg.Token_CREATE || n.previous == pg.Token_REPLACE):
		n.rule = true
	case t == pg.Token_ATOMIC && n.previous == pg.Token_BEGIN_P:
		n.atomic, n.depth = true, 1
	case n.atomic && (n.previous == pg.Token_AS || n.previous == '.'): // any keyword is a name there
	case n.rule && t == '(', n.atomic && t == pg.Token_CASE:
		n.depth++
	case n.rule && t == ')', n.atomic && t == pg.Token_END_P:
		n.depth--
	}
	n.previous = t
	return false
}
