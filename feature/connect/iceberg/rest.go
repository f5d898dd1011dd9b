package iceberg

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
)

// The routes of the REST catalog. The warehouse is a database and becomes the prefix; a namespace is a schema. All answers come from
// datapunk.iceberg_tables, so a table that a role may not read does not exist for it.

const namespaces = "/iceberg/v1/{database}/namespaces"

var routes = []ext.Route{
	{Pattern: "GET /iceberg/v1/config", Public: serveConfig},
	{Pattern: "GET " + namespaces, Serve: listNamespaces},
	{Pattern: "GET " + namespaces + "/{namespace}", Serve: inNamespace(loadNamespace)},
	{Pattern: "GET " + namespaces + "/{namespace}/tables", Serve: inNamespace(listTables)},
	{Pattern: "GET " + namespaces + "/{namespace}/views", Serve: inNamespace(func(string, []string) any { return record{"identifiers": []record{}} })},
	{Pattern: "GET " + namespaces + "/{namespace}/tables/{table}", Serve: loadTable},
	{Pattern: "/iceberg/v1/", Public: func(w http.ResponseWriter, _ *http.Request, _ ext.Gate) error {
		return refuse(w, http.StatusNotAcceptable, "UnsupportedOperationException", "this catalog only lists and loads tables")
	}},
}

func answer(w http.ResponseWriter, r *http.Request, body any) error {
	if r.Method == http.MethodHead {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(body)
}

func refuse(w http.ResponseWriter, status int, kind, message string) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(record{"error": record{"message": message, "type": kind, "code": status}})
}

// serveConfig needs no login, since it only repeats its parameter.
func serveConfig(w http.ResponseWriter, r *http.Request, _ ext.Gate) error {
	const prefix = " /v1/{prefix}/namespaces"
	return answer(w, r, record{"defaults": record{}, "overrides": record{"prefix": url.PathEscape(cmp.Or(r.URL.Query().Get("warehouse"), "postgres"))},
		"endpoints": []string{"GET" + prefix, "GET" + prefix + "/{namespace}", "HEAD" + prefix + "/{namespace}", "GET" + prefix + "/{namespace}/tables",
			"GET" + prefix + "/{namespace}/tables/{table}", "HEAD" + prefix + "/{namespace}/tables/{table}"}})
}

// lookUp returns the first column of a query. Names that are no valid text match nothing.
func lookUp(r *http.Request, conn *pgx.Conn, sql string, names ...string) ([]string, error) {
	var args []any
	for _, name := range names {
		if strings.ContainsRune(name, 0) || !utf8.ValidString(name) {
			return nil, nil
		}
		args = append(args, name)
	}
	rows, _ := conn.Query(r.Context(), sql, args...) // CollectRows reports the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

const tablesOfSchema = "SELECT table_name FROM pg_datapunk.iceberg_tables WHERE schema_name = $1 ORDER BY 1"

func listNamespaces(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
	list := [][]string{}
	if parent := r.URL.Query().Get("parent"); parent != "" { // schemas do not nest
		r.SetPathValue("namespace", parent)
		return inNamespace(func(string, []string) any { return record{"namespaces": list} })(w, r, conn)
	}
	schemas, err := lookUp(r, conn, "SELECT DISTINCT schema_name FROM pg_datapunk.iceberg_tables ORDER BY 1")
	if err != nil {
		return err
	}
	for _, name := range schemas {
		list = append(list, []string{name})
	}
	return answer(w, r, record{"namespaces": list})
}

// inNamespace makes a handler of a function that describes a schema with its tables.
func inNamespace(describe func(schema string, tables []string) any) func(http.ResponseWriter, *http.Request, *pgx.Conn) error {
	return func(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
		schema := r.PathValue("namespace")
		tables, err := lookUp(r, conn, tablesOfSchema, schema)
		switch {
		case err != nil:
			return err
		case len(tables) == 0:
			return refuse(w, http.StatusNotFound, "NoSuchNamespaceException", "namespace \""+schema+"\" does not exist")
		}
		return answer(w, r, describe(schema, tables))
	}
}

func loadNamespace(schema string, _ []string) any {
	return record{"namespace": []string{schema}, "properties": record{}}
}

func listTables(schema string, tables []string) any {
	list := sliceutil.Map(tables, func(name string) record { return record{"namespace": []string{schema}, "name": name} })
	return record{"identifiers": list}
}

func loadTable(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
	schema, table := r.PathValue("namespace"), r.PathValue("table")
	found, err := lookUp(r, conn, `SELECT CASE WHEN metadata IS NULL THEN '' ELSE pg_catalog.json_build_object('metadata-location', metadata_location, 'metadata', metadata)::text END
		FROM pg_datapunk.iceberg_tables WHERE schema_name = $1 AND table_name = $2`, schema, table)
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return refuse(w, http.StatusNotFound, "NoSuchTableException", "table \""+schema+"."+table+"\" does not exist")
	case found[0] == "":
		return refuse(w, http.StatusServiceUnavailable, "ServiceUnavailableException", "table \""+schema+"."+table+"\" awaits a refresh after an erasure")
	}
	return answer(w, r, json.RawMessage(found[0]))
}
