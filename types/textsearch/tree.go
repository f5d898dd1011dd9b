package textsearch

import "slices"

// simplify removes stop words, and operators that are left with one operand. A phrase keeps the distances between the remaining
// words: before and behind are what its left and right neighbors must add to theirs. They are equal for a subtree that is
// removed entirely.
func (n *Node) simplify() (out *Node, before, behind int) {
	switch n.Op {
	case Word:
		return n, 0, 0
	case Stop:
		return nil, 0, 0
	case Not:
		right, before, behind := n.Right.simplify()
		if right == nil {
			return nil, before, behind
		}
		return NewNode(Not, 0, nil, right), before, behind
	}
	left, beforeLeft, behindLeft := n.Left.simplify()
	right, beforeRight, behindRight := n.Right.simplify()
	phrase := n.Op == Phrase
	switch {
	case left == nil && right == nil && phrase:
		gone := beforeLeft + n.Distance + beforeRight
		return nil, gone, gone
	case left == nil && right == nil:
		gone := max(beforeLeft, beforeRight)
		return nil, gone, gone
	case left == nil && phrase:
		return right, beforeLeft + n.Distance + beforeRight, behindRight
	case left == nil:
		return right, beforeRight, behindRight
	case right == nil && phrase:
		return left, beforeLeft, behindLeft + n.Distance + behindRight
	case right == nil:
		return left, beforeLeft, behindLeft
	case phrase:
		return NewNode(Phrase, n.Distance+behindLeft+beforeRight, left, right), beforeLeft, behindRight
	}
	return NewNode(n.Op, 0, left, right), 0, 0
}

// Indexable is the part of a query that an index can answer: what is negated counts as always true. It is
// nil if nothing is left.
func (n *Node) Indexable() Query {
	if n == nil || n.Op == Word {
		return n
	}
	if n.Op == Not {
		return nil
	}
	left, right := n.Left.Indexable(), n.Right.Indexable()
	switch {
	case left != nil && right != nil:
		return NewNode(n.Op, n.Distance, left, right)
	case n.Op == Or:
		return nil
	case left != nil:
		return left
	}
	return right
}

// Each visits the nodes with words, right operands first.
func (n *Node) Each(visit func(word *Node)) {
	switch {
	case n == nil:
	case n.Op == Word:
		visit(n)
	default:
		n.Right.Each(visit)
		n.Left.Each(visit)
	}
}

// Words are the words of a query, in order and each once.
func (n *Node) Words() []string {
	var words []string
	n.Each(func(n *Node) { words = append(words, n.Word) })
	slices.Sort(words)
	return slices.Compact(words)
}

// flat is a query in which nested ANDs and ORs are flattened and their operands sorted, so that subsets can be matched. For
// other operators, the first operand is the right one.
type flat struct {
	node *Node // a word, or the operator alone
	of   []*flat
	done bool // by Rewrite: it is not looked into again
}

func (n *Node) flatten() *flat {
	f := &flat{node: n}
	if n.Op == Word {
		return f
	}
	f.of = []*flat{n.Right.flatten()}
	if n.Op != Not {
		f.of = append(f.of, n.Left.flatten())
	}
	f.settle()
	return f
}

// settle takes in the operands of operands that do the same, and sorts.
func (f *flat) settle() {
	if f.node.Op != And && f.node.Op != Or {
		return
	}
	var of []*flat
	for _, o := range f.of {
		if o.node.Op == f.node.Op {
			of = append(of, o.of...)
		} else {
			of = append(of, o)
		}
	}
	f.of = of
	slices.SortFunc(f.of, (*flat).compare)
}

func (f *flat) compare(g *flat) int {
	a, b := f.node, g.node
	switch {
	case a.Op == Word && b.Op == Word:
		return compareWords(a.Word, b.Word)
	case a.Op == Word:
		return 1
	case b.Op == Word:
		return -1
	case a.Op != b.Op:
		return int(b.Op) - int(a.Op)
	case len(f.of) != len(g.of):
		return len(g.of) - len(f.of)
	}
	for i := range f.of {
		if c := f.of[i].compare(g.of[i]); c != 0 {
			return c
		}
	}
	return b.Distance - a.Distance
}

// tree is the reverse of flatten.
func (f *flat) tree() *Node {
	if f.node.Op == Word {
		return f.node
	}
	out := f.of[0].tree()
	if f.node.Op == Not {
		return NewNode(Not, 0, nil, out)
	}
	for i, o := range f.of[1:] {
		if i == 0 {
			out = NewNode(f.node.Op, f.node.Distance, o.tree(), out)
		} else { // the rest is taken from the end
			out = NewNode(f.node.Op, f.node.Distance, f.of[len(f.of)-i].tree(), out)
		}
	}
	return out
}

// Sorted is a query as Rewrite leaves it.
func (n *Node) Sorted() Query {
	if n == nil {
		return nil
	}
	return n.flatten().tree()
}

// Rewrite replaces each subquery that equals target by another query, or removes it if that is nil.
func (n *Node) Rewrite(target, by Query) Query {
	if n == nil || target == nil {
		return n
	}
	if f := n.flatten().replace(target.flatten(), by); f != nil {
		return f.tree()
	}
	return nil
}

func (f *flat) replace(target *flat, by Query) *flat {
	if f = f.match(target, by); f == nil || f.done || f.node.Op == Word {
		return f
	}
	of := f.of[:0]
	for _, o := range f.of {
		if o = o.replace(target, by); o != nil {
			of = append(of, o)
		}
	}
	switch f.of = of; {
	case len(of) == 0:
		return nil
	case len(of) == 1 && f.node.Op != Not:
		return of[0]
	}
	return f
}

// match replaces the node itself, or those of its operands that the target has.
func (f *flat) match(target *flat, by Query) *flat {
	if f.done || f.node.Op != target.node.Op {
		return f
	}
	replacement := func() *flat {
		if by == nil {
			return nil
		}
		r := by.plain()
		r.done = true
		return r
	}
	if len(f.of) == len(target.of) {
		if f.compare(target) == 0 {
			return replacement()
		}
		return f
	}
	var rest []*flat
	at := 0
	for _, o := range f.of {
		if at < len(target.of) {
			c := o.compare(target.of[at])
			if c == 0 {
				at++
				continue
			}
			if c > 0 {
				return f
			}
		}
		rest = append(rest, o)
	}
	if at < len(target.of) {
		return f
	}
	if r := replacement(); r != nil {
		rest = append(rest, r)
	}
	f.of = rest
	f.sort()
	return f
}

// sort puts the operands in order, also those of operands.
func (f *flat) sort() {
	for _, o := range f.of {
		o.sort()
	}
	if f.node.Op == And || f.node.Op == Or {
		slices.SortFunc(f.of, (*flat).compare)
	}
}

// plain is flatten without taking anything together.
func (n *Node) plain() *flat {
	f := &flat{node: n}
	if n.Op != Word {
		f.of = []*flat{n.Right.plain()}
		if n.Op != Not {
			f.of = append(f.of, n.Left.plain())
		}
	}
	return f
}
