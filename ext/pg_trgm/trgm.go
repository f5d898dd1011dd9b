// Package trgm is the extension pg_trgm: how alike texts are, by the groups of three letters that they share, and indexes that
// find texts by them.
package trgm

import (
	"embed"
	"fmt"
	"math"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
	"datapunk/internal/regex"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/term"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

// The settings from which on texts are alike, for the operators.
const (
	threshold       = "pg_trgm.similarity_threshold"
	wordThreshold   = "pg_trgm.word_similarity_threshold"
	strictThreshold = "pg_trgm.strict_word_similarity_threshold"
)

func init() {
	t := function.Table{
		"similarity": function.Map2C(func(c *function.Call, a, b string) (float32, error) {
			return operandsOf(c).similarity(splitterOf(c), a, b), nil
		}),
		"similarity_dist": function.Map2C(func(c *function.Call, a, b string) (float32, error) {
			return 1 - operandsOf(c).similarity(splitterOf(c), a, b), nil
		}),
		"similarity_op": alike(threshold, func(c *function.Call, a, b string, _ float64) float32 {
			return operandsOf(c).similarity(splitterOf(c), a, b)
		}),
		"show_trgm":  infallible(function.Map1C(func(c *function.Call, s string) ([]byte, error) { return splitterOf(c).show(s), nil })),
		"show_limit": function.Map0C(func(c *function.Call) (float32, error) { return limit(c) }),
		"set_limit": function.Map1C(func(c *function.Call, value float32) (float32, error) {
			if err := c.Env.Settings.Set(threshold, strconv.FormatFloat(float64(value), 'g', -1, 32), false); err != nil {
				return 0, err
			}
			return limit(c)
		}),
	}
	for name, strict := range map[string]bool{"word_similarity": false, "strict_word_similarity": true} {
		setting := map[bool]string{false: wordThreshold, true: strictThreshold}[strict]
		measure := func(c *function.Call, a, b string, enough float64) float32 {
			return splitterOf(c).within(a, b, strict, enough)
		}
		whole := func(f func(c *function.Call, a, b string) float32) function.Impl {
			return infallible(function.Map2C(func(c *function.Call, a, b string) (float32, error) { return f(c, a, b), nil }))
		}
		t[name] = whole(func(c *function.Call, a, b string) float32 { return measure(c, a, b, math.Inf(1)) })
		t[name+"_dist_op"] = whole(func(c *function.Call, a, b string) float32 { return 1 - measure(c, a, b, math.Inf(1)) })
		t[name+"_dist_commutator_op"] = whole(func(c *function.Call, a, b string) float32 { return 1 - measure(c, b, a, math.Inf(1)) })
		t[name+"_op"] = alike(setting, measure)
		t[name+"_commutator_op"] = alike(setting, func(c *function.Call, a, b string, enough float64) float32 { return measure(c, b, a, enough) })
	}
	for _, name := range []string{"gtrgm_in", "gtrgm_out", "gtrgm_consistent", "gtrgm_distance", "gtrgm_compress", "gtrgm_decompress", "gtrgm_penalty",
		"gtrgm_picksplit", "gtrgm_union", "gtrgm_same", "gtrgm_options", "gin_extract_value_trgm", "gin_extract_query_trgm", "gin_trgm_consistent", "gin_trgm_triconsistent"} {
		t[name] = ext.Uncallable
	}
	ext.Register(ext.Extension{Name: "pg_trgm", Files: files, Functions: t,
		Settings: []ext.Setting{
			{Name: threshold, Kind: "real", Default: "0.3", Max: 1, About: "Sets the threshold used by the % operator.", More: "Valid range is 0.0 .. 1.0."},
			{Name: wordThreshold, Kind: "real", Default: "0.6", Max: 1, About: "Sets the threshold used by the <% operator.", More: "Valid range is 0.0 .. 1.0."},
			{Name: strictThreshold, Kind: "real", Default: "0.5", Max: 1, About: "Sets the threshold used by the <<% operator.", More: "Valid range is 0.0 .. 1.0."},
		},
		Types: map[string]*types.Form{"gtrgm": {
			Read: func(string) (string, error) {
				return "", pgerr.New(pgerr.InternalError, "not implemented")
			},
			Write: func(dst []byte, _ string) []byte { return dst },
		}}})
	for _, kind := range []ctype.Kind{ctype.Libc, ctype.ASCII, ctype.Turkic} {
		p, variant := splitter{kind}, ctype.Rules{Kind: kind}.Variant()
		class := term.Class{Terms: p.terms, Query: p.query, Strategies: []int{alikeText, like, ilike, matches, matchesAny, alikeWord, alikeStrict, equal}}
		term.Register("gin_extract_value_trgm"+variant, class)
		class.Near = p.near
		term.Register("gtrgm_consistent"+variant, class)
	}
}

func splitterOf(c *function.Call) splitter { return splitter{c.Env.Ctype.Ctype} }

func infallible(impl function.Impl) function.Impl {
	impl.CanRaise = false
	return impl
}

// settingOf reads a threshold.
func settingOf(get func(name string) string, name string) float64 {
	value, _ := strconv.ParseFloat(get(name), 64)
	return value
}

func settings(c *function.Call) func(string) string {
	return func(name string) string {
		value, _, _ := c.Env.Settings.Get(name, true)
		return value
	}
}

func limit(c *function.Call) (float32, error) { return float32(settingOf(settings(c), threshold)), nil }

// operands are those of a call, with their trigrams: one of them is often the same for many rows.
type operands [2]struct {
	text string
	set  []trigram
}

func operandsOf(c *function.Call) *operands {
	o, ok := c.State.(*operands)
	if !ok {
		o = &operands{}
		c.State = o
	}
	return o
}

func (o *operands) similarity(p splitter, a, b string) float32 {
	for i, text := range [2]string{a, b} {
		if o[i].set == nil || o[i].text != text {
			o[i].text, o[i].set = strings.Clone(text), p.setOf(text)
		}
	}
	return similarity(o[0].set, o[1].set)
}

// alike is an operator that compares how alike its operands are with a setting.
func alike(setting string, measure func(c *function.Call, a, b string, enough float64) float32) function.Impl {
	return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		least, r := settingOf(settings(c), setting), vector.Of[bool](out)
		for _, i := range sel {
			r[i] = float64(measure(c, args[0].String(int(i)), args[1].String(int(i)), least)) >= least
		}
		return nil
	}}
}

