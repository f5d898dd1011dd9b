package explain

import (
	"encoding/json"
	"strings"

	"datapunk/types/jsonb"
)

// EXPLAIN's other formats say what JSON says, in the same order, so they are made of it.

// YAML is a plan in JSON as EXPLAIN (FORMAT YAML) prints it.
func YAML(text string) string {
	var b strings.Builder
	writeYAML(&b, parseMarkup(text), 0)
	return strings.TrimPrefix(b.String(), "\n")
}

// XML is a plan in JSON as EXPLAIN (FORMAT XML) prints it.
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

// markup is a value of JSON with its keys in their order.
type markup struct {
	keys   []string // of an object
	items  []*markup
	list   bool
	scalar string // as it stands in JSON
	text   string // of a string, what it says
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

// writeYAML writes a value behind its key, or as an item behind its dash; depth is how far it stands in.
func writeYAML(b *strings.Builder, m *markup, depth int) {
	in := "\n" + strings.Repeat("  ", depth)
	switch {
	case m.scalar != "":
		b.WriteString(m.scalar)
	case m.list:
		for _, item := range m.items {
			b.WriteString(in + "- ")
			if item.list { // one in another is written in a line
				parts := make([]string, len(item.items))
				for i, x := range item.items {
					parts[i] = x.scalar
				}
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

// xmlText escapes what XML does not have as it is.
var xmlText = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\r", "&#x0d;")

// xmlTag is a name as that of an element.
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
		default: // Plans have a Plan each
			writeXML(b, strings.TrimSuffix(name, "s"), item, depth+1)
		}
	}
	b.WriteString(in + "</" + tag + ">\n")
}
