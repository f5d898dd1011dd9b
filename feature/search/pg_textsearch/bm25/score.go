package bm25

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"datapunk/index/ranked"
	"datapunk/internal/fmath"
)

// quantize rounds a document's length down as Lucene's one-byte norms do, which pg_textsearch's scores are based on.
func quantize(length uint32) uint32 {
	const exact, significant = 24, 4
	if length < exact {
		return length
	}
	shift := max(bits.Len32(length-exact)-significant, 0)
	return exact + (length-exact)>>shift<<shift
}

func (d Document) count(lexeme string) uint32 {
	i, found := slices.BinarySearchFunc(d, lexeme, func(t Term, lexeme string) int { return strings.Compare(t.Lexeme, lexeme) })
	if !found {
		return 0
	}
	return d[i].Count
}

// Snapshot is what a search needs of a ranked.Snapshot.
type Snapshot interface {
	ranked.Reader
	Pending(fn func(rowKey, value []byte, live bool) error) error
}

// Statistics describes a corpus, which may be spread over the indexes of partitions.
type Statistics struct {
	Totals
	Pending int64
	// Frequencies counts the documents with each term of a query.
	Frequencies map[string]int64
}

// NewStatistics returns those of an empty corpus.
func NewStatistics(query Document) *Statistics {
	s := &Statistics{Frequencies: make(map[string]int64, len(query))}
	for _, t := range query {
		s.Frequencies[t.Lexeme] = 0
	}
	return s
}

// Count adds the documents of the index.
func (x *Index) Count(r Snapshot, s *Statistics) error {
	h, err := x.header(r)
	s.Documents, s.Length = s.Documents+h.Documents, s.Length+h.Length
	for lexeme := range s.Frequencies {
		in := read(r, x.termKey(lexeme))
		if in.more() {
			s.Frequencies[lexeme] += int64(in.number())
		}
		err = cmp.Or(err, in.err)
	}
	if err != nil {
		return err
	}
	return r.Pending(func(rowKey, value []byte, live bool) error {
		s.Pending++
		_, old, err := x.find(r, rowKey)
		if s.count(old, -1); live {
			s.count(x.Analyze(value), 1)
		}
		return err
	})
}

func (s *Statistics) count(d Document, sign int64) {
	s.add(d, sign)
	for _, t := range d {
		if _, wanted := s.Frequencies[t.Lexeme]; wanted {
			s.Frequencies[t.Lexeme] += sign
		}
	}
}

// IDF returns the inverse document frequency of a term of the query.
func (s *Statistics) IDF(lexeme string) float64 {
	n := float64(s.Frequencies[lexeme])
	return fmath.Log(1 + (float64(s.Documents)-n+0.5)/(n+0.5))
}

// Scorer scores documents for one query. Scores and their bounds are added in the order of terms, so they round alike.
type Scorer struct {
	terms           []weighted // the rarest first
	base, perLength float64
}

type weighted struct {
	lexeme string
	weight float64
}

// Scorer returns one with the parameters of the index. Terms that no document has do not count.
func (x *Index) Scorer(query Document, s *Statistics) *Scorer {
	k1, b := x.Options.Real("k1"), x.Options.Real("b")
	scorer := &Scorer{base: k1 * (1 - b), perLength: k1 * b / s.AverageLength()}
	for _, t := range query {
		if s.Frequencies[t.Lexeme] > 0 {
			scorer.terms = append(scorer.terms, weighted{t.Lexeme, float64(t.Count) * (k1 + 1) * s.IDF(t.Lexeme)})
		}
	}
	slices.SortStableFunc(scorer.terms, func(a, b weighted) int { return cmp.Compare(b.weight, a.weight) })
	return scorer
}

func (s *Scorer) term(t int, i impact) float32 {
	count := float64(i.count)
	return float32(s.terms[t].weight * count / (count + s.base + s.perLength*float64(i.length)))
}

// Score returns 0 for a document without any term of the query.
func (s *Scorer) Score(d Document) (score float32) {
	length := quantize(d.Length())
	for t, term := range s.terms {
		if count := d.count(term.lexeme); count > 0 {
			score += s.term(t, impact{count, length})
		}
	}
	return score
}
