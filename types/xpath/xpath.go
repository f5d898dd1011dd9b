// Package xpath evaluates XPath 1.0 expressions on the documents of package xml. Where the standard leaves a choice, and in
// parsing and printing numbers, it follows libxml2, which PostgreSQL uses.
//
//	parse      text → nodes
//	step       the way along an axis, with tests and predicates
//	operator   or, and, =, <, +, | …
//	function   count(), string() …
//	value      node sets, texts, numbers and truth values, and what becomes of one as another
//
// Invariants: the nesting of expressions is limited (maxDepth). A parsed Path is immutable, and safe for concurrent use.
package xpath

import (
	"slices"

	"datapunk/types/xml"
)

// Fault is an error in parsing or evaluating an expression.
type Fault string

func (f Fault) Error() string { return string(f) }

// The faults.
const (
	badNumber    Fault = "Number encoding"
	openLiteral  Fault = "Unfinished literal"
	noLiteral    Fault = "Start of literal"
	badVariable  Fault = "Expected $ for variable reference"
	noVariable   Fault = "Undefined variable"
	badPredicate Fault = "Invalid predicate"
	badSyntax    Fault = "Invalid expression"
	unclosed     Fault = "Missing closing curly brace"
	noFunction   Fault = "Unregistered function"
	badOperand   Fault = "Invalid operand"
	badType      Fault = "Invalid type"
	badArity     Fault = "Invalid number of arguments"
	noPrefix     Fault = "Undefined namespace prefix"
	noSize       Fault = "Invalid context size"
	noPosition   Fault = "Invalid context position"
	tooDeep      Fault = "Recursion limit exceeded"
	tooLong      Fault = "Expression is longer than 1 MB"
)

// maxDepth limits the nesting of expressions.
const maxDepth = 1000

// Path is an expression that was read.
type Path struct{ top expression }

// expression is a part of one.
type expression interface {
	eval(at place) (Value, error)
}

// run is one evaluation.
type run struct {
	spaces    map[string]string
	interrupt func() error
	looked    int // nodes that were looked at
	made      map[*xml.Node][]*xml.Node
}

// place is the evaluation context: a node and its position. Outside of predicates the position is 0.
type place struct {
	*run
	node           *xml.Node
	position, size int
}

// Run evaluates an expression for a context node. spaces maps its prefixes to namespaces, and interrupt is called at intervals
// to check for cancellation. Nodes are returned in document order.
func (p *Path) Run(node *xml.Node, spaces map[string]string, interrupt func() error) (Value, error) {
	r := &run{spaces: spaces, interrupt: interrupt, made: map[*xml.Node][]*xml.Node{}}
	return p.top.eval(place{run: r, node: node})
}

// look counts visited nodes, and checks for cancellation at intervals.
func (r *run) look(nodes int) error {
	const often = 1 << 12
	before := r.looked / often
	if r.looked += nodes; r.looked/often == before || r.interrupt == nil {
		return nil
	}
	return r.interrupt()
}

// sorted puts nodes into the order of the document, each once.
func sorted(nodes []*xml.Node) []*xml.Node {
	order := func(a, b *xml.Node) int { return a.Order - b.Order }
	if !slices.IsSortedFunc(nodes, order) {
		slices.SortStableFunc(nodes, order)
	}
	return slices.Compact(nodes)
}
