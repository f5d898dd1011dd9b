package schemadiff

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/index/fulltext/analyze"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

func (m *model) searchParser(p *desc.SearchParser) {
	o := m.addPlaced(p, "TEXT SEARCH PARSER", desc.Placed{Name: p.Name, Schema: p.Schema}, "", operatorRank)
	var options []string
	for i, name := range []string{"START", "GETTOKEN", "END", "HEADLINE", "LEXTYPES"} {
		options = append(options, m.callback(name, p.Functions[i]))
	}
	o.create = "CREATE " + o.target + " (" + list(options...) + ")"
}

func (m *model) searchTemplate(t *desc.SearchTemplate) {
	o := m.addPlaced(t, "TEXT SEARCH TEMPLATE", desc.Placed{Name: t.Name, Schema: t.Schema}, "", operatorRank)
	o.create = "CREATE " + o.target + " (" + list(m.callback("INIT", t.Init), m.callback("LEXIZE", t.Lexize)) + ")"
}

func (m *model) searchDictionary(d *desc.SearchDictionary) {
	o := m.addPlaced(d, "TEXT SEARCH DICTIONARY", d.Placed, "", operatorRank)
	options := []string{m.reference("TEMPLATE", desc.ClassTSTemplate, d.Template)}
	o.definition = options[0]
	for _, option := range d.Options {
		name, value := m.ident(option.Name), option.Value
		if !option.Number {
			value = literal(value)
		}
		options = append(options, name+" = "+value)
		o.setInline("option "+name, "ALTER "+o.target+" ("+name+" = "+value+")", "ALTER "+o.target+" ("+name+")")
	}
	o.create = "CREATE " + o.target + " (" + list(options...) + ")"
}

func (m *model) searchConfig(c *desc.SearchConfig) {
	o := m.addPlaced(c, "TEXT SEARCH CONFIGURATION", c.Placed, "", operatorRank)
	o.create = "CREATE " + o.target + " (" + m.reference("PARSER", desc.ClassTSParser, c.Parser) + ")"
	o.needs = append(o.needs, desc.ID{Class: desc.ClassTSParser, OID: c.Parser})
	for _, kind := range slices.Sorted(maps.Keys(c.Dictionaries)) {
		token := m.ident(analyze.Kinds[kind-1][0])
		dictionaries := sliceutil.Map(c.Dictionaries[kind], func(oid types.OID) string { return m.nameOf(desc.ClassTSDictionary, oid) })
		o.set("mapping "+token, "ALTER "+o.target+" ALTER MAPPING FOR "+token+" WITH "+list(dictionaries...), "ALTER "+o.target+" DROP MAPPING FOR "+token)
	}
}
