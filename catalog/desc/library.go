package desc

import "datapunk/types"

// Objects for which PostgreSQL takes functions in C. Users make them of the system's own functions, so that each does what one of
// the system's does, under another name.

// Conversion is one between encodings (pg_conversion).
type Conversion struct {
	Placed
	From     int32     `json:"from"` // encodings, as pg_char_to_encoding numbers them
	To       int32     `json:"to"`
	Function types.OID `json:"function"`
	Default  bool      `json:"default,omitempty"`
}

// ID names the conversion.
func (c *Conversion) ID() ID { return ID{Class: ClassConversion, OID: c.OID} }

// Lookup is its name in its schema.
func (c *Conversion) Lookup() Lookup { return c.lookup(ClassConversion) }

// Needs is the schema.
func (c *Conversion) Needs() []Need { return []Need{c.needsSchema()} }

// Duplicate makes a descriptor that may be changed.
func (c *Conversion) Duplicate() PlacedObject {
	d := *c
	return &d
}

// SearchParser takes texts apart for text search, as the system's own does (pg_ts_parser).
type SearchParser struct {
	Placed
	Functions [5]types.OID `json:"functions"` // start, gettoken, end, headline, lextypes
}

// ID names the parser.
func (p *SearchParser) ID() ID { return ID{Class: ClassTSParser, OID: p.OID} }

// Lookup is its name in its schema.
func (p *SearchParser) Lookup() Lookup { return p.lookup(ClassTSParser) }

// Needs is the schema.
func (p *SearchParser) Needs() []Need { return []Need{p.needsSchema()} }

// Duplicate makes a descriptor that may be changed.
func (p *SearchParser) Duplicate() PlacedObject {
	c := *p
	return &c
}

// AccessMethod is a row of pg_am: a method for tables, which keeps them as heap does, or an extension's for indexes.
type AccessMethod struct {
	Plain
	Handler types.OID `json:"handler"`
	Index   bool      `json:"index,omitempty"`
}

// ID names the access method.
func (m *AccessMethod) ID() ID { return ID{Class: ClassAccessMethod, OID: m.OID} }

// Lookup is its name.
func (m *AccessMethod) Lookup() Lookup { return Lookup{Class: ClassAccessMethod, Name: m.Name} }

// Needs returns the handler.
func (m *AccessMethod) Needs() []Need { return appendUsers(nil, ClassProc, m.Handler) }

// Copy makes a descriptor that may be changed.
func (m *AccessMethod) Copy() PlainObject {
	c := *m
	return &c
}
