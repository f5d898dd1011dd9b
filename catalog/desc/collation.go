package desc

import "datapunk/types"

// Collation is an order of text that a user made: one of PostgreSQL's own by another name.
type Collation struct {
	Placed
	Like     types.OID `json:"like"`     // the one whose order it has
	Provider byte      `json:"provider"` // as in pg_collation, as are the following
	Encoding int32     `json:"encoding"`
	Collate  string    `json:"collate,omitempty"`
	Ctype    string    `json:"ctype,omitempty"`
	Locale   string    `json:"locale,omitempty"`
	Loose    bool      `json:"loose,omitempty"`   // it is nondeterministic
	Version  string    `json:"version,omitempty"` // of an ICU locale's order when the collation was made
	Tag      string    `json:"tag,omitempty"`     // shown instead of Locale, which determines the order
}

// ID names the collation.
func (c *Collation) ID() ID { return ID{Class: ClassCollation, OID: c.OID} }

// Lookup is the collation's name in its schema.
func (c *Collation) Lookup() Lookup { return c.lookup(ClassCollation) }

// Needs is the schema.
func (c *Collation) Needs() []Need { return []Need{c.needsSchema()} }

// Duplicate makes a descriptor that may be changed.
func (c *Collation) Duplicate() PlacedObject {
	d := *c
	return &d
}
