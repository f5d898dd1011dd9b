package textsearch

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"datapunk/internal/fmath"
)

// Weights has the value of an occurrence with each weight, from D to A.
type Weights [4]float32

// DefaultWeights are PostgreSQL's.
var DefaultWeights = Weights{0.1, 0.2, 0.4, 1}

// The normalization flags, which select what a rank is divided by.
const (
	byLogLength = 1 << iota
	byLength
	byDistance
	byWords
	byLogWords
	byItself
)

// length counts the places of a document, and the lexemes without any.
func (d Document) length() (n int) {
	for _, l := range d {
		n += max(l.Places.Len(), 1)
	}
	return n
}

// matching are the lexemes that a word of a query finds, whatever their weights.
func (d Document) matching(word *Node) Document {
	from, found := d.Find(word.Word)
	to := from
	if found {
		to++
	}
	for word.Prefix && to < len(d) && strings.HasPrefix(d[to].Word, word.Word) {
		to++
	}
	return d[from:to]
}

// nodes returns the word nodes, sorted and without duplicate words.
func (n *Node) nodes() []*Node {
	var all []*Node
	n.Each(func(n *Node) { all = append(all, n) })
	slices.SortStableFunc(all, func(a, b *Node) int { return strings.Compare(a.Word, b.Word) })
	return slices.CompactFunc(all, func(a, b *Node) bool { return a.Word == b.Word })
}

// Rank implements ts_rank, which scores the frequency and weight of the words and, under AND, their proximity. It rounds where
// PostgreSQL does.
func (d Document) Rank(q Query, w Weights, method int32) float32 {
	if len(d) == 0 || q == nil {
		return 0
	}
	words := q.nodes()
	var rank float32
	if (q.Op == And || q.Op == Phrase) && len(words) > 1 {
		rank = d.rankTogether(words, w)
	} else {
		rank = d.rankApart(words, w)
	}
	if rank < 0 {
		rank = 1e-20
	}
	if method&byLogLength > 0 {
		rank = float32(float64(rank) / (fmath.Log(float64(d.length()+1)) / fmath.Log(2)))
	}
	if method&byLength > 0 {
		rank /= float32(d.length())
	}
	if method&byWords > 0 {
		rank /= float32(len(d))
	}
	if method&byLogWords > 0 {
		rank = float32(float64(rank) / (fmath.Log(float64(len(d)+1)) / fmath.Log(2)))
	}
	if method&byItself > 0 {
		rank /= rank + 1
	}
	return rank
}

// nowhere is the position assumed for a lexeme without one.
var nowhere = []Place{MaxPosition}

// list is a lexeme's places, or somewhere if it has none.
func (p Places) list(somewhere []Place) []Place {
	if len(p) == 0 {
		return somewhere
	}
	out := make([]Place, p.Len())
	for i := range out {
		out[i] = p.At(i)
	}
	return out
}

// rankTogether combines the distances between each two words.
func (d Document) rankTogether(words []*Node, w Weights) float32 {
	rank := float32(-1)
	at := make([][]Place, len(words))
	for i, word := range words {
		for _, l := range d.matching(word) {
			at[i] = l.Places.list(nowhere)
			unplaced := len(l.Places) == 0
			for k := range i {
				for _, p := range at[i] {
					for _, q := range at[k] {
						distance := max(p.Position()-q.Position(), q.Position()-p.Position())
						if distance == 0 {
							if !unplaced && &at[k][0] != &nowhere[0] {
								continue
							}
							distance = MaxPosition + 1
						}
						near := float32(math.Sqrt(float64(w[p.Weight()] * w[q.Weight()] * closeness(distance))))
						if rank < 0 {
							rank = near
						} else {
							rank = float32(1 - (1-float64(rank))*(1-float64(near)))
						}
					}
				}
			}
		}
	}
	return rank
}

// closeness is the weight of two words at a distance.
func closeness(distance int) float32 {
	if distance > 100 {
		return 1e-30
	}
	return float32(1 / (1.005 + 0.05*fmath.Exp(float64(float32(distance))/1.5-2)))
}

