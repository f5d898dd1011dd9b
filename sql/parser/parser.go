// Package parser turns SQL text into PostgreSQL's own parse tree.
//
// It uses libpg_query, which has the grammar of PostgreSQL 17; the tree's types are in package pg_query. The library is
// designed for tools rather than servers, so only this package calls it, and works around its limits:
//
//	P1  It has no stack guard, and a C stack overflow would crash the process. Deeply nested texts are parsed on a
//	    large stack, and even deeper ones fail with 54001 (stack.go, parse.c).
//	P2  A tree has at most maxDepth levels, so recursive functions can walk it safely.
//	P3  Its errors have no SQLSTATE; errors.go derives it.
//	P4  Words that became keywords after PostgreSQL 15 are identifiers, except in ParseAt (words.c).
//	P5  It ends a string literal at a comment between its parts (skip.go), and its Go API cannot turn off
//	    standard_conforming_strings (backslash.go). Such texts are rewritten before parsing.
//	P6  Its nodes are large. The rows of a very long VALUES stay text, and must be read by Rows (packed_rows.go).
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
	Text  string // without the semicolon and surrounding white space
	Start int    // byte offset of Text in the whole text
}

// maxDepth bounds the tree, in messages within messages: a level of an expression takes two or three.
const maxDepth = 30_000

// TreeBytes is the approximate peak memory for parsing each byte of a long text.
const TreeBytes = 32

// copies replaces TreeBytes for the parts of a text that get no nodes.
const copies = 4

// TreeSize estimates the memory that parsing a text takes. A long literal or comment is one node, which is only copied.
func TreeSize(sql string) int {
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

// Slow is the length from which parsing may take noticeable time. Callers abandon that work if they are cancelled.
const Slow = 64 << 10

// Parse parses a text of any number of statements.
func Parse(sql string) ([]Statement, error) { return parse(sql, "") }

// parse implements Parse. mark is empty or allKeywordsMark.
func parse(sql, mark string) ([]Statement, error) {
	size := max(TreeSize(sql)-(TreeBytes-copies)*packedBytes(sql), copies*len(sql))
	if err := budget.Check(int64(size)); err != nil {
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

// treeOf17 parses a text with the unmodified grammar of PostgreSQL 17.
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
		return nil, pgerr.TooDeep() // the library's own output can be invalid only by its depth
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

// Positions is a faster Position for repeated calls. It counts from the previous offset, so a pass through a long text takes
// linear time.
type Positions struct {
	sql            string
	offset, before int // before is the number of characters before offset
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
