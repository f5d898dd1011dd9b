package desc

import "datapunk/types"

// The objects in this file need C functions in PostgreSQL. Here users define them from built-in functions, so each behaves like
// a built-in object under another name.

// Conversion is an encoding conversion (pg_conversion).
type Conversion struct {
	Placed
	From     int32     `json:"from"` // encodings, as pg_char_to_encoding numbers them
	To       int32     `json:"to"`
	Function types.OID `json:"function"`
	Default  bool      `json:"default,omitempty"`
}

// ID implements Object.
func (c *Conversion) ID() ID { return ID{Class: ClassConversion, OID: c.OID} }

// Lookup returns its name in its schema.
func (c *Conversion) Lookup() Lookup { return c.lookup(ClassConversion) }

// Needs returns the schema.
func (c *Conversion) Needs() []Need { return []Need{c.needsSchema()} }

// Duplicate returns a mutable copy.
func (c *Conversion) Duplicate() PlacedObject {
	return new(*c)
}

// SearchParser is a text search parser (pg_ts_parser). It tokenizes like the built-in one.
type SearchParser struct {
	Placed
	Functions [5]types.OID `json:"functions"` // start, gettoken, end, headline, lextypes
}

// ID implements Object.
func (p *SearchParser) ID() ID { return ID{Class: ClassTSParser, OID: p.OID} }

// Lookup returns its name in its schema.
func (p *SearchParser) Lookup() Lookup { return p.lookup(ClassTSParser) }

// Needs returns the schema.
func (p *SearchParser) Needs() []Need { return []Need{p.needsSchema()} }

// Duplicate returns a mutable copy.
func (p *SearchParser) Duplicate() PlacedObject {
	return new(*p)
}

// AccessMethod is a row of pg_am: a table access method, which stores rows as heap does, or an extension's index access method.
type AccessMethod struct {
	Plain
	Handler types.OID `json:"handler"`
	Index   bool      `json:"index,omitempty"`
}

// ID implements Object.
func (m *AccessMethod) ID() ID { return ID{Class: ClassAccessMethod, OID: m.OID} }

// Lookup returns its name.
func (m *AccessMethod) Lookup() Lookup { return Lookup{Class: ClassAccessMethod, Name: m.Name} }

// Needs returns the handler.
func (m *AccessMethod) Needs() []Need { return appendUserDependencies(nil, ClassProc, m.Handler) }

// Copy returns a mutable copy.
func (m *AccessMethod) Copy() PlainObject {
	return new(*m)
}
