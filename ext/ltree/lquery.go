package ltree

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// A query is stored as its text. It is a pattern for each of some labels in a row.
type query []pattern

// pattern takes labels that are one of its words, or with not none of them; without words it takes all.
type pattern struct {
	words     []word
	not       bool
	counted   bool // it says how many labels it takes, and is no *
	low, high int
}

// plain is a pattern that takes one label, and only one.
func (p *pattern) plain() bool {
	return len(p.words) == 1 && !p.not && !p.counted && p.words[0] == word{text: p.words[0].text}
}

// queryReader takes the text of a query apart.
type queryReader struct {
	text string
	at   int // in text
	char int // the number of the next character, for messages
}

func (r *queryReader) ended() bool { return r.at == len(r.text) }

// past reads a sign if it is the next.
func (r *queryReader) past(sign byte) bool {
	if r.ended() || r.text[r.at] != sign {
		return false
	}
	r.at++
	r.char++
	return true
}

// wrong is the error at the next character.
func (r *queryReader) wrong() error {
	if r.ended() {
		return pgerr.New(pgerr.SyntaxError, "lquery syntax error").WithDetail("Unexpected end of input.")
	}
	return wrongAt("lquery", r.char)
}

func parseQuery(text string) (query, error) {
	if n := strings.Count(text, ".") + 1; n > mostLabels {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "number of lquery items (%d) exceeds the maximum allowed (%d)", n, mostLabels)
	}
	r := &queryReader{text: text, char: 1}
	var q query
	for {
		p, err := r.pattern()
		if err != nil {
			return nil, err
		}
		if q = append(q, p); r.ended() {
			break
		}
		if !r.past('.') {
			return nil, r.wrong()
		}
	}
	for i := range q {
		if err := q[i].fits(); err != nil {
			return nil, err
		}
	}
	return q, nil
}

func (r *queryReader) pattern() (p pattern, err error) {
	if r.past('*') {
		p.high = mostLabels
		if r.past('{') {
			err = r.counts(&p)
		}
		return p, err
	}
	p.low, p.high = 1, 1
	p.not = r.past('!')
	for {
		if len(p.words) == mostLabels {
			return p, pgerr.New(pgerr.ProgramLimitExceeded, "lquery level has too many variants").
				WithDetail("Number of variants exceeds the maximum allowed (%d).", mostLabels)
		}
		w, err := r.word(p.not && p.words == nil)
		if err != nil {
			return p, err
		}
		if p.words = append(p.words, w); !r.past('|') {
			break
		}
	}
	if r.past('{') {
		p.counted, p.low = true, 0
		err = r.counts(&p)
	}
	return p, err
}

// word reads a word with its signs. Behind a ! there may be signs alone, which is said to be an empty label.
func (r *queryReader) word(behindNot bool) (w word, err error) {
	start := r.at
	for _, c := range r.text[start:] {
		if !isLabel(c) {
			break
		}
		r.at += len(string(c))
		r.char++
	}
	w.text = r.text[start:r.at]
	end := r.char
	for w.text != "" || behindNot {
		if r.ended() || strings.IndexByte(signs, r.text[r.at]) < 0 {
			break
		}
		w.sign(r.text[r.at])
		r.at++
		r.char++
	}
	switch {
	case !r.ended() && strings.IndexByte("|{.", r.text[r.at]) < 0:
		return w, r.wrong()
	case w.text == "" && behindNot:
		return w, wrongAt("lquery", end).WithDetail("Empty labels are not allowed.")
	case w.text == "":
		return w, r.wrong()
	}
	return w, fits(w.text, end)
}

// counts reads how often a pattern may be met, behind the {: n, n,m, n, or ,m. A limit that is not there is none.
func (r *queryReader) counts(p *pattern) error {
	limit := func(name string) (int, error) {
		digits := 0
		for digits < len(r.text)-r.at && ctype.IsDigit(rune(r.text[r.at+digits])) {
			digits++
		}
		n, _ := strconv.ParseInt(r.text[r.at:r.at+digits], 10, 64)
		if limit := int32(n); limit < 0 || limit > mostLabels {
			return 0, pgerr.New(pgerr.ProgramLimitExceeded, "lquery syntax error").
				WithDetail("%s limit (%d) exceeds the maximum allowed (%d), at character %d.", name, limit, mostLabels, r.char)
		}
		r.at += digits
		r.char += digits
		return int(int32(n)), nil
	}
	digit := func() bool { return !r.ended() && ctype.IsDigit(rune(r.text[r.at])) }
	var err error
	p.high = mostLabels
	lower := digit()
	if lower {
		if p.low, err = limit("Low"); err != nil {
			return err
		}
	}
	if lower && r.past('}') {
		p.high = p.low
		return nil
	}
	if !r.past(',') {
		return r.wrong()
	}
	if digit() {
		at := r.char
		if p.high, err = limit("High"); err != nil {
			return err
		}
		if p.low > p.high {
			return pgerr.New(pgerr.SyntaxError, "lquery syntax error").
				WithDetail("Low limit (%d) is greater than high limit (%d), at character %d.", p.low, p.high, at)
		}
	}
	if !r.past('}') {
		return r.wrong()
	}
	return nil
}

