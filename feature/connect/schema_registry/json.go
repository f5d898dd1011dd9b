package registry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"

	pgjsonschema "datapunk/feature/app/pg_jsonschema"
	"datapunk/internal/textutil"
)

type node = jsonschema.Schema

// jsonSchema is compared structurally: the reader has to accept every document that the writer allows. What cannot be shown that way
// counts as incompatible. As in Confluent's registry, oneOf is treated like anyOf, and a default satisfies required.
type jsonSchema struct {
	jsonText
	root *node
}

func parseJSON(ctx context.Context, text string, references []document) (schema, error) {
	others := map[string]string{}
	for _, d := range references {
		others[d.name] = d.text
	}
	root, err := pgjsonschema.Compile(text, others, jsonschema.Draft7, ctx.Err)
	return jsonSchema{jsonText(text), root}, err
}

func (s jsonSchema) reads(writer schema) []problem {
	return (&jsonDiff{open: map[[2]*node]bool{}, steps: 200_000}).compare("#", s.root, writer.(jsonSchema).root)
}

type jsonDiff struct {
	open  map[[2]*node]bool // the comparisons under way, which a recursive schema may assume to succeed
	steps int
}

var anything, nothing = &node{}, &node{Bool: new(false)}

// subschema converts a keyword's value, which may be missing or a Boolean.
func subschema(value any) *node {
	if n, _ := value.(*node); n != nil {
		return n
	} else if value == false {
		return nothing
	}
	return anything
}

func forbids(n *node) bool { return n.Bool != nil && !*n.Bool }

// conjuncts returns the schemas that apply besides n's own keywords.
func conjuncts(n *node) []*node {
	list := append([]*node{n.Ref, n.RecursiveRef}, n.AllOf...)
	if n.DynamicRef != nil {
		list = append(list, n.DynamicRef.Ref)
	}
	return slices.DeleteFunc(list, func(n *node) bool { return n == nil })
}

func (d *jsonDiff) compare(path string, r, w *node) (found []problem) {
	const maxDepth = 1000
	if d.steps--; d.steps < 0 || len(d.open) > maxDepth {
		return []problem{{field: path, rule: "SCHEMA_TOO_COMPLEX", message: "the comparison was abandoned"}}
	}
	pair := [2]*node{r, w}
	if r == anything || forbids(w) || d.open[pair] {
		return nil
	}
	d.open[pair] = true
	defer delete(d.open, pair)
	if found = d.direct(path, r, w); found == nil {
		return nil
	}
	for _, part := range conjuncts(w) { // any one of them is enough
		if found = d.compare(path, r, part); found == nil {
			return nil
		}
	}
	if branches := slices.Concat(w.AnyOf, w.OneOf); branches != nil {
		for _, branch := range branches {
			if found = d.compare(path, r, branch); found != nil {
				break
			}
		}
	}
	return found
}

// direct compares the reader's keywords with the writer's own.
func (d *jsonDiff) direct(path string, r, w *node) []problem {
	c := comparison{d, path, r, w, nil}
	c.values()
	for kind, check := range []func(){c.numbers, c.strings, c.arrays, c.objects} {
		if c.found == nil && mayBe(w, []string{"number", "string", "array", "object"}[kind]) {
			check()
		}
	}
	c.conditions()
	for _, part := range conjuncts(r) {
		c.within("", part, w)
	}
	for _, branches := range [][]*node{r.AnyOf, r.OneOf} {
		c.require(branches == nil || d.covered(branches, w),
			"", "COMBINED_TYPE_SUBSCHEMAS_CHANGED", "none of the reader's alternatives accepts the writer's values")
	}
	return c.found
}

// covered reports whether one of the reader's alternatives accepts the writer's values, or one does for each of the writer's alternatives.
func (d *jsonDiff) covered(alternatives []*node, w *node) bool {
	missed := func(w *node) bool {
		return !slices.ContainsFunc(alternatives, func(r *node) bool { return d.compare("", r, w) == nil })
	}
	return w.AnyOf != nil && !slices.ContainsFunc(w.AnyOf, missed) || w.OneOf != nil && !slices.ContainsFunc(w.OneOf, missed) || !missed(w)
}

func mayBe(n *node, kind string) bool {
	return n.Types == nil || slices.Contains(n.Types.ToStrings(), kind) || kind == "number" && mayBe(n, "integer")
}

// comparison collects the problems of one pair of schemas.
type comparison struct {
	*jsonDiff
	path  string
	r, w  *node
	found []problem
}

