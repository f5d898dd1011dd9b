package desc

import "datapunk/types"

// Placed has the fields common to objects that belong to a schema and have an owner.
type Placed struct {
	OID    types.OID `json:"oid"`
	Name   string    `json:"name"`
	Schema types.OID `json:"schema"`
	Owner  types.OID `json:"owner"`
}

// PlacedObject is a descriptor that embeds Placed.
type PlacedObject interface {
	Object
	// Place returns the common fields.
	Place() *Placed
	// Duplicate returns a mutable copy.
	Duplicate() PlacedObject
}

// Place implements PlacedObject.
func (p *Placed) Place() *Placed { return p }

func (p *Placed) lookup(class types.OID) Lookup {
	return Lookup{Class: class, Namespace: p.Schema, Name: p.Name}
}

func (p *Placed) needsSchema() Need { return Need{On: ID{Class: ClassSchema, OID: p.Schema}} }
