package desc

import (
	"strconv"

	"datapunk/types"
)

// The classes of publications, their tables and their schemas.
const (
	ClassPublication       types.OID = 6104
	ClassPublicationTable  types.OID = 6106
	ClassPublicationSchema types.OID = 6237
)

// Publication is a set of tables whose changes are published for logical replication (pg_publication).
type Publication struct {
	Plain
	AllTables bool `json:"alltables,omitempty"`
	// Without is the set of operations that are not published: Insert, Update, Delete, Truncate.
	Without Privilege `json:"without,omitempty"`
	ViaRoot bool      `json:"viaroot,omitempty"` // publish_via_partition_root
	// Generated is publish_generated_columns = stored.
	Generated bool `json:"generated,omitempty"`
}

// ID implements Object.
func (p *Publication) ID() ID { return ID{Class: ClassPublication, OID: p.OID} }

// Lookup returns the publication's name.
func (p *Publication) Lookup() Lookup { return Lookup{Class: ClassPublication, Name: p.Name} }

// Needs returns nil. The published tables and schemas have descriptors of their own.
func (p *Publication) Needs() []Need { return nil }

// Copy returns a mutable copy.
func (p *Publication) Copy() PlainObject {
	return new(*p)
}

// PublicationTable is a table of a publication (pg_publication_rel).
type PublicationTable struct {
	OID         types.OID `json:"oid"`
	Publication types.OID `json:"publication"`
	Relation    types.OID `json:"relation"`
	Columns     []int16   `json:"columns,omitempty"` // ascending; empty means all
	Where       string    `json:"where,omitempty"`   // stored expression
	Filter      []int16   `json:"filter,omitempty"`  // the columns that Where references
}

// ID implements Object.
func (p *PublicationTable) ID() ID { return ID{Class: ClassPublicationTable, OID: p.OID} }

// Lookup identifies the object by publication and table.
func (p *PublicationTable) Lookup() Lookup {
	return PublishedIn(ClassPublicationTable, p.Publication, p.Relation)
}

// Needs returns automatic dependencies on the publication and the table, and normal ones on the referenced columns.
func (p *PublicationTable) Needs() []Need {
	table := ID{Class: ClassRelation, OID: p.Relation}
	needs := []Need{{On: ID{Class: ClassPublication, OID: p.Publication}, Kind: Automatic}, {On: table, Kind: Automatic}}
	for _, list := range [][]int16{p.Columns, p.Filter} {
		for _, n := range list {
			table.Sub = n
			needs = append(needs, Need{On: table})
		}
	}
	return needs
}

// PublicationSchema is a schema all of whose tables are in a publication (pg_publication_namespace).
type PublicationSchema struct {
	OID         types.OID `json:"oid"`
	Publication types.OID `json:"publication"`
	Schema      types.OID `json:"schema"`
}

// ID implements Object.
func (p *PublicationSchema) ID() ID { return ID{Class: ClassPublicationSchema, OID: p.OID} }

// Lookup identifies the object by publication and schema.
func (p *PublicationSchema) Lookup() Lookup {
	return PublishedIn(ClassPublicationSchema, p.Publication, p.Schema)
}

// Needs returns automatic dependencies on the publication and the schema.
func (p *PublicationSchema) Needs() []Need {
	return []Need{{On: ID{Class: ClassPublication, OID: p.Publication}, Kind: Automatic}, {On: ID{Class: ClassSchema, OID: p.Schema}, Kind: Automatic}}
}

// PublishedIn returns the lookup key of a publication's table or schema.
func PublishedIn(class, publication, object types.OID) Lookup {
	return Lookup{Class: class, Namespace: publication, Name: strconv.FormatUint(uint64(object), 10)}
}

// Includes reports whether the publication sends a column of a table that has no column list.
func (p *Publication) Includes(c *Column) bool {
	return !c.Dropped && (!c.Generated || p.Generated && !c.Virtual)
}
