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
	// Settled is set if the extension is not relocatable.
	Settled bool `json:"settled,omitempty"`
	// Requires lists the extensions that this one depends on.
	Requires []types.OID `json:"requires,omitempty"`
	// Members lists the member objects, except functions that refer to the extension through Function.Extension.
	Members []ID `json:"members,omitempty"`
	// Tables lists the configuration tables: the extension creates them, but a dump includes their rows.
	Tables []DumpedTable `json:"tables,omitempty"`
	// Initial has the privileges that the scripts left on member objects. A dump includes only the differences from them.
	Initial []InitialGrants `json:"initial,omitempty"`
	// NoRelocate names the required extensions that must stay in their schemas.
	NoRelocate []string `json:"norelocate,omitempty"`
	// NoDefaultGrants is set once its internal objects are known to have no default privileges.
	NoDefaultGrants bool `json:"nodefaultgrants,omitempty"`
	// Migrations counts the entries of ext.Extension.Migrations that have run.
	Migrations int `json:"migrations,omitempty"`
}

// InitialGrants is the initial ACL of an object or column (pg_init_privs).
type InitialGrants struct {
	On     ID      `json:"on"`
	Grants []Grant `json:"acl"`
}

// DumpedTable is an extension's configuration table, which holds user data (pg_extension_config_dump).
type DumpedTable struct {
	Relation  types.OID `json:"relation"`
	Condition string    `json:"condition,omitempty"` // WHERE clause that selects the rows to dump
}

// ID implements Object.
func (e *Extension) ID() ID { return ID{Class: ClassExtension, OID: e.OID} }

// Lookup returns the extension's name.
func (e *Extension) Lookup() Lookup { return Lookup{Class: ClassExtension, Name: e.Name} }

// Needs returns the schema and the required extensions.
func (e *Extension) Needs() []Need {
	needs := []Need{{On: ID{Class: ClassSchema, OID: e.Schema}}}
	for _, oid := range e.Requires {
		needs = append(needs, Need{On: ID{Class: ClassExtension, OID: oid}})
	}
	return needs
}

// Clone returns a copy whose slices may be changed.
func (e *Extension) Clone() *Extension {
	c := *e
	c.Requires, c.Members, c.Tables = slices.Clone(e.Requires), slices.Clone(e.Members), slices.Clone(e.Tables)
	c.Initial = slices.Clone(e.Initial)
	return &c
}