// show lists the trigrams of a text; those that are no letters as numbers.
func (p splitter) show(text string) []byte {
	var list []string
	for _, t := range p.setOf(text) {
		letters := t.bytes()
		shown := string(letters[:])
		for _, b := range letters {
			if b != ' ' && !(b < 0x80 && p.IsAlnum(rune(b))) {
				shown = fmt.Sprintf("0x%x", letters)
				break
			}
		}
		list = append(list, shown)
	}
	return array.OfTexts(list)
}

// The strategies of the operators, in both operator classes.
const (
	alikeText   = 1
	like        = 3
	ilike       = 4
	matches     = 5
	matchesAny  = 6
	alikeWord   = 7
	alikeStrict = 9
	equal       = 11
)

// texts writes trigrams as terms, which have no zero bytes.
func texts(list []trigram) []string {
	out := make([]string, len(list))
	var all strings.Builder
	all.Grow(4 * len(list))
	for i, n := range list {
		all.Write([]byte{byte(n>>18) + 1, byte(n>>12)&63 + 1, byte(n>>6)&63 + 1, byte(n)&63 + 1})
		out[i] = all.String()[4*i:]
	}
	return out
}

func (p splitter) terms(v *vector.Vector, i int) []string { return texts(p.setOf(v.String(i))) }

// specialCasing replaces by wildcards the letters that ILIKE may fold otherwise than trigrams do: a final sigma, and an i with a dot above.
var specialCasing = strings.NewReplacer(`\\`, `\\`, `\σ`, "%", `\ς`, "%", `\Σ`, "%", `\İ`, "%",
	"σ", "%", "ς", "%", "Σ", "%", "İ", "%", "\u0307", "%")

// query is what an operator demands of a text.
func (p splitter) query(strategy int, v *vector.Vector, i int, setting func(name string) string) term.Query {
	value := v.String(i)
	switch strategy {
	case like:
		return term.Having(false, texts(p.inPattern(value))...)
	case ilike:
		return term.Having(false, texts(p.inPattern(p.withoutI(specialCasing.Replace(value))))...)
	case equal:
		if list := p.setOf(value); len(list) > 0 {
			return term.Having(false, texts(list)...)
		}
		return term.Without()
	case matches, matchesAny:
		demand, err := regex.Demands(value, regex.Advanced)
		if err != nil {
			return term.Query{} // the operator says what is wrong
		}
		return p.demanded(demand)
	}
	if setting == nil {
		return term.Having(true, texts(p.setOf(value))...)
	}
	return p.sharing(value, settingOf(setting, map[int]string{alikeText: threshold, alikeWord: wordThreshold, alikeStrict: strictThreshold}[strategy]))
}

// near is what is demanded of a text that is at least so near to another by an ordering operator, all of which give how alike
// texts are, taken from 1. They count with few digits.
func (p splitter) near(_ int, v *vector.Vector, i int, within float64) term.Query {
	const digits = 1e-6
	return p.sharing(v.String(i), 1-within-digits)
}

// sharing is what is demanded of texts that are so alike to a value at least. Those that share some trigrams with it are at most as
// alike as if they had no others.
func (p splitter) sharing(value string, least float64) term.Query {
	if least <= 0 {
		return term.Query{}
	}
	list := p.setOf(value)
	q := term.Having(true, texts(list)...)
	for q.Least = 1; q.Least < len(list) && float64(float32(q.Least)/float32(len(list))) < least; q.Least++ {
	}
	return q
}

func (p splitter) demanded(d regex.Demand) term.Query {
	if d.Text != "" {
		return term.Having(false, texts(p.inPart(d.Text))...)
	}
	q := term.Query{Any: d.Any}
	for _, part := range d.Of {
		if one := p.demanded(part); !one.All() || d.Any {
			q.Of = append(q.Of, one)
		}
	}
	return q
}
