package hint

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"datapunk/internal/regex"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

const (
	blanks = " \t\n\r\f\v"
	// maxDepth limits how deeply the (outer inner) pairs of a Leading hint may be nested.
	maxDepth  = 100
	maxLength = 256 << 10
	// maxFaults limits the number of error messages for one hint comment, since each quotes the rest of its text.
	maxFaults = 100
	// maxNameLength is the length in bytes at which names are truncated, as in SQL.
	maxNameLength = 63
	// maxWorkers is the largest number of workers that a Parallel hint may request.
	maxWorkers = 1024
)

// Comment returns the text after "/*+" in a statement that has hints. Only names, numbers and the punctuation of a
// list of types, as in PREPARE, may precede the comment, so that no quoted text is taken for hints.
func Comment(sql string) (rest string, ok bool) {
	quoted := false
	for i := range len(sql) {
		if c := sql[i]; c == '"' || quoted {
			quoted = quoted != (c == '"')
		} else if c == '/' {
			return strings.CutPrefix(sql[i:], "/*+")
		} else if !('a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' ||
			strings.IndexByte(blanks+"_,()[].", c) >= 0) {
			break
		}
	}
	return "", false
}

// InComment parses the hints in a hint comment. rest is the statement's text after "/*+", as Comment returns it.
func InComment(rest string) *List {
	text, _, _ := strings.Cut(rest, "*/")
	if at := strings.Index(text, "/*"); at >= 0 {
		l := &List{}
		l.fault(rest[at:], "Nested block comments are not supported.")
		return l
	}
	return Read(text)
}

// Read parses hints up to the first syntax error.
func Read(text string) *List {
	r := &parser{List: &List{}, rest: text}
	if len(text) > maxLength {
		r.fault("", "Hints are longer than %d bytes.", maxLength)
		return r.List
	}
	for r.skip(); r.rest != "" && r.hint(); r.skip() {
	}
	r.resolveConflicts()
	return r.List
}

// syntax describes a hint keyword.
type syntax struct {
	keyword string
	kind    Kind
	ways    Ways
}

var keywords = []syntax{
	{"SeqScan", Scan, SeqScan}, {"NoSeqScan", Scan, anyScan &^ SeqScan},
	{"TidScan", Scan, TidScan}, {"NoTidScan", Scan, anyScan &^ TidScan},
	{"IndexScan", Scan, IndexScan}, {"IndexScanRegexp", Scan, IndexScan},
	{"NoIndexScan", Scan, anyScan &^ (IndexScan | IndexOnlyScan)},
	{"IndexOnlyScan", Scan, IndexScan | IndexOnlyScan}, {"IndexOnlyScanRegexp", Scan, IndexScan | IndexOnlyScan},
	{"NoIndexOnlyScan", Scan, anyScan &^ IndexOnlyScan},
	{"BitmapScan", Scan, BitmapScan}, {"BitmapScanRegexp", Scan, BitmapScan},
	{"NoBitmapScan", Scan, anyScan &^ BitmapScan},
	{"NestLoop", Join, NestLoop}, {"NoNestLoop", Join, AnyJoin &^ NestLoop},
	{"HashJoin", Join, HashJoin}, {"NoHashJoin", Join, AnyJoin &^ HashJoin},
	{"MergeJoin", Join, MergeJoin}, {"NoMergeJoin", Join, AnyJoin &^ MergeJoin},
	{"Leading", Leading, 0}, {"Set", Set, 0}, {"Rows", Rows, 0}, {"Parallel", Parallel, 0}, {"Memoize", Memoize, 0},
	{"NoMemoize", Memoize, 0},
	{"ResultCache", ResultCache, 0}, {"NoResultCache", ResultCache, 0},
}

type parser struct {
	*List
	rest string
}

// item is a word, or a list of items in parentheses.
type item struct {
	word string
	list []item
}

func (r *parser) skip() { r.rest = strings.TrimLeft(r.rest, blanks) }