func (c *comparison) require(ok bool, suffix, rule, message string, args ...any) {
	if !ok && len(c.found) < maxProblems {
		c.found = append(c.found, problem{field: c.path + suffix, rule: rule, message: fmt.Sprintf(message, args...)})
	}
}

func (c *comparison) within(suffix string, r, w *node) {
	if len(c.found) < maxProblems {
		c.found = append(c.found, c.compare(c.path+suffix, r, w)...)
	}
}

// listed returns the JSON texts of the only values that a schema allows, or nil.
func listed(n *node) map[string]bool {
	values := n.Enum
	if n.Const != nil {
		values = &jsonschema.Enum{Values: []any{*n.Const}}
	} else if values == nil {
		return nil
	}
	set := map[string]bool{}
	for _, value := range values.Values {
		set[textutil.JSON(value)] = true
	}
	return set
}

func (c *comparison) values() {
	r, w := c.r, c.w
	c.require(!forbids(r), "", "TYPE_NARROWED", "the reader accepts no value")
	if r.Types != nil {
		accepted := r.Types.ToStrings()
		c.require(w.Types != nil && !slices.ContainsFunc(w.Types.ToStrings(), func(kind string) bool {
			return !slices.Contains(accepted, kind) && (kind != "integer" || !slices.Contains(accepted, "number"))
		}), "", "TYPE_CHANGED", "the reader accepts only %v", accepted)
	}
	if accepted, written := listed(r), listed(w); accepted != nil {
		c.require(written != nil, "", "ENUM_ADDED", "the reader accepts only listed values")
		for _, value := range slices.Sorted(maps.Keys(written)) {
			c.require(accepted[value], "", "ENUM_ARRAY_NARROWED", "the reader lacks the value %s", value)
		}
	}
}

// bound compares an upper (sign 1) or lower (sign -1) limit.
func (c *comparison) bound(rule string, sign int, r, w *big.Rat) {
	if r == nil {
		return
	}
	change := map[int]string{1: "_DECREASED", -1: "_INCREASED"}[sign]
	if w == nil {
		change = "_ADDED"
	}
	c.require(w != nil && r.Cmp(w)*sign >= 0, "", rule+change, "the writer may go beyond the reader's limit of %s", r.RatString())
}

func (c *comparison) count(name string, readerMin, writerMin, readerMax, writerMax *int) {
	rational := func(n *int) *big.Rat {
		if n == nil {
			return nil
		}
		return big.NewRat(int64(*n), 1)
	}
	c.bound("MIN_"+name, -1, rational(readerMin), rational(writerMin))
	c.bound("MAX_"+name, 1, rational(readerMax), rational(writerMax))
}

func (c *comparison) numbers() {
	r, w := c.r, c.w
	c.bound("MAXIMUM", 1, r.Maximum, cmp.Or(w.Maximum, w.ExclusiveMaximum))
	c.bound("MINIMUM", -1, r.Minimum, cmp.Or(w.Minimum, w.ExclusiveMinimum))
	c.bound("EXCLUSIVE_MAXIMUM", 1, r.ExclusiveMaximum, w.ExclusiveMaximum)
	c.bound("EXCLUSIVE_MINIMUM", -1, r.ExclusiveMinimum, w.ExclusiveMinimum)
	c.require(r.MultipleOf == nil || w.MultipleOf != nil && new(big.Rat).Quo(w.MultipleOf, r.MultipleOf).IsInt(),
		"", "MULTIPLE_OF_CHANGED", "the writer's values need not be multiples of the reader's number")
}

func (c *comparison) strings() {
	r, w := c.r, c.w
	c.count("LENGTH", r.MinLength, w.MinLength, r.MaxLength, w.MaxLength)
	c.require(r.Pattern == nil || w.Pattern != nil && r.Pattern.String() == w.Pattern.String(), "", "PATTERN_CHANGED", "the writer lacks the reader's pattern")
}

// item returns the schema of an array's element i, and the number of elements that have their own.
func item(n *node, i int) (*node, int) {
	prefix, rest := n.PrefixItems, subschema(n.Items2020)
	if tuple, ok := n.Items.([]*node); ok {
		prefix, rest = tuple, subschema(n.AdditionalItems)
	} else if n.Items != nil {
		rest = subschema(n.Items)
	}
	if i < len(prefix) {
		return prefix[i], len(prefix)
	}
	return rest, len(prefix)
}

