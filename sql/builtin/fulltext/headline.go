package fulltext

import (
	"strings"

	"datapunk/index/fulltext/analyze"
	"datapunk/internal/compat"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

func headlines(t function.Table) {
	for _, kind := range []struct {
		name string
		show func(h *headline, text *vector.Vector, i int, out *vector.Vector) error
	}{
		{"", func(h *headline, text *vector.Vector, i int, out *vector.Vector) error {
			s, err := h.of(text.String(i))
			out.SetString(i, s)
			return err
		}},
		{"_jsonb", func(h *headline, text *vector.Vector, i int, out *vector.Vector) error {
			b, err := replaceTexts(text.Bytes(i), h.of)
			out.SetBytes(i, b)
			return err
		}},
		{"_json", func(h *headline, text *vector.Vector, i int, out *vector.Vector) error {
			tree, err := jsonb.ParseTree(text.String(i), true)
			if err != nil {
				return err
			}
			b, err := appendReplaced(nil, tree, h.of)
			out.SetBytes(i, b)
			return err
		}},
	} {
		for _, byID := range []bool{false, true} {
			kernel := func(minimal bool) function.Impl {
				return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
					config := types.OID(0)
					if byID {
						config, args = types.OID(loop.At[int64](args[0], i)), args[1:]
					}
					analyzer, err := configuration(c.Env, config, revised(c))
					if err != nil {
						return err
					}
					h := headline{call: c, config: analyzer, query: asked(c, args[1], i).decoded, most: 35, least: 15, short: 3, start: "<b>", stop: "</b>", between: " ... ",
						minimal: minimal}
					if len(args) > 2 {
						if err := h.choose(args[2].String(i)); err != nil {
							return err
						}
					}
					return kind.show(&h, args[0], i, out)
				})
			}
			name := "ts_headline" + kind.name
			if byID {
				name += "_byid"
			}
			t[name] = kernel(false)
			t.Revise(name, compat.MinimalHeadlineCovers, kernel(true))
			t[name+"_opt"] = t[name]
		}
	}
}

// headline shows the part of a text that fits a query best.
type headline struct {
	call                 *function.Call
	config               analyze.Analyzer
	query                textsearch.Query
	most, least          int // words
	short                int // letters of words that it does not end with
	fragments            int
	all                  bool
	minimal              bool // a cover starts as late as possible
	start, stop, between string

	words []shown
	work  int // steps since the last check for a cancel
}

// cancelled counts some steps of work, and reports whether the statement is to stop. The caller of the loop returns the error.
func (h *headline) cancelled(steps int) bool {
	const stepsPerCheck = 1 << 14
	if h.work += 1 + steps; h.work < stepsPerCheck {
		return false
	} else if h.call.Env.Interrupt() != nil {
		return true
	}
	h.work = 0
	return false
}

// shown is a token of the text. It is repeated for each word of the query that matches it.
type shown struct {
	analyze.Token
	position               int
	found                  *textsearch.Node
	again                  bool // the token before is the same
	in, marked, gap, apart bool
}

// choose reads the options.
func (h *headline) choose(text string) error {
	list, err := options(text)
	if err != nil {
		return err
	}
	for _, o := range list {
		number := func(n *int) {
			var v int64
			if v, err = format.ParseInt(o.value, 32, "integer"); err == nil {
				*n = int(v)
			}
		}
		switch strings.ToLower(o.name) {
		case "maxwords":
			number(&h.most)
		case "minwords":
			number(&h.least)
		case "shortword":
			number(&h.short)
		case "maxfragments":
			number(&h.fragments)
		case "startsel":
			h.start = o.value
		case "stopsel":
			h.stop = o.value
		case "fragmentdelimiter":
			h.between = o.value
		case "highlightall":
			switch strings.ToLower(o.value) {
			case "1", "on", "true", "t", "y", "yes":
				h.all = true
			default:
				h.all = false
			}
		default:
			err = invalid("unrecognized headline parameter: \"%s\"", o.name)
		}
		if err != nil {
			return err
		}
	}
	switch {
	case h.all:
	case h.least >= h.most:
		return invalid("MinWords should be less than MaxWords")
	case h.least <= 0:
		return invalid("MinWords should be positive")
	case h.short < 0:
		return invalid("ShortWord should be >= 0")
	case h.fragments < 0:
		return invalid("MaxFragments should be >= 0")
	}
	return nil
}

func (h *headline) of(text string) (string, error) {
	h.read(text)
	if h.fragments == 0 {
		h.whole()
	} else {
		h.pieces()
	}
	var b strings.Builder
	count, inside := 0, false
	for i := range h.words {
		w := &h.words[i]
		switch {
		case w.again:
			continue
		case !w.in:
			inside = false
			continue
		case !inside:
			if inside = true; count > 0 {
				b.WriteString(h.between)
			}
			count++
		}
		switch {
		case w.gap:
			b.WriteByte(' ')
		case w.apart:
		case w.marked:
			b.WriteString(h.start + w.Text + h.stop)
		default:
			b.WriteString(w.Text)
		}
	}
	return b.String(), h.call.Env.Interrupt()
}