// fits checks the size that PostgreSQL would store the pattern in.
func (p *pattern) fits() error {
	size := 16
	for _, w := range p.words {
		size += 8 + (len(w.text)+7)&^7
	}
	if size > math.MaxUint16 {
		return pgerr.New(pgerr.ProgramLimitExceeded, "lquery level is too large").
			WithDetail("Total size of level exceeds the maximum allowed (%d bytes).", math.MaxUint16)
	}
	return nil
}

func readQuery(text string) (string, error) {
	q, err := parseQuery(text)
	if err != nil {
		return "", err
	}
	var b []byte
	for i, p := range q {
		if i > 0 {
			b = append(b, '.')
		}
		b = p.append(b)
	}
	return string(b), nil
}

func writeText(dst []byte, v string) []byte { return append(dst, v...) }

func (p *pattern) append(b []byte) []byte {
	if p.not {
		b = append(b, '!')
	}
	for i, w := range p.words {
		if i > 0 {
			b = append(b, '|')
		}
		b = w.append(b)
	}
	if p.words == nil {
		b = append(b, '*')
	}
	limit := func(sign byte, n int, there bool) {
		if b = append(b, sign); there {
			b = strconv.AppendInt(b, int64(n), 10)
		}
	}
	switch {
	case !p.counted && p.words != nil, p.words == nil && p.low == 0 && p.high == mostLabels:
		return b
	case p.low == p.high:
		limit('{', p.low, true)
	default:
		limit('{', p.low, p.low > 0)
		limit(',', p.high, p.high < mostLabels)
	}
	return append(b, '}')
}

// takes tells whether a label is one of those that the pattern is for.
func (p *pattern) takes(label string) bool {
	if slices.ContainsFunc(p.words, func(w word) bool { return w.takes(label) }) {
		return !p.not
	}
	return p.not || p.words == nil
}

// matches tells whether the patterns take all labels of a tree.
func (q query) matches(c *function.Call, tree string) (bool, error) {
	list := labels(tree)
	for len(q) > 0 && q[0].plain() { // most begin so
		if len(list) == 0 || list[0] != q[0].words[0].text {
			return false, nil
		}
		q, list = q[1:], list[1:]
	}
	if len(q) == 0 || len(q) == 1 && q[0].words == nil && q[0].low == 0 && q[0].high >= len(list) {
		return len(q) > 0 || len(list) == 0, nil
	}
	// until[i] counts the places before i up to which the patterns so far take the labels.
	until, next := make([]int, len(list)+2), make([]int, len(list)+2)
	for i := range until[1:] {
		until[i+1] = 1
	}
	for k := range q {
		if k%64 == 63 { // this may take long
			if err := c.Env.Interrupt(); err != nil {
				return false, err
			}
		}
		p, taken := &q[k], 0 // how many labels before a place it takes
		for i := range len(list) + 1 {
			if i > 0 && until[i] > 0 && p.takes(list[i-1]) {
				taken++
			} else {
				taken = 0
			}
			next[i+1] = next[i]
			if low, high := i-min(taken, p.high), i-p.low; low <= high && until[high+1] > until[low] {
				next[i+1]++
			}
		}
		if until, next = next, until; until[len(list)+1] == 0 {
			return false, nil
		}
	}
	return until[len(list)+1] > until[len(list)], nil
}

func matching(v *vector.Vector, i int) (demand, error) {
	q, err := parseQuery(strings.Clone(v.String(i)))
	return q.matches, err
}

func matchingAny(v *vector.Vector, i int) (demand, error) {
	list, err := elements(v, i)
	if err != nil || len(list) == 0 {
		return nil, err
	}
	queries := make([]query, len(list))
	for k, text := range list {
		if queries[k], err = parseQuery(strings.Clone(text)); err != nil {
			return nil, err
		}
	}
	return func(c *function.Call, tree string) (bool, error) {
		for _, q := range queries {
			if found, err := q.matches(c, tree); found || err != nil {
				return found, err
			}
		}
		return false, nil
	}, nil
}
