package explain

import (
	"encoding/json"
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/types/jsonb"
)

// The YAML and XML formats have the same content and order as the JSON format, and are converted from it.

// YAML converts a plan in JSON to the output of EXPLAIN (FORMAT YAML).
func YAML(text string) string {
	var b strings.Builder
	writeYAML(&b, parseMarkup(text), 0)
	return strings.TrimPrefix(b.String(), "\n")
}

// XML converts a plan in JSON to the output of EXPLAIN (FORMAT XML).
func XML(text string) string {
	var b strings.Builder
	b.WriteString(`<explain xmlns="http://www.postgresql.org/2009/explain">` + "\n")
	for _, query := range parseMarkup(text).items {
		if query.scalar != "" { // a statement without a plan
			b.WriteString("  <" + xmlTag(query.text) + " />\n")
			continue
		}
		writeXML(&b, "Query", query, 1)
	}
	b.WriteString("</explain>")
	return b.String()
}

// markup is a parsed JSON value from which the YAML and XML formats are written. Unlike a Go map, it preserves the
// order of an object's keys.
type markup struct {
	keys   []string // for an object
	items  []*markup
	list   bool
	scalar string // in JSON syntax
	text   string // without quotes and escapes
}

func parseMarkup(text string) *markup {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var read func() *markup
	read = func() *markup {
		token, err := d.Token()
		if err != nil {
			return &markup{}
		}
		m := &markup{}
		switch t := token.(type) {
		case json.Delim:
			m.list = t == '['
			for d.More() {
				if !m.list {
					key, _ := d.Token()
					m.keys = append(m.keys, key.(string))
				}
				m.items = append(m.items, read())
			}
			_, _ = d.Token()
		case string:
			m.scalar, m.text = string(jsonb.AppendQuoted(nil, t)), t
		case json.Number:
			m.scalar, m.text = t.String(), t.String()
		case bool:
			m.scalar = map[bool]string{true: "true", false: "false"}[t]
			m.text = m.scalar
		}
		return m
	}
	return read()
}

// writeYAML writes a value after its key or its dash, indented by depth.
func writeYAML(b *strings.Builder, m *markup, depth int) {
	in := "\n" + strings.Repeat("  ", depth)
	switch {
	case m.scalar != "":
		b.WriteString(m.scalar)
	case m.list:
		for _, item := range m.items {
			b.WriteString(in + "- ")
			if item.list { // a nested list is written on one line
				parts := sliceutil.Map(item.items, func(x *markup) string { return x.scalar })
				b.WriteString("[" + strings.Join(parts, ", ") + "]")
				continue
			}
			var inner strings.Builder
			writeYAML(&inner, item, depth+1)
			b.WriteString(strings.TrimLeft(inner.String(), "\n "))
		}
	default:
		for i, key := range m.keys {
			b.WriteString(in + key + ": ")
			writeYAML(b, m.items[i], depth+1)
		}
	}
}

// xmlText escapes character data.
var xmlText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\r", "&#x0d;")

// xmlTag converts a property name to an element name.
func xmlTag(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '.' {
			return r
		}
		return '-'
	}, name)
}

func writeXML(b *strings.Builder, name string, m *markup, depth int) {
	in, tag := strings.Repeat("  ", depth), xmlTag(name)
	if m.scalar != "" {
		b.WriteString(in + "<" + tag + ">" + xmlText.Replace(m.text) + "</" + tag + ">\n")
		return
	}
	b.WriteString(in + "<" + tag + ">\n")
	for i, item := range m.items {
		switch {
		case !m.list:
			writeXML(b, m.keys[i], item, depth+1)
		case item.scalar != "":
			writeXML(b, "Item", item, depth+1)
		default: // each item of Plans is a Plan
			writeXML(b, strings.TrimSuffix(name, "s"), item, depth+1)
		}
	}
	b.WriteString(in + "</" + tag + ">\n")
}
