// Package cypher parses openCypher with the additions of Apache AGE. Errors are raised (feature/analytics/age/raise).
package cypher

import "slices"

// Query is a sequence of clauses, or a union of several.
type Query struct {
	Parts [][]*Clause
	All   []bool // for each part after the first: UNION ALL
}

// Writes reports whether the query has an updating clause.
func (q *Query) Writes() bool {
	return slices.ContainsFunc(slices.Concat(q.Parts...), (*Clause).Writes)
}

// Clause is one step of a query. Kind is its keyword in upper case.
type Clause struct {
	Kind                             string
	Optional, Distinct, Star, Detach bool
	Patterns                         []*Pattern // MATCH, CREATE, MERGE
	Items, Order                     []Item     // WITH, RETURN, UNWIND, DELETE, and the YIELD of CALL
	Where, Skip, Limit, Call         *Expr
	Subquery                         *Query // CALL { }
	Set, OnCreate, OnMatch           []Assignment
}

// Writes reports whether the clause updates the graph.
func (c *Clause) Writes() bool {
	return slices.Contains([]string{"CREATE", "MERGE", "SET", "REMOVE", "DELETE"}, c.Kind)
}

// Item is an expression with its name or sort direction.
type Item struct {
	Expr       *Expr
	Name       string
	Descending bool
}

// Assignment merges a map into the properties of a variable, or replaces them. Null values remove properties.
type Assignment struct {
	Variable string
	Value    *Expr
	Replace  bool
}

// Pattern is a path of alternating vertices and edges.
type Pattern struct {
	Name                  string
	Elements              []*Element
	Shortest, AllShortest bool
}

// Direction is that of an edge in a pattern, read from left to right.
type Direction int

// The directions. Negation reverses one.
const (
	In Direction = iota - 1
	Any
	Out
)

// Element is a vertex or an edge of a pattern.
type Element struct {
	Name       string
	Labels     []string // alternatives
	Properties *Expr
	Exact      bool // ={...}: nested values have to be equal, and not only contained
	Direction  Direction
	Repeated   bool
	Min, Max   int64 // of a repeated edge; a negative Max is no limit
}

// Op is the kind of an expression.
type Op int

// The kinds of expressions, and the fields that they use.
const (
	Literal       Op = iota // Value
	Variable                // Name
	Parameter               // Name
	Operator                // Name, Args
	Call                    // Schema, Name, Distinct, Args; count(*) has a literal argument
	Index                   // Args: container and key
	Slice                   // Args: list, from and to
	Cast                    // Name, Args
	HasLabel                // Name, Args
	List                    // Args
	Map                     // Args: alternating keys and values
	Case                    // Args: subject or nil, pairs of WHEN and THEN, ELSE
	Comprehension           // Name: list, all, any, none or single; Bound; Args: list, condition or nil, result or nil
	Reduce                  // Bound: accumulator and element; Args: initial value, list and step
	Subquery                // Name: exists, count, collect or pattern; Query
)

// Expr is an expression.
type Expr struct {
	Op           Op
	Schema, Name string
	Value        any
	Distinct     bool
	Bound        []string
	Args         []*Expr
	Query        *Query
}
