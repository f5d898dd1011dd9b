package desc

import (
	"maps"
	"slices"

	"datapunk/types"
)

// SearchConfig is a text search configuration (pg_ts_config).
type SearchConfig struct {
	Placed
	Parser types.OID `json:"parser"`
	// Dictionaries maps each token type to the dictionaries that are consulted for it, in order.
	Dictionaries map[int][]types.OID `json:"dictionaries,omitempty"`
}

// ID implements Object.
func (c *SearchConfig) ID() ID { return ID{Class: ClassTSConfig, OID: c.OID} }

// Lookup returns its name in its schema.
func (c *SearchConfig) Lookup() Lookup { return c.lookup(ClassTSConfig) }

// Needs returns the schema, and the users' dictionaries.
func (c *SearchConfig) Needs() []Need {
	needs := []Need{c.needsSchema()}
	var list []types.OID
	for _, d := range c.Dictionaries {
		list = append(list, d...)
	}
	slices.Sort(list)
	for _, oid := range slices.Compact(list) {
		if oid >= FirstUser {
			needs = append(needs, Need{On: ID{Class: ClassTSDictionary, OID: oid}})
		}
	}
	return needs
}

// Duplicate returns a mutable copy, which shares the lists of dictionaries with the original.
func (c *SearchConfig) Duplicate() PlacedObject {
	d := *c
	d.Dictionaries = maps.Clone(c.Dictionaries)
	return &d
}

// SearchDictionary turns words into lexemes (pg_ts_dict).
type SearchDictionary struct {
	Placed
	Template types.OID      `json:"template"`
	Options  []SearchOption `json:"options,omitempty"`
}

// SearchOption is an option of a text search dictionary.
type SearchOption struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Number bool   `json:"number,omitempty"` // it was written without quotes
}

// ID implements Object.
func (d *SearchDictionary) ID() ID { return ID{Class: ClassTSDictionary, OID: d.OID} }

// Lookup returns its name in its schema.
func (d *SearchDictionary) Lookup() Lookup { return d.lookup(ClassTSDictionary) }

// Needs returns the schema, and the template of an extension.
func (d *SearchDictionary) Needs() []Need {
	return appendUserDependencies([]Need{d.needsSchema()}, ClassTSTemplate, d.Template)
}

// Duplicate returns a mutable copy, which shares its options with the original.
func (d *SearchDictionary) Duplicate() PlacedObject {
	return new(*d)
}

// SearchTemplate is a text search template that an extension provides (pg_ts_template).
type SearchTemplate struct {
	Placed
	Init    types.OID `json:"init,omitempty"` // functions
	Lexize  types.OID `json:"lexize"`
	Lexemes string    `json:"lexemes"` // the symbol of Lexize
}

// ID implements Object.
func (t *SearchTemplate) ID() ID { return ID{Class: ClassTSTemplate, OID: t.OID} }

// Lookup returns its name in its schema.
func (t *SearchTemplate) Lookup() Lookup { return t.lookup(ClassTSTemplate) }

// Needs returns the schema and the functions.
func (t *SearchTemplate) Needs() []Need {
	return appendUserDependencies([]Need{t.needsSchema()}, ClassProc, t.Init, t.Lexize)
}

// Duplicate returns a mutable copy.
func (t *SearchTemplate) Duplicate() PlacedObject {
	return new(*t)
}
