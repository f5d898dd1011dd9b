package xpath

import (
	"slices"

	"datapunk/types/xml"
)

// axis is the direction of a step.
type axis uint8

const (
	child axis = iota
	attribute
	self
	parent
	ancestor
	ancestorOrSelf
	descendant
	descendantOrSelf
	following
	followingSibling
	preceding
	precedingSibling
	namespace
)

var axes = map[string]axis{"child": child, "attribute": attribute, "self": self, "parent": parent, "ancestor": ancestor,
	"ancestor-or-self": ancestorOrSelf, "descendant": descendant, "descendant-or-self": descendantOrSelf, "following": following,
	"following-sibling": followingSibling, "preceding": preceding, "preceding-sibling": precedingSibling, "namespace": namespace}

// test is a node test, which selects among the nodes of an axis.
type test struct {
	kind         testKind
	prefix, name string
}

type testKind uint8

const (
	named testKind = iota
	anyName
	anyNode
	anyText
	anyComment
	anyInstruction
)

type step struct {
	axis       axis
	test       test
	predicates []expression
}

// location is a location path: steps from a node, or from the result of an expression.
type location struct {
	from  expression // nil means the context node
	steps []step
}

type root struct{}

func (root) eval(at place) (Value, error) {
	n := at.node
	for n.Parent != nil {
		n = n.Parent
	}
	return Value{Nodes: []*xml.Node{n}}, nil
}

// shorten makes //name one step, where that is the same: without predicates, which count from each parent.
func (l *location) shorten() {
	for i := 0; i+1 < len(l.steps); i++ {
		s, next := l.steps[i], l.steps[i+1]
		if s.axis == descendantOrSelf && s.test.kind == anyNode && len(s.predicates) == 0 && next.axis == child && len(next.predicates) == 0 {
			next.axis = descendant
			l.steps = slices.Replace(l.steps, i, i+2, next)
		}
	}
}

func (l *location) eval(at place) (Value, error) {
	nodes := []*xml.Node{at.node}
	if l.from != nil {
		v, err := l.from.eval(at)
		if err != nil {
			return v, err
		}
		if v.Kind != Nodes {
			return v, badType
		}
		nodes = v.Nodes
	}
	for i := range l.steps {
		var err error
		if nodes, err = at.run.take(&l.steps[i], nodes); err != nil {
			return Value{}, err
		}
	}
	return Value{Nodes: nodes}, nil
}

// take makes one step from each of some nodes.
func (r *run) take(s *step, from []*xml.Node) ([]*xml.Node, error) {
	uri, known := r.uri(s.test.prefix)
	if !known {
		return nil, noPrefix
	}
	var all []*xml.Node
	for _, n := range from {
		first := len(all)
		looked := 0
		r.along(s.axis, n, func(c *xml.Node) {
			if looked++; s.test.takes(s.axis, c, uri) {
				all = append(all, c)
			}
		})
		if err := r.look(looked + 1); err != nil {
			return nil, err
		}
		kept, err := r.filter(all[first:], s.predicates)
		if err != nil {
			return nil, err
		}
		all = all[:first+len(kept)]
	}
	return sorted(all), nil
}

// uri finds the namespace of a prefix.
func (r *run) uri(prefix string) (string, bool) {
	switch prefix {
	case "":
		return "", true
	case "xml":
		return "http://www.w3.org/XML/1998/namespace", true
	}
	uri, ok := r.spaces[prefix]
	return uri, ok
}

// filter keeps the nodes that satisfy all predicates, in place. A numeric predicate selects a position.
func (r *run) filter(nodes []*xml.Node, predicates []expression) ([]*xml.Node, error) {
	for _, p := range predicates {
		size := len(nodes)
		kept := nodes[:0]
		for i, n := range nodes {
			v, err := p.eval(place{r, n, i + 1, size})
			if err != nil {
				return nil, err
			}
			if v.Kind == Number && v.Number == float64(i+1) || v.Kind != Number && v.truth() {
				kept = append(kept, n)
			}
		}
		nodes = kept
	}
	return nodes, nil
}

