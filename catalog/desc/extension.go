package desc

import (
	"slices"

	"datapunk/types"
)

// Extension is an installed extension.
type Extension struct {
	OID     types.OID `json:"oid"`
	Name    string    `json:"name"`
	Owner   types.OID `json:"owner"`
	Schema  types.OID `json:"schema"`
	Version string    `json:"version"`
	// Settled: its objects cannot be moved to another schema.
	Settled bool `json:"settled,omitempty"`
	// Requires are the extensions without which it cannot be.
	Requires []types.OID `json:"requires,omitempty"`
	// Members are its objects, but for the functions that name it themselves (Function.Extension).
	Members []ID `json:"members,omitempty"`
	// Tables are those whose rows are dumped, though the extension makes the tables.
	Tables []DumpedTable `json:"tables,omitempty"`
	// Initial are the privileges that its scripts have left on members. A dump has only what differs from these.
	Initial []InitialGrants `json:"initial,omitempty"`
	// NoRelocate names the required extensions that must stay in their schemas.
	NoRelocate []string `json:"norelocate,omitempty"`
	// NoDefaultGrants is set once its internal objects are known to have no default privileges.
	NoDefaultGrants bool `json:"nodefaultgrants,omitempty"`
	// Migrations counts the entries of ext.Extension.Migrations that have run.
	Migrations int `json:"migrations,omitempty"`
}

// InitialGrants are those on one object or column (pg_init_privs).
type InitialGrants struct {
	On     ID      `json:"on"`
	Grants []Grant `json:"acl"`
}

// DumpedTable is a table of an extension whose rows are its users' own (pg_extension_config_dump).
type DumpedTable struct {
	Relation  types.OID `json:"relation"`
	Condition string    `json:"condition,omitempty"` // WHERE … of the rows
}

// ID names the extension.
func (e *Extension) ID() ID { return ID{Class: ClassExtension, OID: e.OID} }

// Lookup is the extension's name.
func (e *Extension) Lookup() Lookup { return Lookup{Class: ClassExtension, Name: e.Name} }

// Needs is the schema of its objects, and other extensions.
func (e *Extension) Needs() []Need {
	needs := []Need{{On: ID{Class: ClassSchema, OID: e.Schema}}}
	for _, oid := range e.Requires {
		needs = append(needs, Need{On: ID{Class: ClassExtension, OID: oid}})
	}
	return needs
}

// Clone copies the extension so deep that its slices may be changed.
func (e *Extension) Clone() *Extension {
	c := *e
	c.Requires, c.Members, c.Tables = slices.Clone(e.Requires), slices.Clone(e.Members), slices.Clone(e.Tables)
	c.Initial = slices.Clone(e.Initial)
	return &c
}
