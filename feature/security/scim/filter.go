package scim

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// maxFilter is the length of the longest filter or path, which also bounds the parser's depth.
const maxFilter = 4096

// filter is a parsed filter (RFC 7644, 3.4.2.2).
type filter func(object) bool

var tokenPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[^\s()\[\]"]+|\S`) })

// parser is a recursive descent parser. Once failed is set, its results must not be used.
type parser struct {
	tokens []string
	failed bool
}

func newParser(text string) *parser {
	if len(text) > maxFilter {
		return &parser{failed: true}
	}
	return &parser{tokens: tokenPattern().FindAllString(text, -1)}
}

func parseFilter(text string) (filter, error) {
	p := newParser(text)
	if f := p.or(); p.succeeded() {
		return f, nil
	}
	return nil, invalid("invalidFilter", "invalid filter %.200q", text)
}

func (p *parser) succeeded() bool { return !p.failed && len(p.tokens) == 0 }

func (p *parser) require(ok bool) { p.failed = p.failed || !ok }

func (p *parser) next() (token string) {
	if p.require(len(p.tokens) > 0); !p.failed {
		token, p.tokens = p.tokens[0], p.tokens[1:]
	}
	return token
}

func (p *parser) accept(word string) bool {
	return len(p.tokens) > 0 && strings.EqualFold(p.tokens[0], word) && p.next() != ""
}

func (p *parser) or() filter {
	left := p.and()
	if !p.accept("or") {
		return left
	}
	right := p.or()
	return func(o object) bool { return left(o) || right(o) }
}

func (p *parser) and() filter {
	left := p.term()
	if !p.accept("and") {
		return left
	}
	right := p.and()
	return func(o object) bool { return left(o) && right(o) }
}

func (p *parser) term() filter {
	if p.accept("not") {
		inner := p.term()
		return func(o object) bool { return !inner(o) }
	}
	if p.accept("(") {
		inner := p.or()
		p.require(p.accept(")"))
		return inner
	}
	t := p.target()
	if t.where == nil {
		return p.comparison(t.path)
	}
	matches := t.where
	if t.sub != "" { // emails[type eq "work"].value eq "…", as Entra ID writes it
		sub := p.comparison([]string{t.sub})
		matches = func(o object) bool { return t.where(o) && sub(o) }
	}
	return func(o object) bool {
		return slices.ContainsFunc(valuesAt(o, t.path), func(element any) bool { return matches(asObject(element)) })
	}
}

// target is path, path[where] or path[where].sub.
type target struct {
	path  []string
	where filter
	sub   string
	seed  object // an element that where selects, if that is one equality
}

func (p *parser) target() (t target) {
	name := p.next()
	t.path = splitPath(name)
	if p.require(!strings.ContainsAny(name, `()[]"`) && !slices.Contains(t.path, "")); !p.accept("[") {
		return t
	}
	var value any
	if ahead := p.tokens; len(ahead) > 3 && strings.EqualFold(ahead[1], "eq") && ahead[3] == "]" && json.Unmarshal([]byte(ahead[2]), &value) == nil {
		t.seed = object{ahead[0]: value}
	}
	t.where = p.or()
	if p.require(p.accept("]")); len(p.tokens) > 0 && len(p.tokens[0]) > 1 && p.tokens[0][0] == '.' {
		t.sub = strings.TrimPrefix(p.next(), ".")
	}
	return t
}

func (p *parser) comparison(path []string) filter {
	operator, want := "ne", any(nil)
	if !p.accept("pr") {
		operator = strings.ToLower(p.next())
		p.require(slices.Contains(strings.Fields("eq ne co sw ew gt ge lt le"), operator) && json.Unmarshal([]byte(p.next()), &want) == nil && asObject(want) == nil)
	}
	exact := strings.EqualFold(path[0], "id") || strings.EqualFold(path[0], "externalId")
	return func(o object) bool {
		values := valuesAt(o, path)
		if want == nil {
			return slices.ContainsFunc(values, func(v any) bool { return v != "" }) == (operator == "ne")
		}
		return slices.ContainsFunc(values, func(have any) bool { return compare(have, operator, want, exact) }) != (operator == "ne")
	}
}

// compare treats ne as eq, which the caller negates.
func compare(have any, operator string, want any, exact bool) bool {
	if element := asObject(have); element != nil {
		have = get(element, "value")
	}
	switch a := have.(type) {
	case bool:
		return a == want && ordered(0, operator)
	case float64:
		b, ok := want.(float64)
		return ok && ordered(cmp.Compare(a, b), operator)
	case string:
		b, ok := want.(string)
		return ok && compareText(a, operator, b, exact)
	}
	return false
}

func compareText(a, operator, b string, exact bool) bool {
	first, notFirst := time.Parse(time.RFC3339, a)
	second, notSecond := time.Parse(time.RFC3339, b)
	if !exact {
		a, b = strings.ToLower(a), strings.ToLower(b)
	}
	switch {
	case operator == "co":
		return strings.Contains(a, b)
	case operator == "sw":
		return strings.HasPrefix(a, b)
	case operator == "ew":
		return strings.HasSuffix(a, b)
	case notFirst == nil && notSecond == nil:
		return ordered(first.Compare(second), operator)
	}
	return ordered(strings.Compare(a, b), operator)
}

// ordered reports whether an operator holds for the result of a three-way comparison.
func ordered(order int, operator string) bool {
	return slices.Contains([][]string{{"lt", "le"}, {"eq", "ne", "le", "ge"}, {"gt", "ge"}}[order+1], operator)
}
