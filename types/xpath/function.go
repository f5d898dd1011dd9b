package xpath

import (
	"math"
	"strings"

	"datapunk/types/xml"
)

type call struct {
	prefix, name string
	args         []expression
}

// function is a function of the core library. It takes from least to most arguments.
type function struct {
	least, most int
	run         func(at place, args []Value) (Value, error)
}

// endless is the maximum for a function with any number of arguments.
const endless = 1 << 30

var functions map[string]function

func init() { // the table is of functions that look into it
	functions = map[string]function{
		"last":             {0, 0, func(at place, _ []Value) (Value, error) { return at.among(at.size, noSize) }},
		"position":         {0, 0, func(at place, _ []Value) (Value, error) { return at.among(at.position, noPosition) }},
		"count":            {1, 1, ofNodes(func(n []*xml.Node) Value { return ofNumber(float64(len(n))) })},
		"sum":              {1, 1, ofNodes(sum)},
		"id":               {1, 1, id},
		"local-name":       {0, 1, about(func(n *xml.Node) string { return n.Name })},
		"namespace-uri":    {0, 1, about(func(n *xml.Node) string { return n.Space })},
		"name":             {0, 1, about(fullName)},
		"string":           {0, 1, text(func(s string) Value { return ofText(s) })},
		"string-length":    {0, 1, text(func(s string) Value { return ofNumber(float64(runes(s))) })},
		"normalize-space":  {0, 1, text(func(s string) Value { return ofText(strings.Join(strings.FieldsFunc(s, blank), " ")) })},
		"number":           {0, 1, func(at place, a []Value) (Value, error) { return ofNumber(orNode(at, a).number()), nil }},
		"concat":           {2, endless, concat},
		"starts-with":      {2, 2, texts(func(s, t string) Value { return ofTruth(strings.HasPrefix(s, t)) })},
		"contains":         {2, 2, texts(func(s, t string) Value { return ofTruth(strings.Contains(s, t)) })},
		"substring-before": {2, 2, texts(before)},
		"substring-after":  {2, 2, texts(after)},
		"substring":        {2, 3, substring},
		"translate":        {3, 3, translate},
		"boolean":          {1, 1, func(_ place, a []Value) (Value, error) { return ofTruth(a[0].truth()), nil }},
		"not":              {1, 1, func(_ place, a []Value) (Value, error) { return ofTruth(!a[0].truth()), nil }},
		"true":             {0, 0, func(place, []Value) (Value, error) { return ofTruth(true), nil }},
		"false":            {0, 0, func(place, []Value) (Value, error) { return ofTruth(false), nil }},
		"lang":             {1, 1, lang},
		"floor":            {1, 1, numeric(math.Floor)},
		"ceiling":          {1, 1, numeric(math.Ceil)},
		"round":            {1, 1, numeric(func(n float64) float64 { return math.Floor(n + 0.5) })},
	}
}

func (c *call) eval(at place) (Value, error) {
	if _, ok := at.run.uri(c.prefix); !ok {
		return Value{}, noPrefix
	}
	args := make([]Value, len(c.args))
	for i, a := range c.args {
		var err error
		if args[i], err = a.eval(at); err != nil {
			return Value{}, err
		}
	}
	f, ok := functions[c.name]
	switch {
	case !ok || c.prefix != "":
		return Value{}, noFunction
	case len(args) < f.least || len(args) > f.most:
		return Value{}, badArity
	}
	return f.run(at, args)
}

// among is a number about where the node is, which only a predicate has.
func (at place) among(n int, missing Fault) (Value, error) {
	if at.position == 0 {
		return Value{}, missing
	}
	return ofNumber(float64(n)), nil
}

func blank(r rune) bool { return r == ' ' || r == '\t' || r == '\n' || r == '\r' }

// orNode returns the single argument, or the context node if there is none.
func orNode(at place, args []Value) Value {
	if len(args) > 0 {
		return args[0]
	}
	return Value{Nodes: []*xml.Node{at.node}}
}

func ofNodes(fn func([]*xml.Node) Value) func(place, []Value) (Value, error) {
	return func(_ place, args []Value) (Value, error) {
		if args[0].Kind != Nodes {
			return Value{}, badType
		}
		return fn(args[0].Nodes), nil
	}
}