// read tokenizes the text, and finds the query's words in it.
func (h *headline) read(text string) {
	h.words = h.words[:0]
	position := 0
	r := h.config.Read(text, textsearch.MaxWord, func() { tooLong(h.call.Env) })
	for r.Next() && !h.cancelled(1) {
		if r.Known {
			position++
		}
		at := position
		for _, token := range r.Tokens {
			h.words = append(h.words, shown{Token: token})
			at = position
			for _, lexeme := range r.Lexemes {
				if lexeme.Behind {
					at++
				}
				h.find(lexeme.Word, at)
			}
		}
		position = at
	}
}

// find notes the words of the query that the last token is.
func (h *headline) find(lexeme string, position int) {
	token := len(h.words) - 1
	h.words[token].position = min(position, textsearch.MaxPosition)
	h.query.Each(func(n *textsearch.Node) {
		switch {
		case n.Word != lexeme && !(n.Prefix && strings.HasPrefix(lexeme, n.Word)):
		case h.words[token].found == nil:
			h.words[token].found = n
		default:
			w := h.words[token]
			w.found, w.again = n, true
			h.words = append(h.words, w)
		}
	})
}

// noWord reports whether a kind of token does not count as a word. That includes compounds whose parts follow as tokens.
func noWord(k analyze.Kind) bool { return k == analyze.Blank || k == analyze.Tag || repeated(k) }

func repeated(k analyze.Kind) bool {
	return k == analyze.URL || k == analyze.HyphenNumWord || k == analyze.HyphenASCIIWord || k == analyze.HyphenWord
}

// interesting reports whether token i matches a word of the query.
func (h *headline) interesting(i int) bool { return h.words[i].found != nil && !h.words[i].again }

// badEnd reports whether a headline should not end with token i.
func (h *headline) badEnd(i int) bool {
	switch k := h.words[i].Kind; k {
	case analyze.ScientificFloat, analyze.Version, analyze.Decimal, analyze.Integer, analyze.Unsigned, analyze.Protocol, analyze.Entity:
		return !h.interesting(i)
	default:
		return (noWord(k) || len(h.words[i].Text) <= h.short) && !h.interesting(i)
	}
}

// tally counts the words, and those of the query, as a headline grows.
type tally struct{ words, interesting int }

func (h *headline) count(t *tally, i, by int) {
	if !noWord(h.words[i].Kind) {
		t.words += by
	}
	if h.interesting(i) {
		t.interesting += by
	}
}

// next is the first word of the query from i on, or -1.
func (h *headline) next(i int) int {
	for ; i < len(h.words); i++ {
		if h.words[i].found != nil {
			return i
		}
	}
	return -1
}

// cover finds the first and shortest part from a word on in which the query holds.
func (h *headline) cover(from int) (first, last int, ok bool) {
	longest := max(h.most*10, 100)
	if h.fragments > 0 {
		longest *= h.fragments
	}
	for first = h.next(from); first >= 0 && h.query != nil; first = h.next(first + 1) {
		for last = first; last >= 0 && last-first < longest; last = h.next(last + 1) {
			if h.cancelled(last - first) {
				return 0, 0, false
			}
			if h.query.Holds(h.finder(first, last)) {
				for later := h.next(first + 1); h.minimal && later >= 0 && later <= last; later = h.next(later + 1) {
					if h.query.Holds(h.finder(later, last)) {
						first = later
					}
				}
				return first, last, true
			}
		}
	}
	return 0, 0, false
}

// finder returns a Finder for the tokens from first to last.
func (h *headline) finder(first, last int) textsearch.Finder {
	return func(word *textsearch.Node, where bool) (s textsearch.Spots, known textsearch.Known) {
		for _, w := range h.words[first : last+1] {
			if w.found != word {
				continue
			}
			known = textsearch.Yes
			if !where {
				break
			}
			if n := len(s.At); n == 0 || s.At[n-1] < w.position {
				s.At = append(s.At, w.position)
			}
		}
		return s, known
	}
}

// show marks a range of tokens for output. Tags become gaps, and compounds whose parts follow are omitted.
func (h *headline) show(first, last int) {
	for i := first; i <= last; i++ {
		w := &h.words[i]
		w.marked = w.marked || w.found != nil
		w.gap = w.gap || !h.all && w.Kind == analyze.Tag
		w.apart = w.apart || repeated(w.Kind)
		w.in = !w.again
	}
}

