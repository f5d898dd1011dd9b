package scim

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/server/auth/provision"
	"datapunk/types"
)

// source is the provision.Record.Owner of SCIM's roles.
const source = "scim"

// kind is a resource type.
type kind string

const (
	user  kind = "User"
	group kind = "Group"
)

// nameAttribute returns the attribute that is the role's name.
func (k kind) nameAttribute() string {
	if k == user {
		return "userName"
	}
	return "displayName"
}

// resource is a role that SCIM has created. Its Record.ID is its kind, a slash and its id.
type resource struct {
	provision.Role
	kind            kind
	id              string
	members, groups []*resource
}

// resources are all of one version of the catalog.
type resources struct {
	list []*resource
	byID map[string]*resource
}

func load(c catalog.Snapshot) resources {
	all, byOID := resources{byID: map[string]*resource{}}, map[types.OID]*resource{}
	for _, role := range provision.All(c) {
		if k, id, _ := strings.Cut(role.Record.ID, "/"); role.Record.Owner == source {
			x := &resource{Role: role, kind: kind(k), id: id}
			all.list, all.byID[id], byOID[x.OID] = append(all.list, x), x, x
		}
	}
	for _, x := range all.list {
		for _, m := range x.MemberOf {
			if g := byOID[m.Role]; g != nil && g.kind == group && !slices.Contains(x.groups, g) {
				x.groups, g.members = append(x.groups, g), append(g.members, x)
			}
		}
	}
	return all
}

func (all resources) find(k kind, id string) *resource {
	if x := all.byID[id]; x != nil && x.kind == k {
		return x
	}
	return nil
}

// render returns the stored attributes together with those that the catalog decides.
func (x *resource) render(base string) object {
	var stored object
	_ = json.Unmarshal(x.Record.Attributes, &stored) // a label written by hand may have none
	meta := object{"resourceType": string(x.kind), "location": base + string(x.kind) + "s/" + x.id}
	maps.Copy(meta, asObject(stored["meta"]))
	o, schemas := object{}, []any{core + string(x.kind)}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if o[name] = stored[name]; strings.HasPrefix(name, "urn:") {
			schemas = append(schemas, name)
		}
	}
	o["schemas"], o["id"], o["meta"], o[x.kind.nameAttribute()] = schemas, x.id, meta, x.Name
	if x.kind == user {
		o["active"], o["groups"] = x.Login, references(x.groups)
	} else {
		o["members"] = references(x.members)
	}
	return o
}

func references(list []*resource) []any {
	values := make([]any, len(list))
	for i, x := range list {
		values[i] = object{"value": x.id, "display": x.Name}
	}
	return values
}