func (t *test) takes(a axis, n *xml.Node, uri string) bool {
	switch t.kind {
	case anyNode:
		return n.Kind != xml.Doctype && n.Kind != xml.Reference
	case anyText:
		return n.Kind == xml.Text || n.Kind == xml.CDATA
	case anyComment:
		return n.Kind == xml.Comment
	case anyInstruction:
		return n.Kind == xml.Instruction && (t.name == "" || t.name == n.Name)
	}
	principal := xml.Element
	switch a {
	case attribute:
		principal = xml.Attribute
	case namespace:
		return t.prefix == "" && (t.kind == anyName || t.name == n.Name)
	}
	if n.Kind != principal || t.kind == named && t.name != n.Name {
		return false
	}
	return t.kind == anyName && t.prefix == "" || n.Space == uri
}

// along calls fn for the nodes of an axis, the nearest first.
func (r *run) along(a axis, n *xml.Node, fn func(*xml.Node)) {
	leaf := n.Kind == xml.Attribute || n.Kind == xml.Namespace
	switch a {
	case child:
		for _, c := range n.Children {
			fn(c)
		}
	case attribute:
		for _, c := range n.Attributes {
			fn(c)
		}
	case self:
		fn(n)
	case parent:
		if n.Parent != nil {
			fn(n.Parent)
		}
	case ancestorOrSelf, ancestor:
		if a == ancestor {
			n = n.Parent
		}
		for ; n != nil; n = n.Parent {
			fn(n)
		}
	case descendantOrSelf:
		fn(n)
		below(n, fn)
	case descendant:
		below(n, fn)
	case followingSibling:
		if n.Parent != nil && !leaf {
			for _, c := range n.Parent.Children[n.Place+1:] {
				fn(c)
			}
		}
	case precedingSibling:
		if n.Parent != nil && !leaf {
			for _, c := range slices.Backward(n.Parent.Children[:n.Place]) {
				fn(c)
			}
		}
	case following:
		if leaf {
			n = n.Parent
		}
		for ; n.Parent != nil; n = n.Parent {
			for _, c := range n.Parent.Children[n.Place+1:] {
				fn(c)
				below(c, fn)
			}
		}
	case preceding:
		if leaf {
			n = n.Parent
		}
		for ; n.Parent != nil; n = n.Parent {
			for _, c := range slices.Backward(n.Parent.Children[:n.Place]) {
				above(c, fn)
			}
		}
	case namespace:
		if n.Kind == xml.Element {
			for _, c := range r.namespaces(n) {
				fn(c)
			}
		}
	}
}

// below calls fn for the descendants of a node, in document order.
func below(n *xml.Node, fn func(*xml.Node)) {
	for _, c := range n.Children {
		fn(c)
		below(c, fn)
	}
}

// above calls fn for a node and its descendants, in reverse document order.
func above(n *xml.Node, fn func(*xml.Node)) {
	for _, c := range slices.Backward(n.Children) {
		above(c, fn)
	}
	fn(n)
}

// namespaces returns the namespace nodes in scope for an element: that of the prefix xml, and then the declared ones, outermost
// and last declared first.
func (r *run) namespaces(n *xml.Node) []*xml.Node {
	if list, ok := r.made[n]; ok {
		return list
	}
	seen := map[string]bool{}
	var list []*xml.Node
	for e := n; e != nil; e = e.Parent {
		for _, s := range e.Spaces {
			if !seen[s.Name] {
				list = append(list, &xml.Node{Kind: xml.Namespace, Name: s.Name, Value: s.Value, Parent: n, Order: n.Order})
			}
			seen[s.Name] = true
		}
	}
	uri, _ := r.uri("xml")
	list = append(list, &xml.Node{Kind: xml.Namespace, Name: "xml", Value: uri, Parent: n, Order: n.Order})
	slices.Reverse(list)
	r.made[n] = list
	return list
}
