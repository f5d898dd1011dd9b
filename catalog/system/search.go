package system

import (
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/types"
	"datapunk/types/format"
)

// SearchConfig is a configuration of text search, one of the system's or a user's, or nil.
func SearchConfig(s catalog.Snapshot, config types.OID) *desc.SearchConfig {
	if c, ok := s.Get(desc.ClassTSConfig, config).(*desc.SearchConfig); ok {
		return c
	}
	for _, f := range factRows("pg_ts_config") {
		if types.FactOID(f[0]) != config {
			continue
		}
		c := &desc.SearchConfig{Placed: placedFact(f), Parser: types.FactOID(f[4]), Dictionaries: map[int][]types.OID{}}
		for _, f := range factRows("pg_ts_config_map") {
			if types.FactOID(f[0]) == config {
				kind := number(f[1])
				c.Dictionaries[kind] = append(c.Dictionaries[kind], types.FactOID(f[3]))
			}
		}
		return c
	}
	return nil
}

// SearchDictionary is a dictionary, one of the system's or a user's, or nil.
func SearchDictionary(s catalog.Snapshot, dictionary types.OID) *desc.SearchDictionary {
	if d, ok := s.Get(desc.ClassTSDictionary, dictionary).(*desc.SearchDictionary); ok {
		return d
	}
	for _, f := range factRows("pg_ts_dict") {
		if types.FactOID(f[0]) != dictionary {
			continue
		}
		d := &desc.SearchDictionary{Placed: placedFact(f), Template: types.FactOID(f[4])}
		for option := range strings.SplitSeq(strings.TrimPrefix(f[5], `\N`), ", ") {
			if name, value, ok := strings.Cut(option, " = "); ok {
				d.Options = append(d.Options, desc.SearchOption{Name: name, Value: strings.Trim(value, "'")})
			}
		}
		return d
	}
	return nil
}

func placedFact(f []string) desc.Placed {
	return desc.Placed{OID: types.FactOID(f[0]), Name: f[1], Schema: types.FactOID(f[2]), Owner: types.FactOID(f[3])}
}

// SearchTemplate returns the name by which package analyze knows a dictionary template.
func SearchTemplate(s catalog.Snapshot, template types.OID) string {
	if t, ok := s.Get(desc.ClassTSTemplate, template).(*desc.SearchTemplate); ok {
		return t.Lexemes
	}
	for _, f := range factRows("pg_ts_template") {
		if types.FactOID(f[0]) == template {
			return f[1]
		}
	}
	return ""
}

// Converter is the function of the system's own conversion between two encodings, 0 if there is none.
func Converter(from, to int32) types.OID {
	for _, f := range factRows("pg_conversion") {
		if number(f[4]) == int(from) && number(f[5]) == int(to) {
			return types.FactOID(f[6])
		}
	}
	return 0
}

// addSearch adds the users' objects to tables of facts: of text search, conversions, access methods.
func addSearch(r *Rows, s *Source, table string) {
	switch table {
	case "pg_conversion":
		for o := range s.All(desc.ClassConversion) {
			c := o.(*desc.Conversion)
			r.Add(c.OID, c.Name, c.Schema, c.Owner, c.From, c.To, c.Function, c.Default)
		}
	case "pg_am":
		for o := range s.All(desc.ClassAccessMethod) {
			m := o.(*desc.AccessMethod)
			kind := byte('t')
			if m.Index {
				kind = 'i'
			}
			r.Add(m.OID, m.Name, m.Handler, kind)
		}
		listed := map[string]bool{}
		for o := range s.All(desc.ClassRelation) {
			if x := o.(*desc.Relation).Index; x != nil && access.Methods[x.Method].Own && !listed[x.Method] {
				listed[x.Method] = true
				r.Add(access.Methods[x.Method].OID, x.Method, types.OID(0), byte('i'))
			}
		}
	case "pg_ts_parser":
		for o := range s.All(desc.ClassTSParser) {
			p := o.(*desc.SearchParser)
			r.Add(p.OID, p.Name, p.Schema, p.Functions[0], p.Functions[1], p.Functions[2], p.Functions[3], p.Functions[4])
		}
	case "pg_ts_template":
		for o := range s.All(desc.ClassTSTemplate) {
			t := o.(*desc.SearchTemplate)
			r.Add(t.OID, t.Name, t.Schema, t.Init, t.Lexize)
		}
	case "pg_ts_dict":
		for o := range s.All(desc.ClassTSDictionary) {
			d := o.(*desc.SearchDictionary)
			r.Add(d.OID, d.Name, d.Schema, d.Owner, d.Template, orNull(optionList(d.Options)))
		}
	case "pg_ts_config":
		for o := range s.All(desc.ClassTSConfig) {
			c := o.(*desc.SearchConfig)
			r.Add(c.OID, c.Name, c.Schema, c.Owner, c.Parser)
		}
	case "pg_ts_config_map":
		for o := range s.All(desc.ClassTSConfig) {
			c := o.(*desc.SearchConfig)
			kinds := slices.Collect(maps.Keys(c.Dictionaries))
			slices.Sort(kinds)
			for _, kind := range kinds {
				for i, d := range c.Dictionaries[kind] {
					r.Add(c.OID, int32(kind), int32(i+1), d)
				}
			}
		}
	}
}

// optionList is options as pg_ts_dict has them, which is how a statement would.
func optionList(options []desc.SearchOption) string {
	var list []string
	for _, o := range options {
		value := o.Value
		if !o.Number {
			value = format.QuoteLiteral(value)
		}
		list = append(list, format.QuoteIdent(o.Name)+" = "+value)
	}
	return strings.Join(list, ", ")
}
