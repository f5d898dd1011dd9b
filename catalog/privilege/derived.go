package privilege

import (
	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// withheld returns the privileges that a role cannot use on a chunk or error table, because that would bypass the row policies of
// its source. Row security on the relation itself takes their place.
func withheld(s catalog.Snapshot, role, relation types.OID) desc.Privilege {
	r := s.Relation(relation)
	kind := derived.KindOf(s, r)
	if kind != derived.Chunk && kind != derived.ErrorTable || r.Secured || Inherits(s, role, r.Owner) {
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
