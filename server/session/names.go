package session

import (
	"context"
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/introspect"
	"datapunk/types"
)

func (n names) CurrentUser() string       { return n.s.user.Name }
func (n names) SessionUser() string       { return n.s.sessionUser().Name }
func (n names) CurrentUserOID() types.OID { return n.s.user.OID }

func (n names) Secured(relation types.OID) bool {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return false
	}
	r := snapshot.Relation(relation)
	return r != nil && privilege.Secured(snapshot, n.s.user.OID, r, n.s.unforced)
}

func (n names) MakeCurrentSchema(ctx context.Context) error {
	s := n.s
	snapshot, err := s.snapshot()
	if err != nil || s.temp.Find(snapshot.Schema) != 0 || !s.tempFirst(snapshot) || s.readOnly || s.notOnStandby("") != nil {
		return err
	}
	if _, err := s.temp.Create(ctx); err != nil && pgerr.Of(err).Code != pgerr.InsufficientPrivilege {
		return err
	}
	return nil
}

// Size is how large something is on disk.
func (n names) Size(class string, object types.OID) (int64, bool) {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return 0, false
	}
	e := n.s.engine
	switch {
	case class == "database":
		return e.databaseSize(object)
	case class == "tablespace" && object == desc.DefaultSpace:
		return inBlocks(e.DB.ApproximateSize(kv.Span{End: kv.StoragePrefix(nil, math.MaxUint32)}), true), true
	case class == "tablespace" && object == desc.GlobalSpace:
		return inBlocks(e.storageSize(catalogStorage), true), true
	case class == "tablespace":
		return e.spaceSize(snapshot, object)
	}
	rel := snapshot.Relation(object)
	if rel == nil {
		return 0, false
	}
	size := e.relationSize(rel)
	switch class {
	case "relation":
		return size, true
	case "indexes":
		size = 0
	}
	if class != "table" {
		for _, x := range rel.Indexes {
			if i := snapshot.Relation(x); x == rel.Primary { // the rows are kept in it
				size += pageSize
			} else if i != nil {
				size += e.relationSize(i)
			}
		}
	}
	return size, true
}

func (e *Engine) relationSize(r *desc.Relation) int64 {
	if r.Storage == 0 { // a view has none
		return 0
	}
	return inBlocks(e.storageSize(r.Storage), r.Index != nil || r.Kind == desc.SequenceKind || e.counts.known(r.Storage) > 0)
}

// inBlocks rounds a size up.
func inBlocks(size int64, some bool) int64 {
	if size == 0 && some {
		return pageSize
	}
	return (size + pageSize - 1) / pageSize * pageSize
}

// catalogStorage has what is in the catalogs of all databases.
const catalogStorage = 1

// databaseSize is that of all its relations, and of the catalogs.
func (e *Engine) databaseSize(database types.OID) (int64, bool) {
	snapshot, err := e.Catalog.Latest(database)
	if err != nil {
		return 0, false
	}
	size, seen := inBlocks(e.storageSize(catalogStorage), true), map[uint32]bool{0: true}
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); !seen[r.Storage] {
			seen[r.Storage] = true
			size += e.relationSize(r)
		}
	}
	return size, true
}

// spaceSize is that of what was put into a tablespace.
func (e *Engine) spaceSize(snapshot catalog.Snapshot, space types.OID) (size int64, ok bool) {
	if snapshot.Get(desc.ClassTablespace, space) == nil {
		return 0, false
	}
	for d := range snapshot.All(desc.ClassDatabase) {
		latest, err := e.Catalog.Latest(d.ID().OID)
		if err != nil {
			return 0, false
		}
		for o := range latest.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.Space == space {
				size += e.relationSize(r)
			}
		}
	}
	return size, true
}

func (e *Engine) storageSize(storage uint32) int64 {
	return e.DB.ApproximateSize(kv.Span{Start: kv.StoragePrefix(nil, kv.StorageID(storage)), End: kv.StoragePrefix(nil, kv.StorageID(storage+1))})
}

// names implements function.Names and format.Names.
type names struct {
	introspect.Inspector
	s *Session
}

func (s *Session) inspect() introspect.Inspector { return introspect.New(facade{s}) }

// Function returns the query and parameter types for a FunctionCall message.
func (s *Session) Function(oid types.OID) (string, []types.OID, error) {
	return s.inspect().FastPathQuery(oid)
}