// beginning is the first words of the text, where nothing is found.
func (h *headline) beginning() (first, last int) {
	last = -1
	for i, t := 0, (tally{}); i < len(h.words) && t.words < h.least; i++ {
		h.count(&t, i, 1)
		last = i
	}
	return 0, last
}

// whole shows one part: the one that has the whole query, then most of its words, then a good end.
func (h *headline) whole() {
	if h.all {
		h.show(0, len(h.words)-1)
		return
	}
	bestFirst, bestLast, bestWords, bestCovers := -1, -1, -1, false
	for from := 0; ; {
		p, q, ok := h.cover(from)
		if !ok {
			break
		}
		from = p + 1
		first, last, t := h.fit(p, q)
		covers := first <= p && last >= q
		if covers && !bestCovers || covers == bestCovers && (t.interesting > bestWords ||
			t.interesting == bestWords && !h.badEnd(last) && h.badEnd(bestLast)) {
			bestFirst, bestLast, bestWords, bestCovers = first, last, t.interesting, covers
		}
	}
	if bestWords < 0 {
		bestFirst, bestLast = h.beginning()
	}
	h.show(bestFirst, bestLast)
}

// fit adjusts the range from p to q to the requested length, and to a good end.
func (h *headline) fit(p, q int) (first, last int, t tally) {
	first, last = p, p
	i := p
	for ; i <= q && t.words < h.most; i++ {
		h.count(&t, i, 1)
		last = i
	}
	if t.words >= h.most { // shorter, if it ends badly
		for i = min(i, q); t.words > h.least && h.badEnd(i); i-- {
			h.count(&t, i, -1)
			last = i - 1
		}
		return first, last, t
	}
	for i--; i < len(h.words) && t.words < h.most; i++ {
		if i > q {
			h.count(&t, i, 1)
		}
		if last = i; !h.badEnd(i) && t.words >= h.least {
			break
		}
	}
	if t.words < h.least { // the text ends: more from before
		for i = p - 1; i >= 0; i-- {
			if h.count(&t, i, 1); t.words >= h.most || !h.badEnd(i) && t.words >= h.least {
				break
			}
		}
		first = max(i, 0)
	}
	return first, last, t
}

// piece is a candidate for a fragment.
type piece struct {
	first, last int
	tally
	gone bool
}

// pieces shows several parts, those with most words of the query first.
func (h *headline) pieces() {
	var list []piece
	for from := 0; ; {
		p, q, ok := h.cover(from)
		if !ok {
			break
		}
		for first := p; first <= q; {
			c := h.cut(first, q)
			list = append(list, c)
			first = c.last + 1
		}
		from = p + 1
	}
	count := 0
	for ; count < h.fragments && !h.cancelled(len(list)); count++ {
		best := -1
		for i, c := range list {
			if c.gone {
				continue
			}
			if best < 0 || c.interesting > list[best].interesting || c.interesting == list[best].interesting && c.words < list[best].words {
				best = i
			}
		}
		if best < 0 {
			break
		}
		c := &list[best]
		h.stretch(c)
		h.show(c.first, c.last)
		for i := range list {
			list[i].gone = list[i].gone || i == best || list[i].first <= c.last && list[i].last >= c.first
		}
	}
	if count == 0 {
		h.show(h.beginning())
	}
}

// cut is the beginning of a part, no longer than it may be, from one word of the query to another.
func (h *headline) cut(first, last int) piece {
	c := piece{first: first, last: last}
	for c.first < last && !h.interesting(c.first) {
		c.first++
	}
	i := c.first
	for ; i <= last && c.words < h.most; i++ {
		h.count(&c.tally, i, 1)
	}
	if last > i {
		for c.last = i; c.last > c.first && !h.interesting(c.last); c.last-- {
			if !noWord(h.words[c.last].Kind) {
				c.words--
			}
		}
	}
	return c
}

// stretch makes a fragment as long as it may be, on both sides.
func (h *headline) stretch(c *piece) {
	if c.words >= h.most {
		return
	}
	room := (h.most - c.words) / 2
	first := c.first
	for i, n := c.first-1, 0; i >= 0 && n < room && !h.words[i].in; i-- {
		if !noWord(h.words[i].Kind) {
			c.words++
			n++
		}
		first = i
	}
	for ; first < c.first && h.badEnd(first); first++ {
		if !noWord(h.words[first].Kind) {
			c.words--
		}
	}
	c.first = first
	last := c.last
	for i := c.last + 1; i < len(h.words) && c.words < h.most && !h.words[i].in; i++ {
		if !noWord(h.words[i].Kind) {
			c.words++
		}
		last = i
	}
	for ; last > c.last && h.badEnd(last); last-- {
		if !noWord(h.words[last].Kind) {
			c.words--
		}
	}
	c.last = last
}
