package jsonpath

import "slices"

// Demand is a necessary condition for a path to find anything in a document: a key, a scalar, or a conjunction or disjunction
// of other demands. An empty conjunction matches every document.
type Demand struct {
	Key    string
	Single bool   // it is Key
	Scalar []byte // or this jsonb
	At     Place  // its location in the document
	Any    bool
	Of     []Demand
}

// Place is what is known about the location of items in a document.
type Place struct {
	Keys   []string // that lead to them, through any number of arrays
	Known  bool     // no other keys do
	stored bool     // the items are values of the document, and not computed
}

var top = Place{Known: true, stored: true}

// Demand returns the necessary condition for a path to find an item or, as a predicate, to be true.
func (p *Path) Demand(condition bool) Demand {
	switch {
	case !p.first.asks():
		d, _ := p.first.items(Place{})
		return d
	case condition:
		return p.first.holds(Place{})
	}
	return Demand{} // a condition always has a value
}

// asks reports whether a node is a predicate.
func (n *node) asks() bool {
	return n.next == nil && (n.kind >= and && n.kind <= greaterEqual)
}

// items returns the demand for a value expression to have an item, and the location of its items. here is the location of @.
func (n *node) items(here Place) (d Demand, at Place) {
	for ; n != nil; n = n.next {
		switch n.kind {
		case root:
			at = top
		case current:
			at = here
		case add, subtract, multiply, divide, modulo, plus, minus:
			left, _ := n.left.items(here)
			right, _ := n.right.items(here)
			d.Of = append(d.Of, left, right)
		case member:
			d.Of, at.Keys = append(d.Of, Demand{Key: n.text, Single: true}), append(slices.Clip(at.Keys), n.text)
		case anyElement, elements:
		case anyMember, anyLevel:
			at.Known = false
		case filter:
			d.Of = append(d.Of, n.left.holds(at))
		default:
			if at = (Place{}); n.kind == method && n.text == "keyvalue" { // it creates new objects
				return d, at
			}
		}
	}
	return d, at
}

// holds returns the demand for a predicate to be true. A comparison with an empty sequence is not true.
func (n *node) holds(here Place) Demand {
	switch n.kind {
	case and, or:
		return Demand{Any: n.kind == or, Of: []Demand{n.left.holds(here), n.right.holds(here)}}
	case exists, startsWith, likeRegex, equal, notEqual, less, lessEqual, greater, greaterEqual:
		left, leftAt := n.left.items(here)
		right, rightAt := n.right.items(here)
		d := Demand{Of: []Demand{left, right}}
		if n.kind == equal {
			d.Of = append(d.Of, n.right.lying(leftAt), n.left.lying(rightAt))
		}
		return d
	}
	return Demand{}
}

// lying returns the demand that a literal occurs at a location. Other values demand nothing.
func (n *node) lying(at Place) Demand {
	if !at.stored || n.kind > stringValue || n.next != nil {
		return Demand{}
	}
	return Demand{Scalar: n.literal(), At: at}
}