// rankApart adds up each word's occurrences, the heaviest in full and the others less and less.
func (d Document) rankApart(words []*Node, w Weights) float32 {
	rank := float32(0)
	for _, word := range words {
		for _, l := range d.matching(word) {
			sum, heaviest, at := float32(0), float32(-1), 0
			for i, p := range l.Places.list([]Place{0}) {
				weight := w[p.Weight()]
				sum += weight / float32((i+1)*(i+1))
				if weight > heaviest {
					heaviest, at = weight, i
				}
			}
			rest := heaviest + sum - heaviest/float32((at+1)*(at+1))
			rank = float32(float64(rank) + float64(rest)/1.64493406685) // π²/6, the limit of the sum of 1/i²
		}
	}
	return rank / float32(len(words))
}

// occurrence is a place of a document where one or more words of a query are found.
type occurrence struct {
	place Place
	index int // of the lexeme
	words []*Node
}

// RankCover implements ts_rank_cd, the cover density ranking of Clarke, Cormack and Tudhope (Relevance Ranking for One to Three
// Term Queries, 1999). It scores the shortest passages that match a query.
func (d Document) RankCover(q Query, w Weights, method int32) float32 {
	found := d.occurrences(q)
	rank, distances, last, covers := 0.0, 0.0, 0.0, 0
	for from := 0; ; {
		begin, end, ok := cover(q, found, from)
		if !ok {
			break
		}
		from = begin + 1
		inverse := 0.0
		for _, o := range found[begin : end+1] {
			inverse += 1 / float64(w[o.place.Weight()])
		}
		first, final := found[begin].place.Position(), found[end].place.Position()
		noise := final - first - (end - begin)
		if noise < 0 { // more words than positions
			noise = (end - begin) / 2
		}
		rank += float64(end-begin+1) / inverse / float64(1+noise)
		middle := float64(first+final) / 2
		if covers > 0 && middle > last {
			distances += 1 / (middle - last)
		}
		last = middle
		covers++
	}
	if len(found) == 0 {
		return 0
	}
	if method&byLogLength > 0 {
		rank /= fmath.Log(float64(d.length() + 1))
	}
	if method&byLength > 0 {
		rank /= float64(d.length())
	}
	if method&byDistance > 0 && covers > 0 && distances > 0 {
		rank /= float64(covers) / distances
	}
	if method&byWords > 0 {
		rank /= float64(len(d))
	}
	if method&byLogWords > 0 {
		rank /= fmath.Log(float64(len(d)+1)) / fmath.Log(2)
	}
	if method&byItself > 0 {
		rank /= rank + 1
	}
	return float32(rank)
}

// occurrences lists where the words of a query are, by position.
func (d Document) occurrences(q Query) []occurrence {
	var found []occurrence
	q.Each(func(n *Node) {
		first, _ := d.Find(n.Word)
		for i, l := range d.matching(n) {
			for k := range l.Places.Len() {
				if p := l.Places.At(k); n.Weights == 0 || n.Weights>>p.Weight()&1 > 0 {
					found = append(found, occurrence{p, first + i, []*Node{n}})
				}
			}
		}
	})
	slices.SortStableFunc(found, func(a, b occurrence) int {
		return cmp.Or(cmp.Compare(a.place.Position(), b.place.Position()), cmp.Compare(a.place.Weight(), b.place.Weight()), cmp.Compare(a.index, b.index))
	})
	out := found[:0]
	for _, o := range found {
		if n := len(out); n > 0 && out[n-1].place == o.place && out[n-1].index == o.index {
			out[n-1].words = append(out[n-1].words, o.words...)
		} else {
			out = append(out, o)
		}
	}
	return out
}

// cover finds the next shortest part, from begin to end, in which a query holds.
func cover(q Query, found []occurrence, from int) (begin, end int, ok bool) {
	for ; ; from++ {
		seen := sighting{}
		for end = from; ; end++ {
			if end >= len(found) {
				return 0, 0, false
			}
			seen.add(found[end])
			if q.Holds(seen.find) {
				break
			}
		}
		seen = sighting{}
		for begin = end; begin >= from; begin-- {
			seen.add(found[begin])
			if q.Holds(seen.find) {
				return begin, end, true
			}
		}
	}
}

// sighting has the positions at which each of a query's words has been seen so far.
type sighting map[*Node][]int

func (s sighting) add(o occurrence) {
	for _, word := range o.words {
		s[word] = append(s[word], o.place.Position())
	}
}

func (s sighting) find(word *Node, where bool) (Spots, Known) {
	at := s[word]
	if len(at) == 0 {
		return Spots{}, No
	}
	if !where {
		return Spots{}, Yes
	}
	at = slices.Clone(at)
	slices.Sort(at)
	return Spots{At: slices.Compact(at)}, Yes
}
