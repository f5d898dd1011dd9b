// Package parser turns SQL text into PostgreSQL's own parse tree.
//
// The grammar is libpg_query's, that is PostgreSQL 17's; its tree (package
// pg_query) is the syntax tree of this program. The library is made for tools, not
// for servers, so this package alone calls it, and makes up for what it lacks:
//
//	P1  It has no stack guard: deep nesting would overflow the C stack, which Go
//	    cannot survive. Deep texts get a large stack, and deeper ones 54001 (stack.go, parse.c).
//	P2  A tree has at most maxDepth levels, whatever its shape, so that functions
//	    which call themselves for each level may do so.
//	P3  Its errors carry no SQLSTATE; errors.go finds it.
//	P4  Words that became keywords after PostgreSQL 15 are names except in ParseAt (words.c).
//	P5  It ends a string at a comment between its pieces (skip.go), and its Go side cannot turn standard_conforming_strings off
//	    (backslash.go). Such texts are respelled.
package parser

import (
	"strings"
	"unicode/utf8"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sqlscan"
)

// Statement is one statement of a text.
type Statement struct {
	Node  *pg.Node
	Text  string // the statement alone, without the semicolon and blanks around
	Start int    // byte offset of Text in the whole text
}

// maxDepth bounds the tree, in messages within messages: a level of an expression takes two or three.
const maxDepth = 30_000

// TreeBytes is about what a byte of a long text takes as a tree, on the way there included.
const TreeBytes = 32

// TreeSize estimates the memory that parsing a text takes. A long literal or comment is one node, which is only copied.
func TreeSize(sql string) int {
	const copies = 4
	size := TreeBytes * len(sql)
	for i := 0; i < len(sql) && len(sql) >= longText; i++ {
		if end := skipInert(sql, i); end > i {
			if end-i >= longText {
				size -= (TreeBytes - copies) * (end - i)
			}
			i = end - 1
		}
	}
	return size
}

// Slow is the length from which a text may take a noticeable time to parse. Callers leave that work behind when they are cancelled.
const Slow = 64 << 10

// Parse parses a text of any number of statements.
func Parse(sql string) ([]Statement, error) { return parse(sql, "") }

// parse implements Parse. mark is empty or allKeywordsMark.
func parse(sql, mark string) ([]Statement, error) {
	if err := budget.Check(int64(TreeSize(sql))); err != nil {
		return nil, err
	}
	var tree *pg.ParseResult
	if len(sql) >= longText {
		tree = shorten(sql).parse(mark)
	}
	if tree == nil {
		var err error
		if tree, err = treeOf(sql, mark); err != nil {
			return nil, err
		}
	}
	statements := make([]Statement, 0, len(tree.Stmts))
	for _, s := range tree.Stmts {
		if err := misplaced(sql, s.Stmt); err != nil {
			return nil, err
		}
		start, end := int(s.StmtLocation), len(sql)
		if s.StmtLen > 0 {
			end = start + int(s.StmtLen)
		}
		text := sql[start:end]
		trimmed := strings.TrimLeft(text, " \t\r\n\f\v")
		statements = append(statements, Statement{Node: s.Stmt, Text: strings.TrimRight(trimmed, " \t\r\n\f\v"),
			Start: start + len(text) - len(trimmed)})
	}
	return statements, nil
}

// treeOf parses a text.
func treeOf(sql, mark string) (*pg.ParseResult, error) {
	tree, err := treeOf17(sql, mark)
	if err != nil {
		return parseGrammar18(sql, mark, err)
	}
	return tree, nil
}

// treeOf17 is what the grammar makes of a text.
func treeOf17(sql, mark string) (*pg.ParseResult, error) {
	if err := reserveNodes(sql); err != nil {
		return nil, err
	}
	encoded, err := encodedTree(mark + sql)
	if err != nil && strings.Contains(sql, "--") {
		if text := joined(sql); text != sql {
			encoded, err = encodedTree(mark + text)
		}
	}
	if err != nil && mark == "" {
		encoded, err = parseSQLJSON(sql, err)
	}
	if err != nil {
		return nil, translate(err)
	}
	tree := &pg.ParseResult{}
	if err := (proto.UnmarshalOptions{RecursionLimit: maxDepth}).Unmarshal(encoded, tree); err != nil {
		return nil, pgerr.TooDeep() // nothing else can be wrong with what the library has just written
	}
	return tree, nil
}

// reserveNodes checks the memory for a text of many short items, which takes far more than TreeBytes.
func reserveNodes(sql string) error {
	if len(sql) < Slow {
		return nil
	}
	const bytesPerNode = 300
	var nodes int64
	for i := 0; i < len(sql); i++ {
		if end := skipInert(sql, i); end > i {
			i = end - 1
		} else if c := sql[i]; c == ',' || c == ';' || sqlscan.IsOperator(c) {
			nodes++
		}
	}
	return budget.Check(bytesPerNode * nodes)
}

// Position turns a byte offset of the parse tree into the 1-based character
// position that errors report.
func Position(sql string, offset int) int {
	if offset < 0 || offset > len(sql) {
		return 0
	}
	return utf8.RuneCountInString(sql[:offset]) + 1
}

// Positions is Position for who asks often. It counts from the offset that was asked for last, so that a walk through a long text
// takes no longer than the text is.
type Positions struct {
	sql            string
	offset, before int // so many characters are before the offset
}

// Of is Position.
func (p *Positions) Of(sql string, offset int) int {
	if offset < 0 || offset > len(sql) {
		return 0
	}
	if p.sql != sql {
		*p = Positions{sql: sql}
	}
	if offset < len(sql) && !utf8.RuneStart(sql[offset]) {
		return Position(sql, offset)
	}
	if offset >= p.offset {
		p.before += utf8.RuneCountInString(sql[p.offset:offset])
	} else {
		p.before -= utf8.RuneCountInString(sql[offset:p.offset])
	}
	p.offset = offset
	return p.before + 1
}
