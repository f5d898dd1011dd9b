// Package openapi describes a schema in OpenAPI 2.0, laid out as PostgREST does it. It shows only what the request's role may use.
package openapi

import (
	"cmp"
	"encoding/json"
	"net/url"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/schema"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/format"
)

type object = map[string]any

type document struct {
	*schema.Schema
	paths, definitions, parameters object
}

// Describe returns the document for the role of a transaction.
func Describe(tx *api.Tx, s *schema.Schema, basePath string) ([]byte, error) {
	d := &document{Schema: s, paths: object{"/": object{"get": operation("Introspection", "This document", "200", nil)}}, definitions: object{}, parameters: commonParameters()}
	if err := d.addTables(tx); err != nil {
		return nil, err
	}
	if err := d.addFunctions(tx); err != nil {
		return nil, err
	}
	title, description, _ := strings.Cut(d.comment(desc.ID{Class: desc.ClassSchema, OID: s.OID}), "\n")
	mediaTypes := []string{"application/json", "text/csv"}
	return json.Marshal(object{
		"swagger": "2.0", "info": object{"title": cmp.Or(title, s.Name), "description": strings.TrimSpace(description), "version": "13"},
		"basePath": basePath, "consumes": mediaTypes, "produces": append(mediaTypes, "application/vnd.pgrst.object+json"),
		"paths": d.paths, "definitions": d.definitions, "parameters": d.parameters,
		"securityDefinitions": object{
			"JWT":    object{"type": "apiKey", "in": "header", "name": "Authorization"},
			"apikey": object{"type": "apiKey", "in": "header", "name": "apikey"}},
		"security": []object{{"JWT": []string{}}, {"apikey": []string{}}},
	})
}

func commonParameters() object {
	return object{
		"select":      parameter("query", "select", "Columns and embedded resources"),
		"order":       parameter("query", "order", "Sort keys"),
		"limit":       parameter("query", "limit", "The most rows to return"),
		"offset":      parameter("query", "offset", "Rows to skip"),
		"on_conflict": parameter("query", "on_conflict", "The unique columns of an upsert"),
		"range":       parameter("header", "Range", "The first and last row, such as 0-24"),
		"prefer":      parameter("header", "Prefer", "Such as count=exact or return=representation"),
	}
}

func parameter(in, name, description string) object {
	return object{"in": in, "name": name, "description": description, "type": "string", "required": false}
}

func reference(section, name string) object {
	return object{"$ref": "#/" + section + "/" + url.PathEscape(strings.ReplaceAll(strings.ReplaceAll(name, "~", "~0"), "/", "~1"))}
}

func references(names ...string) []object {
	return sliceutil.Map(names, func(name string) object { return reference("parameters", name) })
}

// operation takes its summary from the first line of a comment.
func operation(tag, comment, status string, parameters []object) object {
	o := object{"tags": []string{tag}, "responses": object{status: object{"description": "Success"}}}
	summary, description, _ := strings.Cut(comment, "\n")
	setText(o, "summary", summary)
	setText(o, "description", description)
	if parameters != nil {
		o["parameters"] = parameters
	}
	return o
}

func setText(o object, key, text string) {
	if text = strings.TrimSpace(text); text != "" {
		o[key] = text
	}
}

func (d *document) comment(on desc.ID) string {
	if c := d.Catalog.Comment(on); c != nil {
		return c.Text
	}
	return ""
}

func record(properties object, required []string) object {
	o := object{"type": "object", "properties": properties}
	if required != nil {
		o["required"] = required
	}
	return o
}

// property returns the JSON Schema of a type.
func property(t *types.Type) object {
	t = t.BaseType()
	p := object{"format": format.TypeName(t, -1), "type": "string"}
	switch t.OID {
	case types.OIDInt2, types.OIDInt4, types.OIDInt8:
		p["type"] = "integer"
	case types.OIDFloat4, types.OIDFloat8, types.OIDNumeric:
		p["type"] = "number"
	case types.OIDBool:
		p["type"] = "boolean"
	case types.JSON.OID, types.JSONB.OID:
		delete(p, "type")
	}
	switch {
	case t.IsArray():
		p["type"], p["items"] = "array", property(t.Elem)
	case t.Rel != 0:
		p["type"] = "object"
	case len(t.Labels) > 0:
		labels := sliceutil.Map(t.Labels, func(l types.Label) string { return l.Name })
		p["enum"] = labels
	}
	return p
}