func (c *comparison) arrays() {
	c.count("ITEMS", c.r.MinItems, c.w.MinItems, c.r.MaxItems, c.w.MaxItems)
	c.count("CONTAINS", c.r.MinContains, c.w.MinContains, c.r.MaxContains, c.w.MaxContains)
	c.require(!c.r.UniqueItems || c.w.UniqueItems, "", "UNIQUE_ITEMS_ADDED", "the writer may repeat items")
	for i := 0; ; i++ {
		r, inReader := item(c.r, i)
		w, inWriter := item(c.w, i)
		if i >= max(inReader, inWriter) {
			c.within("/items", r, w)
			return
		}
		c.within("/items/"+strconv.Itoa(i), r, w)
	}
}

// property returns the schemas that apply to an object's member.
func property(n *node, name string) (list []*node) {
	if p := n.Properties[name]; p != nil {
		list = append(list, p)
	}
	for pattern, p := range n.PatternProperties {
		if pattern.MatchString(name) {
			list = append(list, p)
		}
	}
	if list == nil {
		return []*node{additional(n)}
	}
	return list
}

func additional(n *node) *node {
	if n.AdditionalProperties == nil && len(conjuncts(n))+len(n.AnyOf)+len(n.OneOf) == 0 {
		return subschema(n.UnevaluatedProperties)
	}
	return subschema(n.AdditionalProperties)
}

func (c *comparison) objects() {
	r, w := c.r, c.w
	c.count("PROPERTIES", r.MinProperties, w.MinProperties, r.MaxProperties, w.MaxProperties)
	for _, name := range r.Required {
		c.require(slices.Contains(w.Required, name) || subschema(r.Properties[name]).Default != nil, "/properties/"+name,
			"REQUIRED_ATTRIBUTE_ADDED", "the reader requires it and the writer does not; give it a default, or make it optional")
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.Properties)), maps.Keys(w.Properties))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		at, written := "/properties/"+name, property(w, name)
		for _, read := range property(r, name) {
			switch {
			case written[0] == anything:
				c.require(c.compare(at, read, anything) == nil, at, "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
					`the writer allows any value here, because it lacks "additionalProperties": false`)
			case forbids(read):
				c.require(forbids(written[0]), at, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", "the reader does not allow this property")
			default:
				if !slices.ContainsFunc(written[1:], func(other *node) bool { return c.compare(at, read, other) == nil }) {
					c.within(at, read, written[0])
				}
			}
		}
	}
	c.require(c.compare("", additional(r), additional(w)) == nil, "/additionalProperties", "ADDITIONAL_PROPERTIES_NARROWED",
		"the writer allows further properties that the reader does not")
	c.within("/propertyNames", subschema(r.PropertyNames), subschema(w.PropertyNames))
	c.patterns()
}

func (c *comparison) patterns() {
	written := map[string]*node{}
	for pattern, n := range c.w.PatternProperties {
		written[pattern.String()] = n
	}
	for pattern, read := range c.r.PatternProperties {
		c.within("/patternProperties/"+pattern.String(), read, cmp.Or(written[pattern.String()], additional(c.w)))
		delete(written, pattern.String())
	}
	for pattern, n := range written {
		c.within("/patternProperties/"+pattern, additional(c.r), n)
	}
}

// conditions requires the keywords that are not monotonic to be equivalent.
func (c *comparison) conditions() {
	r, w := c.r, c.w
	same := func(keyword string, a, b *node) {
		c.require(a == nil || b != nil && c.compare("", a, b) == nil && c.compare("", b, a) == nil, "/"+keyword, "CONDITION_CHANGED",
			"the writer does not have the same condition")
	}
	same("not", r.Not, w.Not)
	same("if", r.If, w.If)
	same("then", r.Then, w.Then)
	same("else", r.Else, w.Else)
	same("contains", r.Contains, w.Contains)
	same("unevaluatedItems", r.UnevaluatedItems, w.UnevaluatedItems)
	same("unevaluatedProperties", r.UnevaluatedProperties, w.UnevaluatedProperties)
	written := dependencies(w)
	for name, read := range dependencies(r) {
		c.within("/dependencies/"+name, read, subschema(written[name]))
	}
}

// dependencies returns what a schema demands if a property is present, in the syntax of any draft.
func dependencies(n *node) map[string]*node {
	all := map[string]*node{}
	maps.Copy(all, n.DependentSchemas)
	for name, names := range n.DependentRequired {
		all[name] = &node{Required: names, Ref: all[name]}
	}
	for name, value := range n.Dependencies {
		names, _ := value.([]string)
		all[name] = &node{Required: names, Ref: subschema(value)}
	}
	return all
}