// hint parses one hint, and reports whether parsing can continue.
func (r *parser) hint() bool {
	h := &Hint{State: Unused, text: r.rest}
	end := strings.IndexAny(r.rest, blanks+"(")
	if end < 0 {
		end = len(r.rest)
	}
	word := r.rest[:end]
	at := slices.IndexFunc(keywords, func(f syntax) bool { return strings.EqualFold(f.keyword, word) })
	if at < 0 {
		r.fault(h.text, "Unrecognized hint keyword \"%s\".", word)
		return false
	}
	h.keyword, h.Kind, h.Ways, r.rest = keywords[at].keyword, keywords[at].kind, keywords[at].ways, r.rest[end:]
	depth := 0
	if h.Kind == Leading {
		depth = maxDepth
	}
	var items []item
	if r.skip(); h.Kind != ResultCache || strings.HasPrefix(r.rest, "(") {
		var ok bool
		if items, ok = r.list(depth); !ok {
			return false
		}
	}
	var words []string
	for _, x := range items {
		words, h.words = append(words, x.word), append(h.words, x.String())
	}
	r.Hints = append(r.Hints, h)
	switch h.Kind {
	case Scan:
		r.scan(h, words)
	case Join, Memoize:
		h.Off = h.keyword == "NoMemoize"
		r.relations(h, words)
	case Leading:
		r.leading(h, items)
	case Set:
		if len(words) != 2 {
			r.reject(h, h.text, "Set hint requires name and value of GUC parameter.")
			break
		}
		h.Names, h.Value = []string{strings.ToLower(words[0])}, words[1]
	case Rows:
		r.rows(h, words)
	case Parallel:
		r.parallel(h, words)
	case ResultCache:
		if h.Off = h.keyword == "NoResultCache"; len(words) > 0 {
			r.reject(h, h.text, "%s hint accepts no arguments.", h.keyword)
		}
	}
	return true
}

// list parses a parenthesized list, with nested lists down to the given depth.
func (r *parser) list(depth int) (items []item, ok bool) {
	r.skip()
	if r.rest, ok = strings.CutPrefix(r.rest, "("); !ok {
		r.fault(r.rest, "Opening parenthesis is necessary.")
		return nil, false
	}
	items = []item{}
	for r.skip(); r.rest != "" && r.rest[0] != ')'; r.skip() {
		var x item
		if r.rest[0] == '(' && depth > 0 {
			x.list, ok = r.list(depth - 1)
		} else {
			x.word, ok = r.word()
		}
		if !ok {
			return nil, false
		}
		items = append(items, x)
	}
	if r.rest, ok = strings.CutPrefix(r.rest, ")"); !ok {
		r.fault(r.rest, "Closing parenthesis is necessary.")
	}
	return items, ok
}

// word parses a name or a value, which may be in double quotes.
func (r *parser) word() (word string, ok bool) {
	if r.rest[0] != '"' {
		end := strings.IndexAny(r.rest, blanks+`()"`)
		if end < 0 {
			end = len(r.rest)
		}
		word, r.rest = r.rest[:end], r.rest[end:]
	}
	for quoted := word == ""; quoted && strings.HasPrefix(r.rest, `"`); {
		var piece string
		if piece, r.rest, ok = strings.Cut(r.rest[1:], `"`); !ok {
			r.fault(r.rest, "Unterminated quoted string.")
			return "", false
		}
		if word += piece; strings.HasPrefix(r.rest, `"`) {
			word += `"`
		}
	}
	if word == "" {
		r.fault(r.rest, "Zero-length delimited string.")
	}
	return word, word != ""
}

// String returns the item in hint syntax.
func (x item) String() string {
	if x.list == nil {
		return quoted(x.word)
	}
	return "(" + textutil.Join(x.list, " ", item.String) + ")"
}

func quoted(word string) string {
	if !strings.ContainsAny(word, blanks+`()"`) {
		return word
	}
	return `"` + strings.ReplaceAll(word, `"`, `""`) + `"`
}

// name truncates a relation or index name in a hint to the maximum length of a SQL identifier.
func name(word string) string {
	for len(word) > maxNameLength {
		_, size := utf8.DecodeLastRuneInString(word)
		word = word[:len(word)-size]
	}
	return word
}

// names returns words as sorted identifiers.
func names(words []string) []string {
	list := sliceutil.Map(words, name)
	slices.Sort(list)
	return list
}

