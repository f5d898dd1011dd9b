// Package markup implements the XML functions (PostgreSQL manual, 9.15). The constructs with special syntax are in sql/eval,
// and XMLTABLE is in executor/scan.
package markup

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
	"datapunk/types/xml"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{
		"texttoxml": function.Map1C(func(c *function.Call, text string) (string, error) {
			return text, xml.Check(text, c.Env.Format.XMLDocument, c.Env.Format.Warn)
		}),
		"xmltotext":     function.Map1(func(value string) string { return value }),
		"xmlcomment":    function.Map1E(comment),
		"xmltext(text)": function.Map1(strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;", "\r", "&#13;").Replace),
		"xmlvalidate": function.Map2E(func(string, string) (bool, error) {
			return false, pgerr.New(pgerr.FeatureNotSupported, "xmlvalidate is not implemented")
		}),
		"xmlconcat2":                  function.Row(join),
		"xml_is_well_formed":          wellFormed(func(c *function.Call) bool { return c.Env.Format.XMLDocument }),
		"xml_is_well_formed_document": wellFormed(func(*function.Call) bool { return true }),
		"xml_is_well_formed_content":  wellFormed(func(*function.Call) bool { return false }),
		"xmlagg(xml)":                 {Agg: func(*function.Call) (function.Aggregator, error) { return &collector{}, nil }},
	}
	paths(t)
	mappings(t)
	return t
}

func comment(text string) (string, error) {
	if strings.Contains(text, "--") || strings.HasSuffix(text, "-") {
		return "", pgerr.New(pgerr.InvalidXmlComment, "invalid XML comment")
	}
	return "<!--" + text + "-->", nil
}

func wellFormed(document func(*function.Call) bool) function.Impl {
	return function.Map1C(func(c *function.Call, text string) (bool, error) {
		return xml.Check(text, document(c), nil) == nil, nil
	})
}

func join(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	var parts []string
	for _, a := range args {
		if !a.Null(i) {
			parts = append(parts, a.String(i))
		}
	}
	if len(parts) == 0 {
		out.SetNull(i)
	} else {
		out.SetString(i, xml.Concat(parts))
	}
	return nil
}

// collector is xmlagg.
type collector struct {
	groups [][]string
	bytes  int
}

// Grow implements function.Aggregator.
func (a *collector) Grow(n int) {
	for len(a.groups) < n {
		a.groups = append(a.groups, nil)
	}
}

// Add takes the values that are not null.
func (a *collector) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, i := range sel {
		if !args[0].Null(int(i)) {
			value := strings.Clone(args[0].String(int(i)))
			a.groups[groups[k]] = append(a.groups[groups[k]], value)
			a.bytes += len(value)
		}
	}
	return nil
}

// Merge implements function.Aggregator.
func (a *collector) Merge(other function.Aggregator, from, to int) error {
	b := other.(*collector)
	a.groups[to] = append(a.groups[to], b.groups[from]...)
	for _, value := range b.groups[from] {
		a.bytes += len(value)
	}
	return nil
}

// Result concatenates each group.
func (a *collector) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		if group := a.groups[first+i]; len(group) == 0 {
			out.SetNull(i)
		} else {
			out.SetString(i, xml.Concat(group))
		}
	}
	return nil
}

// Collected implements function.Collector.
func (a *collector) Collected() int { return a.Size() }

// Size implements function.Aggregator.
func (a *collector) Size() int { return a.bytes + len(a.groups)*24 }
