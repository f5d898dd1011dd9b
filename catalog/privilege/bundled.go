package privilege

import (
	"slices"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// bundled maps the extensions that are compiled into the server to whether their target schema is internal.
var bundled = map[string]bool{}

// Bundle declares that an extension is compiled into the server. It is for init functions.
func Bundle(extension string, internalSchema bool) { bundled[extension] = internalSchema }

// InternalSchema reports whether a bundled extension keeps its own state in a schema. created reports whether its scripts created
// an object.
func InternalSchema(e *desc.Extension, schema types.OID, created func(desc.ID) bool) bool {
	target, ok := bundled[e.Name]
	return ok && (target && schema == e.Schema || created(desc.ID{Class: desc.ClassSchema, OID: schema}))
}

// span is a bundled extension with the range of its members' OIDs. Most other objects lie outside, so the index of all members is
// seldom needed.
type span struct {
	*desc.Extension
	first, last types.OID
	members     func() map[desc.ID]bool
}

type spansKey struct{}

var extensionClass = []types.OID{desc.ClassExtension}

func spans(s catalog.Snapshot) []span {
	if s.Count(desc.ClassExtension) == 0 {
		return nil
	}
	return s.MemoIncremental(spansKey{}, extensionClass, func(any, []desc.Object, []desc.Object) any {
		var list []span
		for o := range s.All(desc.ClassExtension) {
			if _, ok := bundled[o.Lookup().Name]; ok {
				list = append(list, newSpan(o.(*desc.Extension)))
			}
		}
		return list
	}).([]span)
}

func newSpan(e *desc.Extension) span {
	x := span{Extension: e, first: ^types.OID(0), members: sync.OnceValue(func() map[desc.ID]bool {
		members := make(map[desc.ID]bool, len(e.Members))
		for _, id := range e.Members {
			members[id] = true
		}
		return members
	})}
	for _, id := range e.Members {
		x.first, x.last = min(x.first, id.OID), max(x.last, id.OID)
	}
	return x
}

func (x span) has(id desc.ID) bool { return id.OID >= x.first && id.OID <= x.last && x.members()[id] }

// Provided reports whether an object is built in or belongs to a bundled extension. The owner of a trusted extension can add
// members, so this does not imply that the object is trusted.
func Provided(s catalog.Snapshot, class, oid types.OID) bool {
	return oid < desc.FirstUser || slices.ContainsFunc(spans(s), func(x span) bool { return x.has(desc.ID{Class: class, OID: oid}) })
}

// ProvidesRoutine reports whether a bundled extension of the database has a routine of a name.
func ProvidesRoutine(s catalog.Snapshot, name string) bool {
	for o := range s.All(desc.ClassProc) {
		if f := o.(*desc.Function); f.Name == name && Provided(s, desc.ClassProc, f.OID) {
			return true
		}
	}
	return false
}

// Internal reports whether a relation is a member of a bundled extension in one of its internal schemas. The server acts on the
// rows of such tables, so only a grant on the table allows a change, and always under its row policies.
func Internal(s catalog.Snapshot, relation types.OID) bool {
	r := s.Relation(relation)
	return r != nil && slices.ContainsFunc(spans(s), func(x span) bool { return x.has(r.ID()) && InternalSchema(x.Extension, r.Schema, x.has) })
}

// SecuredInternal reports whether the policies of an internal table apply to a role's changes, which BYPASSRLS does not prevent.
func SecuredInternal(s catalog.Snapshot, role types.OID, r *desc.Relation) bool {
	return r.Secured && Internal(s, r.OID) && !Inherits(s, role, r.Owner)
}
