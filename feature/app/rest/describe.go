package rest

import (
	"cmp"
	"net/http"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/openapi"
)

const openAPIType = "application/openapi+json"

func (o *operation) resolveRoot() error {
	if !o.safe() {
		return o.unsupportedMethod()
	}
	return negotiate(o.HTTP.Header, func(m mediaRange) bool { return m.name == openAPIType || m.name == jsonType || m.name == anyType })
}

// describe answers with the OpenAPI document.
func (o *operation) describe(tx *api.Tx, out *response) error {
	document, err := openapi.Describe(tx, o.query.Schema, strings.TrimSuffix(o.HTTP.URL.EscapedPath(), "/"))
	out.setBody(openAPIType+inUTF8, document)
	return cmp.Or(err, o.Memory.Charge(cap(document)))
}

// listMethods answers OPTIONS with what the resource supports, whatever the role may do.
func (o *operation) listMethods(tx *api.Tx, out *response) error {
	methods := []string{http.MethodOptions, http.MethodGet, http.MethodHead}
	switch q := &o.query; {
	case q.Function != nil && q.Function.Volatile():
		methods = []string{http.MethodOptions, http.MethodPost}
	case q.Function != nil:
		methods = append(methods, http.MethodPost)
	case q.Table != nil:
		rows, err := tx.Query("SELECT e & 8 > 0, e & 12 = 12 AND $2, e & 4 > 0, e & 16 > 0 FROM pg_catalog.pg_relation_is_updatable($1::oid, true) e",
			q.Table.Relation.OID, q.Table.PrimaryKey() != nil)
		if err != nil {
			return err
		}
		for i, method := range []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
			if rows[0].Bool(i) {
				methods = append(methods, method)
			}
		}
	}
	out.header.Set("Allow", strings.Join(methods, ","))
	return nil
}
