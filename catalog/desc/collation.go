package desc

import "datapunk/types"

// Collation is a user-defined collation. It has the order of a built-in one.
type Collation struct {
	Placed
	Like     types.OID `json:"like"`     // the built-in collation that implements it
	Provider byte      `json:"provider"` // this and the next four fields are as in pg_collation
	Encoding int32     `json:"encoding"`
	Collate  string    `json:"collate,omitempty"`
	Ctype    string    `json:"ctype,omitempty"`
	Locale   string    `json:"locale,omitempty"`
	Loose    bool      `json:"loose,omitempty"`   // nondeterministic
	Version  string    `json:"version,omitempty"` // version of the ICU locale's order at creation
	Tag      string    `json:"tag,omitempty"`     // shown instead of Locale, which determines the order
}

// ID implements Object.
func (c *Collation) ID() ID { return ID{Class: ClassCollation, OID: c.OID} }

// Lookup returns the collation's name in its schema.
func (c *Collation) Lookup() Lookup { return c.lookup(ClassCollation) }

// Needs returns the schema.
func (c *Collation) Needs() []Need { return []Need{c.needsSchema()} }

// Duplicate returns a mutable copy.
func (c *Collation) Duplicate() PlacedObject {
	return new(*c)
}
