package textsearch

import (
	"slices"
	"strings"
)

// Known is a three-valued match result. Without positions, it may be unknown whether a phrase matches.
type Known int8

// The answers.
const (
	No Known = iota
	Maybe
	Yes
)

// Spots has the distinct, ascending positions at which a subquery matches or, with Except, does not match. Width is the number
// of words by which the match starts before its position.
type Spots struct {
	At     []int
	Except bool
	Width  int
}

// Finder reports whether a query's word is present and, if where is set, at which positions.
type Finder func(word *Node, where bool) (Spots, Known)

// Matches reports whether a document matches a query.
func (d Document) Matches(q Query) bool { return q.Holds(d.finder) }

// finder is the Finder of a document. A lexeme without positions has no known weight, and matches any.
func (d Document) finder(word *Node, where bool) (Spots, Known) {
	i, found := d.Find(word.Word)
	var at []int
	known := No
	for ; i < len(d) && (found || word.Prefix && strings.HasPrefix(d[i].Word, word.Word)); i++ {
		places := d[i].Places
		switch {
		case len(places) == 0 && where:
			return Spots{}, Maybe
		case len(places) == 0:
			return Spots{}, Yes
		}
		for k := range places.Len() {
			if p := places.At(k); word.Weights == 0 || word.Weights>>p.Weight()&1 > 0 {
				if known = Yes; !where {
					return Spots{}, Yes
				}
				at = append(at, p.Position())
			}
		}
		if found = false; !word.Prefix {
			break
		}
	}
	if word.Prefix {
		slices.Sort(at)
		at = slices.Compact(at)
	}
	return Spots{At: at}, known
}

// Holds evaluates a query with a Finder. An empty query does not match, nor does a phrase whose words' positions are unknown.
func (n *Node) Holds(find Finder) bool {
	if n == nil {
		return false
	}
	switch n.Op {
	case Word:
		_, known := find(n, false)
		return known != No
	case Not:
		return !n.Right.Holds(find)
	case And:
		return n.Left.Holds(find) && n.Right.Holds(find)
	case Or:
		return n.Left.Holds(find) || n.Right.Holds(find)
	}
	_, known := n.spots(find)
	return known == Yes
}

// spots matches a subquery within a phrase. A match has the position of its last word, so none is negative. The narrower
// operand of AND and OR is aligned with the end of the wider one.
func (n *Node) spots(find Finder) (Spots, Known) {
	if n.Op == Word {
		return find(n, true)
	}
	right, inRight := n.Right.spots(find)
	if n.Op == Not {
		switch {
		case inRight == Maybe:
			return Spots{}, Maybe
		case inRight == No:
			return Spots{Except: true}, Yes
		}
		right.Except = !right.Except
		return right.orNone()
	}
	left, inLeft := n.Left.spots(find)
	if n.Op == Or {
		if inLeft == No && inRight == No {
			return Spots{}, No
		}
	} else if inLeft == No || inRight == No {
		return Spots{}, No
	}
	if inLeft == Maybe || inRight == Maybe {
		return Spots{}, Maybe
	}
	if inLeft == No {
		left = Spots{}
	}
	if inRight == No {
		right = Spots{}
	}
	var out Spots
	moveLeft, moveRight := 0, 0
	if n.Op == Phrase {
		out.Width = n.Distance + left.Width + right.Width
		moveLeft = n.Distance + right.Width
	} else {
		out.Width = max(left.Width, right.Width)
		moveLeft, moveRight = out.Width-left.Width, out.Width-right.Width
	}
	// By de Morgan's laws each case is a selection from the merged positions.
	want := func(inLeft, inRight bool) bool { return inLeft != left.Except && inRight != right.Except }
	if n.Op == Or {
		want = func(inLeft, inRight bool) bool { return inLeft != left.Except || inRight != right.Except }
	}
	out.Except = want(false, false)
	a, b := left.At, right.At
	for len(a) > 0 || len(b) > 0 {
		inLeft := len(b) == 0 || len(a) > 0 && a[0]+moveLeft <= b[0]+moveRight
		inRight := len(a) == 0 || len(b) > 0 && b[0]+moveRight <= a[0]+moveLeft
		at := 0
		if inLeft {
			at, a = a[0]+moveLeft, a[1:]
		}
		if inRight {
			at, b = b[0]+moveRight, b[1:]
		}
		if want(inLeft, inRight) != out.Except {
			out.At = append(out.At, at)
		}
	}
	return out.orNone()
}

// orNone converts an empty set of positions to a non-match.
func (s Spots) orNone() (Spots, Known) {
	if len(s.At) == 0 && !s.Except {
		return Spots{}, No
	}
	return s, Yes
}
