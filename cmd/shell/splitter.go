package shell

import (
	"slices"
	"strings"

	"datapunk/internal/sqlscan"
)

// splitter collects lines into statements, and substitutes variables. It keeps its state between lines, so a script is scanned once.
type splitter struct {
	statement
	rest      string // of the current line
	expanding []expansion
}

// statement is the text and lexical state of an unfinished statement.
type statement struct {
	text           []byte
	quote          string // closes the open string or name
	escapes        bool   // a backslash escapes in the current or preceding string
	comments       int    // nesting depth
	parens, blocks int    // open parentheses and BEGIN ATOMIC bodies
	first, last    string // tokens, in lower case
	routine        bool   // it creates a function or procedure
	copiesIn       bool   // it is COPY FROM STDIN
}

// expansion is a variable whose value is being scanned, until only tail bytes of the line are left.
type expansion struct {
	name string
	tail int
}

type event int

const (
	endOfLine event = iota
	endOfStatement
	backslashCommand // rest begins with its name
)

const spaces = " \t\r\n\f\v"

// wordLength measures the leading letters, digits and extra bytes.
func wordLength(text, extra string) (n int) {
	for n < len(text) && (sqlscan.IsIdentStart(text[n]) || sqlscan.IsDigit(text[n]) || strings.IndexByte(extra, text[n]) >= 0) {
		n++
	}
	return n
}

// cutAny splits a text before the first of some characters.
func cutAny(text, chars string) (before, rest string) {
	if i := strings.IndexAny(text, chars); i >= 0 {
		return text[:i], text[i:]
	}
	return text, ""
}

func (p *splitter) feed(line string) { p.rest, p.expanding = line, nil }

// pending reports whether there is more than white space and closed comments.
func (t *statement) pending() bool { return t.first != "" || t.comments > 0 }

func (t *statement) sql() string { return strings.TrimRight(string(t.text), spaces) }

// take returns the statement so far, and begins a new one.
func (p *splitter) take() *statement {
	taken := p.statement
	p.statement = statement{}
	return &taken
}

func (p *splitter) advance(n int) {
	n = min(n, len(p.rest))
	p.text, p.rest = append(p.text, p.rest[:n]...), p.rest[n:]
}

// next scans up to the next event. backslashes is standard_conforming_strings = off.
func (p *splitter) next(variables map[string]string, backslashes bool) event {
	for p.rest != "" {
		switch c := p.rest[0]; {
		case p.quote != "":
			p.scanQuoted()
		case p.comments > 0 || strings.HasPrefix(p.rest, "/*"):
			end, open := sqlscan.CommentEnd(p.rest, 0, p.comments)
			p.comments = open
			p.advance(end)
		case sqlscan.IsSpace(c) || strings.HasPrefix(p.rest, "--"):
			p.skip(sqlscan.End(p.rest, 0))
		case strings.HasPrefix(p.rest, `\;`), strings.HasPrefix(p.rest, `\:`):
			p.rest = p.rest[1:]
			p.token(1)
		case c == '\\':
			p.rest = p.rest[1:]
			return backslashCommand
		case c == ';' && p.parens == 0 && p.blocks == 0:
			p.advance(1)
			return endOfStatement
		case c != ':' || !p.expand(variables):
			p.scanToken(backslashes)
		}
	}
	return endOfLine
}

// skip passes over white space or a line comment, and drops it before a statement.
func (p *splitter) skip(n int) {
	if len(p.text) == 0 {
		p.rest = p.rest[n:]
	} else {
		p.advance(n)
	}
}

func (p *splitter) scanQuoted() {
	end, closed := sqlscan.QuoteEnd(p.rest, 0, p.quote, p.escapes)
	if p.advance(end); closed {
		p.quote = ""
	}
}

func (p *splitter) scanToken(backslashes bool) {
	n, continued := 1, p.escapes // a string on the next line continues a string with escapes
	p.escapes = false
	switch c := p.rest[0]; {
	case c == '\'':
		p.quote, p.escapes = "'", backslashes || continued
	case c|0x20 == 'e' && strings.HasPrefix(p.rest[1:], "'"):
		p.quote, p.escapes, n = "'", true, 2
	case c == '"':
		p.quote = `"`
	case c == '$':
		p.quote = sqlscan.DollarTag(p.rest)
		n = max(len(p.quote), 1)
	case sqlscan.IsIdentStart(c):
		n = sqlscan.End(p.rest, 0)
	case strings.HasPrefix(p.rest, "::"):
		n = 2
	}
	p.token(n)
}

// token consumes n bytes, and tracks the constructs within which a semicolon ends no statement.
func (p *splitter) token(n int) {
	token := strings.ToLower(p.rest[:n])
	switch {
	case token == "(":
		p.parens++
	case token == ")":
		p.parens = max(p.parens-1, 0)
	case p.parens > 0:
	case p.first == "create" && (p.last == "create" || p.last == "replace") && (token == "function" || token == "procedure"):
		p.routine = true
	case p.routine && p.last == "begin" && token == "atomic":
		p.blocks++
		token = ";" // END closes the body only where a statement could begin
	case p.blocks > 0 && p.last == ";" && token == "end":
		p.blocks--
	case p.first == "copy" && p.last == "from" && token == "stdin":
		p.copiesIn = true
	}
	if p.last = token; p.first == "" {
		p.first = token
	}
	p.advance(n)
}

// expand replaces a reference with the variable's value, which is scanned in turn. It reports whether it has.
func (p *splitter) expand(variables map[string]string) bool {
	name, value, length := reference(p.rest, variables)
	p.expanding = slices.DeleteFunc(p.expanding, func(e expansion) bool { return len(p.rest) <= e.tail })
	if length == 0 || slices.ContainsFunc(p.expanding, func(e expansion) bool { return e.name == name }) {
		return false
	}
	p.expanding = append(p.expanding, expansion{name, len(p.rest) - length})
	p.rest = value + p.rest[length:]
	return true
}