func (r *parser) scan(h *Hint, words []string) {
	if len(words) == 0 {
		r.reject(h, r.rest, "%s hint requires a relation.", h.keyword)
		return
	}
	h.Names = names(words[:1])
	indexes := words[1:]
	switch {
	case len(indexes) == 0:
	case h.Ways&(SeqScan|TidScan) != 0:
		r.reject(h, r.rest, "%s hint accepts only one relation.", h.keyword)
	case !strings.HasSuffix(h.keyword, "Regexp"):
		indexes = names(indexes)
		h.indexes = func(index string) bool { return slices.Contains(indexes, index) }
	default:
		var patterns []*regex.Regexp
		for _, text := range indexes {
			p, err := regex.Compile(text, regex.Advanced|regex.NoGroups)
			if err != nil {
				r.reject(h, h.text, "Invalid regular expression \"%s\".", text)
				return
			}
			patterns = append(patterns, p)
		}
		h.indexes = func(index string) bool {
			return slices.ContainsFunc(patterns, func(p *regex.Regexp) bool {
				found, err := p.Matcher(nil).Match(index)
				return found && err == nil
			})
		}
	}
}

// relations stores words as the relation names of a hint on a join. It rejects the hint if there are fewer than two, or
// if one occurs twice.
func (r *parser) relations(h *Hint, words []string) {
	if h.Names = names(words); len(words) < 2 {
		r.reject(h, r.rest, "%s hint requires at least two relations.", h.keyword)
		return
	}
	for i, n := range h.Names {
		if h.Kind != Leading {
			h.words[i] = quoted(n)
		}
		if i > 0 && n == h.Names[i-1] && h.Valid() {
			r.reject(h, h.text, "Relation name \"%s\" is duplicated.", n)
		}
	}
}

func (r *parser) leading(h *Hint, items []item) {
	nested := slices.ContainsFunc(items, func(x item) bool { return x.list != nil })
	pairs := !nested || len(items) == 1
	var under func(x item) []string
	under = func(x item) []string {
		if x.list == nil {
			return []string{x.word}
		}
		if len(x.list) != 2 {
			pairs = false
			return nil
		}
		outer := under(x.list[0])
		all := slices.Concat(outer, under(x.list[1]))
		h.Steps = append(h.Steps, Step{Names: names(all), Outer: names(outer)})
		return all
	}
	var words []string
	for i, x := range items {
		if words = append(words, under(x)...); i > 0 {
			h.Steps = append(h.Steps, Step{Names: names(words)})
		}
	}
	switch {
	case !pairs:
		r.reject(h, h.text, "Leading hint requires two sets of relations when parentheses nests.")
	case len(words) < 2:
		r.reject(h, h.text, "Leading hint requires at least two relations.")
	default:
		r.relations(h, words)
	}
}

func (r *parser) rows(h *Hint, words []string) {
	if len(words) == 0 {
		r.relations(h, nil)
		return
	}
	last := words[len(words)-1]
	n, err := strconv.ParseFloat(last[1:], 64)
	h.correct = map[byte]func(float64) float64{
		'#': func(float64) float64 { return n },
		'+': func(rows float64) float64 { return rows + n },
		'-': func(rows float64) float64 { return rows - n },
		'*': func(rows float64) float64 { return rows * n },
	}[last[0]]
	switch {
	case h.correct == nil:
		r.reject(h, last, "Unrecognized rows value type notation \"%s\".", last)
	case err != nil || math.IsNaN(n) || math.Abs(n) > math.MaxInt64:
		r.reject(h, last[1:], "Rows hint requires valid number as rows estimation.")
	default:
		r.relations(h, words[:len(words)-1])
	}
}

func (r *parser) parallel(h *Hint, words []string) {
	if len(words) < 2 || len(words) > 3 {
		r.reject(h, ")", "wrong number of arguments (%d): Parallel", len(words))
		return
	}
	if len(words) == 2 {
		words, h.words = append(words, "soft"), append(h.words, "soft")
	}
	n, err := strconv.Atoi(words[1])
	h.Names, h.Workers, h.Hard = names(words[:1]), n, strings.EqualFold(words[2], "hard")
	switch {
	case err != nil:
		r.reject(h, words[1], "number of workers must be a number: Parallel")
	case n < 0:
		r.reject(h, words[1], "number of workers must be greater than zero: Parallel")
	case n > maxWorkers:
		r.reject(h, words[1], "number of workers = %d is larger than %d: Parallel", n, maxWorkers)
	case !h.Hard && !strings.EqualFold(words[2], "soft"):
		r.reject(h, words[2], "enforcement must be soft or hard: Parallel")
	}
}
