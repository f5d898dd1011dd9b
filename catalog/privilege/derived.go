package privilege

import (
	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/types"
)

// withheld returns the privileges that a role cannot use on a chunk or error table, because that would bypass the row policies of
// its source. Row security on the relation itself takes their place. A chunk in a schema for chunks also needs USAGE on the schema of
// its table.
func withheld(s catalog.Snapshot, role, relation types.OID) desc.Privilege {
	r := s.Relation(relation)
	kind := derived.KindOf(s, r)
	if kind != derived.Chunk && kind != derived.ErrorTable || Inherits(s, role, r.Owner) {
		return 0
	} else if kind == derived.Chunk && hiddenBySchema(s, role, r) {
		return Defaults['r'].Owner
	} else if r.Secured {
		return 0
	}
	for _, e := range derived.Sources(s, r) {
		switch {
		case e.From == nil:
		case kind == derived.ErrorTable && Secured(s, role, e.From, false):
			return desc.Select
		case kind == derived.Chunk && (Secured(s, role, e.From, false) || withheld(s, role, e.From.OID) != 0):
			return RowPrivileges
		}
	}
	return 0
}

func hiddenBySchema(s catalog.Snapshot, role types.OID, chunk *desc.Relation) bool {
	table := chunk.Root(s)
	return table.Schema != chunk.Schema && partition.Parameter(table.Options, partition.SchemaParameter) != "" && !Uses(s, role, s.Schema(table.Schema))
}
