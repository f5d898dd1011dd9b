package openapi

import (
	"net/url"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/schema"
)

// functionsQuery ends with the longest overload, which is the one that a path shows.
const functionsQuery = `SELECT proname, oid FROM pg_catalog.pg_proc
WHERE pronamespace = $1 AND has_schema_privilege(pronamespace, 'USAGE') AND has_function_privilege(oid, 'EXECUTE') ORDER BY pronargs, oid`

func (d *document) addFunctions(tx *api.Tx) error {
	rows, err := tx.Query(functionsQuery, d.OID)
	for _, row := range rows {
		for _, f := range d.Functions()[row.Text(0)] {
			if int64(f.OID) == row.Int(1) {
				d.addFunction(f)
			}
		}
	}
	return err
}

func (d *document) addFunction(f *schema.Function) {
	tag, comment := "(rpc) "+f.Name, d.comment(desc.ID{Class: desc.ClassProc, OID: f.OID})
	post := func(body object) object {
		return operation(tag, comment, "200", append([]object{{"in": "body", "name": "args", "required": true, "schema": body}}, references("prefer")...))
	}
	path := object{}
	switch {
	case f.BodyType() != "":
		path["post"] = post(property(f.Parameters[0].Type))
	case slices.ContainsFunc(f.Parameters, func(p schema.Parameter) bool { return p.Name == "" }):
		return
	default:
		body, query := arguments(f)
		if path["post"] = post(body); !f.Volatile() {
			path["get"] = operation(tag, comment, "200", query)
		}
	}
	d.paths["/rpc/"+url.PathEscape(f.Name)] = path
}

// arguments describes named parameters as a body and as a query string.
func arguments(f *schema.Function) (body object, query []object) {
	var required []string
	properties := object{}
	for _, p := range f.Parameters {
		if properties[p.Name] = property(p.Type); !p.Optional {
			required = append(required, p.Name)
		}
		q := property(p.Type)
		q["in"], q["name"], q["required"] = "query", p.Name, !p.Optional
		if p.Variadic {
			q["type"], q["items"], q["collectionFormat"] = "array", object{"type": "string"}, "multi"
		} else if t := q["type"]; t == nil || t == "array" || t == "object" {
			q["type"] = "string"
			delete(q, "items")
		}
		query = append(query, q)
	}
	return record(properties, required), query
}
