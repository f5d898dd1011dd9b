package openapi

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/syntax"
	"datapunk/types"
)

// tablesQuery returns whether the role can select, insert, update and delete, and the defaults of the columns that it can use.
const tablesQuery = `SELECT c.relname, has_any_column_privilege(c.oid, 'SELECT'), e & 8 > 0 AND has_any_column_privilege(c.oid, 'INSERT'),
	e & 4 > 0 AND has_any_column_privilege(c.oid, 'UPDATE'), e & 16 > 0 AND has_table_privilege(c.oid, 'DELETE'),
	(SELECT coalesce(pg_catalog.json_object_agg(a.attname, pg_get_expr(d.adbin, d.adrelid)), '{}')
	 FROM pg_catalog.pg_attribute a LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
	 WHERE a.attrelid = c.oid AND a.attnum > 0 AND has_column_privilege(a.attrelid, a.attnum, 'SELECT, INSERT, UPDATE'))
FROM pg_catalog.pg_class c, pg_catalog.pg_relation_is_updatable(c.oid, true) e
WHERE c.relnamespace = $1 AND c.relkind IN ('r', 'p', 'v', 'm', 'f') AND has_schema_privilege(c.relnamespace, 'USAGE')`

// access is what the role can do with a table.
type access struct {
	selects, inserts, updates, deletes bool
	defaults                           map[string]string // of the columns that it can use
}

func (d *document) addTables(tx *api.Tx) error {
	rows, err := tx.Query(tablesQuery, d.OID)
	usable := map[*schema.Table]access{}
	for _, row := range rows {
		var a access
		var name, defaults string
		if err := row.Scan(&name, &a.selects, &a.inserts, &a.updates, &a.deletes, &defaults); err != nil {
			return err
		}
		if err := json.Unmarshal([]byte(defaults), &a.defaults); err != nil {
			return err
		}
		if t, notServed := d.Table(name); notServed == nil && (a.selects || a.inserts || a.updates || a.deletes) {
			usable[t] = a
		}
	}
	for t, a := range usable {
		d.addPath(t, a, d.addDefinition(t, usable))
	}
	return err
}

// addDefinition returns the names of the table's filter parameters.
func (d *document) addDefinition(t *schema.Table, usable map[*schema.Table]access) (filters []string) {
	var required []string
	properties, key := object{}, t.PrimaryKey()
	for _, c := range t.Columns {
		expression, visible := usable[t].defaults[c.Name]
		if !visible {
			continue
		}
		p, stored := property(c.Type), t.Relation.Columns[c.Number-1]
		comment := d.comment(desc.ID{Class: desc.ClassRelation, OID: t.Relation.OID, Sub: c.Number})
		setText(p, "description", comment+keyNotes(t, c, slices.Contains(key, c), usable))
		setDefault(p, expression)
		if stored.Mod > 4 && (c.Type.OID == types.OIDVarchar || c.Type.OID == types.OIDBPChar) {
			p["maxLength"] = stored.Mod - 4
		}
		if stored.NotNull {
			required = append(required, c.Name)
		}
		filter := "rowFilter." + t.Name + "." + c.Name
		properties[c.Name], d.parameters[filter], filters = p, parameter("query", syntax.FilterName(c.Name), comment), append(filters, filter)
	}
	d.definitions[t.Name] = record(properties, required)
	return slices.Clip(filters)
}

// keyNotes returns the markers by which PostgREST's tools recognize keys.
func keyNotes(t *schema.Table, c *schema.Column, primary bool, usable map[*schema.Table]access) (notes string) {
	if primary {
		notes = "\nPrimary key.<pk/>"
	}
	for _, r := range t.Relationships() {
		if r.Outgoing && len(r.From) == 1 && r.From[0] == c && usable[r.Target].selects {
			return notes + fmt.Sprintf("\nForeign key.<fk table='%s' column='%s'/>", r.Target.Name, r.To[0].Name)
		}
	}
	return notes
}

// setDefault shows a default that is a constant.
func setDefault(p object, expression string) {
	literal, typeName, _ := strings.Cut(expression, "'::")
	text, quoted := strings.CutPrefix(literal, "'")
	switch {
	case strings.Contains(typeName, "'") || p["type"] == "array":
	case p["type"] == "string" && quoted:
		p["default"] = strings.ReplaceAll(text, "''", "'")
	case p["type"] != "string" && json.Valid([]byte(text)):
		p["default"] = json.RawMessage(text)
	}
}

func (d *document) addPath(t *schema.Table, a access, filters []string) {
	path, body, definition := object{}, "body."+t.Name, reference("definitions", t.Name)
	comment := d.comment(desc.ID{Class: desc.ClassRelation, OID: t.Relation.OID})
	setText(d.definitions[t.Name].(object), "description", comment)
	d.parameters[body] = object{"in": "body", "name": t.Name, "required": true, "schema": definition}
	if a.selects {
		get := operation(t.Name, comment, "206", references(append(filters, "select", "order", "range", "offset", "limit", "prefer")...))
		get["responses"].(object)["200"] = object{"description": "Success", "schema": object{"type": "array", "items": definition}}
		path["get"] = get
	}
	if a.inserts {
		path["post"] = operation(t.Name, comment, "201", references(body, "select", "on_conflict", "prefer"))
	}
	if a.updates {
		path["patch"] = operation(t.Name, comment, "204", references(append(filters, body, "select", "prefer")...))
	}
	if a.deletes {
		path["delete"] = operation(t.Name, comment, "204", references(append(filters, "select", "prefer")...))
	}
	d.paths["/"+url.PathEscape(t.Name)] = path
}