// about is a text about the first node.
func about(fn func(*xml.Node) string) func(place, []Value) (Value, error) {
	return func(at place, args []Value) (Value, error) {
		v := orNode(at, args)
		if v.Kind != Nodes {
			return Value{}, badType
		}
		if len(v.Nodes) == 0 {
			return ofText(""), nil
		}
		return ofText(fn(v.Nodes[0])), nil
	}
}

func fullName(n *xml.Node) string {
	if n.Prefix == "" {
		return n.Name
	}
	return n.Prefix + ":" + n.Name
}

func text(fn func(string) Value) func(place, []Value) (Value, error) {
	return func(at place, args []Value) (Value, error) { return fn(orNode(at, args).String()), nil }
}

func texts(fn func(string, string) Value) func(place, []Value) (Value, error) {
	return func(_ place, args []Value) (Value, error) { return fn(args[0].String(), args[1].String()), nil }
}

func numeric(fn func(float64) float64) func(place, []Value) (Value, error) {
	return func(_ place, args []Value) (Value, error) { return ofNumber(fn(args[0].number())), nil }
}

func sum(nodes []*xml.Node) Value {
	total := 0.0
	for _, n := range nodes {
		total += parseNumber(n.Text())
	}
	return ofNumber(total)
}

func concat(_ place, args []Value) (Value, error) {
	var b strings.Builder
	for _, a := range args {
		b.WriteString(a.String())
	}
	return ofText(b.String()), nil
}

func before(s, t string) Value {
	found, _, ok := strings.Cut(s, t)
	if !ok {
		found = ""
	}
	return ofText(found)
}

func after(s, t string) Value {
	_, found, _ := strings.Cut(s, t)
	return ofText(found)
}

// substring returns the characters whose 1-based positions are between two rounded numbers.
func substring(_ place, args []Value) (Value, error) {
	from := math.Floor(args[1].number() + 0.5)
	to := math.Inf(1)
	if len(args) > 2 {
		to = from + math.Floor(args[2].number()+0.5)
	}
	var b strings.Builder
	at := 0.0
	for _, r := range args[0].String() {
		if at++; at >= from && at < to {
			b.WriteRune(r)
		}
	}
	return ofText(b.String()), nil
}

func translate(_ place, args []Value) (Value, error) {
	to := []rune(args[2].String())
	table := map[rune]rune{}
	for i, r := range []rune(args[1].String()) {
		if _, ok := table[r]; ok {
			continue
		}
		if table[r] = -1; i < len(to) {
			table[r] = to[i]
		}
	}
	return ofText(strings.Map(func(r rune) rune {
		if t, ok := table[r]; ok {
			return t
		}
		return r
	}, args[0].String())), nil
}

// lang reports whether the context node's language is the given one, or a sublanguage of it.
func lang(at place, args []Value) (Value, error) {
	asked := args[0].String()
	for n := at.node; n != nil; n = n.Parent {
		for _, a := range n.Attributes {
			if a.Prefix == "xml" && a.Name == "lang" {
				given := a.Value
				return ofTruth(len(given) >= len(asked) && strings.EqualFold(given[:len(asked)], asked) &&
					(len(given) == len(asked) || given[len(asked)] == '-')), nil
			}
		}
	}
	return ofTruth(false), nil
}

// id finds elements by their xml:id.
func id(at place, args []Value) (Value, error) {
	wanted := map[string]bool{}
	list := []string{args[0].String()}
	if args[0].Kind == Nodes {
		list = nil
		for _, n := range args[0].Nodes {
			list = append(list, n.Text())
		}
	}
	for _, s := range list {
		for _, word := range strings.FieldsFunc(s, blank) {
			wanted[word] = true
		}
	}
	top, _ := root{}.eval(at)
	var found []*xml.Node
	below(top.Nodes[0], func(n *xml.Node) {
		for _, a := range n.Attributes {
			if a.Prefix == "xml" && a.Name == "id" && wanted[a.Value] {
				found = append(found, n)
				delete(wanted, a.Value)
			}
		}
	})
	return Value{Nodes: found}, at.run.look(len(found))
}
