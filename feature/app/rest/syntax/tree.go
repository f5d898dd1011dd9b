// Package syntax parses PostgREST's query strings. It knows nothing of the catalog, and takes time linear in the input.
package syntax

import "net/url"

// Limits of a query string.
const (
	MaxLength = 16 << 10
	MaxDepth  = 16 // of embeddings, logic trees and JSON paths
	MaxEmbeds = 64
)

// NoLimit is the Limit of a Node that has none.
const NoLimit = -1

// Query is a parsed query string.
type Query struct {
	Node
	Columns, OnConflict []string
	// Arguments are the parameters of a function call that are not filters.
	Arguments url.Values
}

// Node says what to read from the requested resource, or from an embedded one.
type Node struct {
	Select        []Item
	Where         []Condition
	Order         []Order
	Offset, Limit int64
}

// SelectsAll reports whether the select list is a lone asterisk.
func (n *Node) SelectsAll() bool { return len(n.Select) == 1 && n.Select[0].Star }

// Embedded returns the embedding of an alias, or else of a name, or nil.
func (n *Node) Embedded(name string) (found *Embed) {
	for _, item := range n.Select {
		switch {
		case item.Embed == nil:
		case item.Key() == name:
			return item.Embed
		case item.Name == name && found == nil:
			found = item.Embed
		}
	}
	return found
}

// Field is a column with an optional JSON path.
type Field struct {
	Name string
	Path []Step
}

// Step is one arrow of a JSON path.
type Step struct {
	Key           string
	Index, AsText bool
}

// Item is an element of a select list. count() has no Name.
type Item struct {
	Field
	Star                     bool
	Alias, Cast              string
	Aggregate, AggregateCast string
	Embed                    *Embed
}

// Key returns the item's name in the response.
func (i Item) Key() string {
	if i.Alias != "" {
		return i.Alias
	}
	if i.Aggregate != "" {
		return i.Aggregate
	}
	key := i.Name
	for _, step := range i.Path {
		if !step.Index {
			key = step.Key
		}
	}
	return key
}

// Embed is an embedded resource.
type Embed struct {
	Node
	Target, Hint  string
	Inner, Spread bool
}

// Condition is a filter, or with the Operator "and" or "or" a list of Operands.
type Condition struct {
	Field
	Not      bool
	Operator string
	// Modifier is "any", "all" or a text search configuration.
	Modifier string
	Value    string
	List     []string // of the operator "in"
	Operands []Condition
}

// Order is a sort key, which is of an embedded resource if Embed is set.
type Order struct {
	Field
	Embed                             string
	Descending, NullsFirst, NullsLast bool
}
