package object

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/sql/mention"
	"datapunk/types"
	"datapunk/types/format"
)

// Dependency is a catalog object or column that an object refers to.
type Dependency struct {
	ID desc.ID
	// Writes says that the object changes the relation.
	Writes bool
}

// Dependencies returns what an object refers to, each once.
func (o *Object) Dependencies() (list []Dependency) {
	for _, r := range o.rows() {
		for _, ref := range r.References {
			for _, m := range o.resolve(o.Kind.catalog, ref, r.values) {
				if d := (Dependency{m.ID, m.Writes || ref.Writes}); !slices.Contains(list, d) {
					list = append(list, d)
				}
			}
		}
	}
	return list
}

// Script is SQL that an object runs.
type Script struct{ SQL, SearchPath string }

// Scripts returns the SQL of an object's definition.
func (o *Object) Scripts() (list []Script) {
	for _, r := range o.rows() {
		for _, ref := range r.References {
			if sql := Field(r.values, ref.Column); ref.Form == ext.SQLText && sql != "" {
				list = append(list, Script{sql, searchPath(ref, r.values)})
			}
		}
	}
	return list
}

func searchPath(ref ext.Reference, r ext.Record) string {
	if ref.Context == "" {
		return `"$user", public`
	}
	return Field(r, ref.Context)
}

func schemasOf(c catalog.Snapshot, searchPath string, user types.OID) []string {
	path := format.SplitNames(searchPath)
	if i := slices.Index(path, "$user"); i >= 0 && c.Role(user) != nil {
		path[i] = c.Role(user).Name
	}
	return path
}

var nameClasses = map[ext.ReferenceForm]types.OID{
	ext.SchemaName: desc.ClassSchema, ext.ServerName: desc.ClassForeignServer, ext.TablespaceName: desc.ClassTablespace,
}

// resolve returns the existing objects that a reference in one of the object's rows means in a catalog.
func (o *Object) resolve(c catalog.Snapshot, ref ext.Reference, r ext.Record) (found []mention.Mention) {
	var ids []desc.ID
	switch value := Field(r, ref.Column); ref.Form {
	case ext.RelationOID:
		ids = append(ids, desc.ID{Class: desc.ClassRelation, OID: oidOf(value)})
	case ext.ColumnName:
		if relation := c.Relation(oidOf(r[ref.Context])); relation != nil {
			if number, column := relation.Column(value); column != nil {
				ids = append(ids, desc.ID{Class: desc.ClassRelation, OID: relation.OID, Sub: number})
			}
		}
	case ext.RoutineName:
		if ids = mention.Routines(c, named(c, desc.ClassSchema, r[ref.Context]).OID, value); len(ids) > 1 {
			return nil
		}
	case ext.NameText:
		if relation := relationNamed(c, value); relation != nil {
			ids = append(ids, relation.ID())
		}
	case ext.SQLText:
		if value == "" {
			return nil
		}
		return mention.Find(c, schemasOf(c, searchPath(ref, r), o.Owner), value)
	case ext.Computed:
		ids = ref.Find(c, r)
	default:
		ids = append(ids, named(c, nameClasses[ref.Form], value))
	}
	for _, id := range ids {
		if id.OID != 0 && c.Get(id.Class, id.OID) != nil {
			found = append(found, mention.Mention{ID: id})
		}
	}
	return found
}

// rename puts new names into a reference, and reports false if it cannot.
func rename(before catalog.Snapshot, ref ext.Reference, r ext.Record, found []mention.Mention, names map[desc.ID]mention.Name) bool {
	name := names[found[0].ID]
	value, ok := name.Name, true
	switch ref.Form {
	case ext.Computed:
		return false
	case ext.SQLText:
		value, ok = mention.Rewrite(Field(r, ref.Column), found, before, names)
	case ext.NameText:
		value = name.String()
	case ext.RoutineName:
		r[ref.Context] = name.Schema
	}
	setField(r, ref.Column, value)
	return ok
}

// Field returns a column of a record, or the string at a dotted path into a JSON column. It is "" if there is none.
func Field(r ext.Record, path string) (value string) {
	keys := strings.Split(path, ".")
	if len(keys) == 1 {
		return r[path]
	}
	document := json.RawMessage(r[keys[0]])
	for _, key := range keys[1:] {
		document = members(document)[key]
	}
	_ = json.Unmarshal(document, &value) // another type counts as missing
	return value
}

func setField(r ext.Record, path, value string) {
	keys := strings.Split(path, ".")
	if len(keys) > 1 {
		value = string(withMember(json.RawMessage(r[keys[0]]), keys[1:], value))
	}
	r[keys[0]] = value
}

func withMember(document json.RawMessage, keys []string, value string) json.RawMessage {
	if len(keys) == 0 {
		return json.RawMessage(toJSON(value))
	}
	all := members(document)
	all[keys[0]] = withMember(all[keys[0]], keys[1:], value)
	return json.RawMessage(toJSON(all))
}

func members(document json.RawMessage) (all map[string]json.RawMessage) {
	if json.Unmarshal(document, &all) != nil || all == nil {
		return map[string]json.RawMessage{}
	}
	return all
}

// toJSON is for values that always have an encoding.
func toJSON(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value)
	return strings.TrimSpace(text.String())
}

var nouns = map[types.OID]string{desc.ClassProc: "function", desc.ClassType: "type", desc.ClassSchema: "schema",
	desc.ClassForeignServer: "server", desc.ClassTablespace: "tablespace"}

// describe names a catalog object for a message.
func describe(c catalog.Snapshot, id desc.ID) string {
	name := mention.NameOf(c, id).String()
	if id.Sub != 0 {
		return "column " + name + " of " + describe(c, desc.ID{Class: id.Class, OID: id.OID})
	} else if r := c.Relation(id.OID); r != nil && id.Class == desc.ClassRelation {
		return privilege.Relation(r).Word + " " + name
	}
	return cmp.Or(nouns[id.Class], "object") + " " + name
}
