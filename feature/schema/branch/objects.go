package branch

import (
	"bytes"
	"encoding/json"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// versioned returns the objects of a catalog that commits and branches include: all but subscriptions and temporary objects.
// Relations are copies without the state that is kept in memory only.
func versioned(c catalog.Snapshot) (map[desc.ID]desc.Object, error) {
	temporary := temporaryObjects(c)
	objects := map[desc.ID]desc.Object{}
	for o := range c.LocalObjects() {
		id := o.ID()
		if temporary[id] || id.Class == desc.ClassSubscription || id.Class == desc.ClassSubscribedTable || desc.CommentedClass(id.Class) == desc.ClassSubscription {
			continue
		}
		if r, ok := o.(*desc.Relation); ok && r.OID >= desc.FirstUser {
			for _, need := range r.Needs() {
				if temporary[desc.ID{Class: need.On.Class, OID: need.On.OID}] {
					return nil, errState("relation \"%s\" depends on a temporary object", r.Name)
				}
			}
			r = r.Clone()
			r.MarkStored()
			r.Since, r.Before = 0, nil
			r.Children = slices.DeleteFunc(r.Children, func(oid types.OID) bool { return temporary[desc.ID{Class: desc.ClassRelation, OID: oid}] })
			o = r
		}
		objects[id] = o
	}
	return objects, nil
}

// temporaryObjects returns the temporary schemas and what depends on them, except permanent relations.
func temporaryObjects(c catalog.Snapshot) map[desc.ID]bool {
	found := map[desc.ID]bool{}
	var visit func(desc.ID)
	visit = func(id desc.ID) {
		if desc.CommentedClass(id.Class) == 0 {
			id.Sub = 0
		}
		r := c.Relation(id.OID)
		if found[id] || id.Class == desc.ClassRelation && r != nil && !c.Schema(r.Schema).Temp {
			return
		}
		found[id] = true
		found[desc.ID{Class: desc.GrantsClass(id.Class), OID: id.OID}] = true
		for _, dependent := range c.Dependents(id) {
			visit(dependent)
		}
	}
	for o := range c.All(desc.ClassSchema) {
		if o.(*desc.Schema).Temp {
			visit(o.ID())
		}
	}
	return found
}

// hasEntries reports whether a relation has a storage with rows or index entries that commits include.
func hasEntries(c catalog.Snapshot, r *desc.Relation) bool {
	return r.OID >= desc.FirstUser && r.HasStorage() && r.Storage != 0 && r.Kind != desc.SequenceKind && !c.Schema(r.Schema).Temp
}

// storagesOf lists the storages that a commit of a catalog retains.
func storagesOf(c catalog.Snapshot) (list []kv.StorageID) {
	for o := range c.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); hasEntries(c, r) {
			list = append(list, kv.StorageID(r.Storage))
		}
	}
	return list
}

// sameDefinition reports whether two descriptors, either of which may be nil, differ in no more than their storage.
func sameDefinition(a, b desc.Object) bool {
	if a == b || a == nil || b == nil {
		return a == b
	}
	encode := func(o desc.Object) []byte {
		if r, ok := o.(*desc.Relation); ok {
			bare := *r
			bare.Storage, o = 0, &bare
		}
		text, _ := json.Marshal(o) // descriptors are stored in this form
		return text
	}
	return bytes.Equal(encode(a), encode(b))
}

// restorable returns the versioned objects of a state for use now. Relations of a dropped tablespace move to the default one.
func (r *repository) restorable(st state) (map[desc.ID]desc.Object, error) {
	objects, err := versioned(st.catalog)
	if err != nil {
		return nil, err
	}
	now := r.x.Writer.Snapshot()
	for _, o := range objects {
		if rel, ok := o.(*desc.Relation); ok && rel.Space >= desc.FirstUser && now.Get(desc.ClassTablespace, rel.Space) == nil {
			rel.Space = 0
		}
	}
	return objects, checkRoles(objects, st.catalog, now)
}

// checkRoles refuses objects of the past that name a role which has been dropped since.
func checkRoles(objects map[desc.ID]desc.Object, then, now catalog.Snapshot) error {
	for _, o := range objects {
		for oid := range desc.RolesOf(o) {
			if oid < desc.FirstUser || now.Role(oid) != nil {
				continue
			}
			e := pgerr.Newf(pgerr.UndefinedObject, "the revision has objects or privileges of role %d, which has been dropped", oid)
			if role := then.Role(oid); role != nil {
				e = e.WithDetail("Its name was \"%s\".", role.Name)
			}
			return e.WithHint("dolt_diff() can still read its rows.")
		}
	}
	return nil
}

// ownerOf returns the role that may change an object.
func ownerOf(c catalog.Snapshot, o desc.Object) types.OID {
	on := func(id desc.ID) types.OID {
		if holder := c.Get(id.Class, id.OID); holder != nil {
			return ownerOf(c, holder)
		} else if r := c.OwningRelation(id.OID); r != nil {
			return r.Owner
		}
		return desc.Superuser
	}
	if system.ExtensionOf(c, o.ID()) != nil {
		return desc.Superuser
	}
	switch o := o.(type) {
	case *desc.Relation:
		return o.Owner
	case *desc.Schema:
		return o.Owner
	case *desc.Type:
		return o.Owner
	case *desc.Function:
		return o.Owner
	case *desc.Operator:
		return o.Owner
	case *desc.DefaultGrants:
		return o.Role
	case desc.PlacedObject:
		return o.Place().Owner
	case *desc.TriggerDef:
		return on(desc.ID{Class: desc.ClassRelation, OID: o.Table})
	case *desc.Comment:
		return on(o.On)
	case *desc.ObjectGrants:
		return on(o.On)
	}
	return desc.Superuser
}
