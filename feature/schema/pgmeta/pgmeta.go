// Package pgmeta serves the REST API of postgres-meta under /pg-meta, and generates TypeScript and Go types.
//
// A resource is a query of the system catalogs (queries.go), and functions that turn a request's body into DDL (relations.go,
// objects.go). A request is one transaction of the authenticated role, so the server checks all privileges.
package pgmeta

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

func init() {
	ext.Register(ext.Extension{Name: "pgmeta", Routes: routes(), Settings: settings, Metrics: metrics})
}

// The counters are the process's, since a route has no access to its node.
var requests, failures atomic.Int64

var metrics = []ext.MetricSet{{Name: "datapunk_pg_meta",
	Metrics: []ext.Metric{ext.Counter.Named("requests_total", "Authenticated requests to /pg-meta."), ext.Counter.Named("errors_total", "Those that ended in an error.")},
	Rows:    func(ext.Session) ([]ext.Row, error) { return []ext.Row{{requests.Load(), failures.Load()}}, nil }}}

const maxResultSetting = "datapunk.pg_meta_max_result"

var settings = []ext.Setting{{Name: maxResultSetting, Kind: "integer", Default: "32768", Unit: "kB", Min: 1, Max: 1 << 20, Context: "superuser",
	About: "Limits the answer of POST /pg-meta/query."}}

// resource is a kind of object.
type resource struct {
	path, query string
	// key is the column that the URL's last part names: id, unless it is given. schema is the one that the schema filters apply to.
	key, schema string
	// create returns a condition that finds the new object. update and remove get the object as it is.
	create         func(*change) (condition string)
	update, remove func(*change, object)
}

var resources = []*resource{
	{path: "schemas", query: schemasQuery, schema: "name", create: createSchema, update: updateSchema, remove: removeNamed("SCHEMA")},
	{path: "tables", query: tablesQuery, schema: "schema", create: createTable, update: updateTable, remove: removeTable},
	{path: "columns", query: columnsQuery, schema: "schema", create: createColumn, update: updateColumn, remove: removeColumn},
	{path: "views", query: viewsQuery, schema: "schema"},
	{path: "materialized-views", query: materializedViewsQuery, schema: "schema"},
	{path: "foreign-tables", query: foreignTablesQuery, schema: "schema"},
	{path: "indexes", query: indexesQuery, schema: "schema"},
	{path: "types", query: typesQuery, schema: "schema"},
	{path: "functions", query: functionsQuery, schema: "schema", create: createFunction, update: updateFunction, remove: removeFunction},
	{path: "triggers", query: triggersQuery, schema: "schema", create: createTrigger, update: updateTrigger, remove: removePart("TRIGGER")},
	{path: "policies", query: policiesQuery, schema: "schema", create: createPolicy, update: updatePolicy, remove: removePart("POLICY")},
	{path: "roles", query: rolesQuery, create: createRole, update: updateRole, remove: removeNamed("ROLE")},
	{path: "publications", query: publicationsQuery, create: createPublication, update: updatePublication, remove: removeNamed("PUBLICATION")},
	{path: "extensions", query: extensionsQuery, key: "name", create: createExtension, update: updateExtension, remove: removeNamed("EXTENSION")},
	{path: "config", query: configQuery, key: "name"},
	tablePrivileges, columnPrivileges,
}

func routes() (list []ext.Route) {
	add := func(method, path string, h handler) {
		list = append(list, ext.Route{Pattern: method + " /pg-meta/" + path, Serve: h.serve})
		if !strings.HasSuffix(path, "}") {
			list = append(list, ext.Route{Pattern: method + " /pg-meta/" + path + "/{$}", Serve: h.serve})
		}
	}
	for _, r := range resources {
		add("GET", r.path, r.list)
		add("GET", r.path+"/{id}", r.get)
		if r.create != nil {
			add("POST", r.path, r.post)
			add("PATCH", r.path+"/{id}", r.patch)
			add("DELETE", r.path+"/{id}", r.delete)
		}
	}
	for _, r := range []*resource{tablePrivileges, columnPrivileges} {
		add("POST", r.path, r.changePrivileges)
		add("DELETE", r.path, r.changePrivileges)
	}
	add("GET", "config/version", func(q *request) (any, error) { return q.one(versionQuery, "true") })
	add("GET", "generators/{language}", generate)
	add("POST", "query/{tool}", func(q *request) (any, error) { return nil, pgerr.Unsupported("/query/%q", q.PathValue("tool")) })
	return append(list, ext.Route{Pattern: "POST /pg-meta/query", Serve: reportingErrors(serveQuery)})
}

// request is a request with its transaction.
type request struct {
	*http.Request
	ctx context.Context
	tx  pgx.Tx
}

// handler returns a value to be sent as JSON, or a string to be sent as it is.
type handler func(*request) (any, error)

// catalogPath keeps users' functions and operators out of this package's queries.
const catalogPath = "SET LOCAL search_path = pg_catalog, pg_temp"

func (h handler) serve(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
	return reportingErrors(func(r *http.Request, conn *pgx.Conn) (result any, err error) {
		err = pgx.BeginFunc(r.Context(), conn, func(tx pgx.Tx) error {
			if _, err = tx.Exec(r.Context(), catalogPath); err == nil {
				result, err = h(&request{r, r.Context(), tx})
			}
			return err
		})
		return result, err
	})(w, r, conn)
}

var errNotFound = pgerr.New(pgerr.UndefinedObject, "the object does not exist")

// reportingErrors sends a result, or an error in postgres-meta's form. Errors of the connection or the request are left to the server.
func reportingErrors(h func(*http.Request, *pgx.Conn) (any, error)) func(http.ResponseWriter, *http.Request, *pgx.Conn) error {
	return func(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
		result, err := h(r, conn)
		if requests.Add(1); err != nil {
			failures.Add(1)
		}
		if text, ok := result.(string); ok && err == nil {
			w.Header().Set("Content-Type", "text/plain; charset=utf-8")
			_, err = w.Write([]byte(text))
			return err
		}
		status := http.StatusOK
		if err != nil {
			e, ok := errors.AsType[*pgerr.Error](err)
			if remote, isRemote := errors.AsType[*pgconn.PgError](err); isRemote {
				e = &pgerr.Error{Code: pgerr.Code(remote.Code), Message: remote.Message, Detail: remote.Detail, Hint: remote.Hint}
			} else if !ok {
				return err
			}
			switch status = http.StatusBadRequest; {
			case e == errNotFound:
				status = http.StatusNotFound
			case e.Code == pgerr.InsufficientPrivilege:
				status = http.StatusForbidden
			}
			result = map[string]any{"error": e.Message, "message": e.Message, "code": e.Code, "detail": e.Detail, "hint": e.Hint}
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		return json.NewEncoder(w).Encode(result)
	}
}

func invalid(format string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

// rows returns the rows of a query that meet a condition, as JSON objects.
func (q *request) rows(query, condition string) ([]json.RawMessage, error) {
	if strings.ContainsRune(condition, 0) {
		return nil, invalid("a name contains a null character")
	}
	rows, _ := q.tx.Query(q.ctx, "SELECT to_json(r) FROM ("+query+") r WHERE "+condition, pgx.QueryExecModeExec) // CollectRows reports the error
	return pgx.CollectRows(rows, pgx.RowTo[json.RawMessage])
}

func (q *request) one(query, condition string) (json.RawMessage, error) {
	rows, err := q.rows(query, condition)
	if err != nil {
		return nil, err
	} else if len(rows) == 0 {
		return nil, errNotFound
	}
	return rows[0], nil
}

// schemaFilter returns the condition that the request's parameters put on a column with a schema's name.
func (q *request) schemaFilter(column string) string {
	parameters, condition := q.URL.Query(), "true"
	list := func(name string) string { return textutil.Commas(strings.Split(parameters.Get(name), ","), literal) }
	if parameters.Get("included_schemas") != "" {
		condition = column + " IN (" + list("included_schemas") + ")"
	} else if parameters.Get("include_system_schemas") != "true" {
		condition = column + ` NOT LIKE 'pg!_%' ESCAPE '!' AND ` + column + " NOT IN ('information_schema', 'datapunk')"
	}
	return condition + " AND " + column + " NOT IN (" + list("excluded_schemas") + ")"
}

// selection returns the resource's query, with the columns of each relation if they are wanted.
func (r *resource) selection(withColumns bool) string {
	if withColumns && slices.Contains([]string{"tables", "views", "materialized-views", "foreign-tables"}, r.path) {
		return "SELECT t.*, coalesce(c.list, '[]') AS columns FROM (" + r.query + ") t LEFT JOIN (SELECT table_id, json_agg(c ORDER BY ordinal_position) list FROM (" +
			columnsQuery + ") c WHERE $filter GROUP BY 1) c ON table_id = t.id"
	}
	return r.query
}

func (r *resource) keyColumn() string {
	return cmp.Or(r.key, "id")
}

func (r *resource) list(q *request) (any, error) {
	parameters, condition, order := q.URL.Query(), "true", r.keyColumn()
	if r.schema != "" {
		condition = q.schemaFilter(r.schema)
	}
	withColumns := parameters.Get("include_columns") == "true" || r.path == "tables" && !parameters.Has("include_columns")
	query := strings.Replace(r.selection(withColumns), "$filter", condition, 1)
	switch r.path {
	case "roles":
		condition += textutil.When(parameters.Get("include_default_roles") != "true", " AND name NOT LIKE 'pg!_%' ESCAPE '!'")
	case "types":
		condition += textutil.When(parameters.Get("include_array_types") != "true", " AND id NOT IN (SELECT typarray::bigint FROM pg_type)")
	case "columns":
		order = "table_id, ordinal_position"
	}
	condition += " ORDER BY " + order
	for _, clause := range []string{"limit", "offset"} {
		if parameters.Has(clause) {
			n, err := strconv.ParseUint(parameters.Get(clause), 10, 63)
			if err != nil {
				return nil, invalid("%s must be a natural number", clause)
			}
			condition += fmt.Sprint(" ", clause, " ", n)
		}
	}
	return q.rows(query, condition)
}

// find returns the object with a key.
func (r *resource) find(q *request, key string) (json.RawMessage, error) {
	if r.key == "" && r.path != "columns" {
		if _, err := strconv.ParseUint(key, 10, 32); err != nil {
			return nil, errNotFound
		}
	}
	return q.one(strings.Replace(r.selection(true), "$filter", "table_id = "+literal(key), 1), r.keyColumn()+" = "+literal(key))
}

func (r *resource) get(q *request) (any, error) {
	id := q.PathValue("id")
	if _, err := strconv.ParseUint(id, 10, 32); err == nil && r.path == "columns" { // those of a table
		return q.rows(r.query, "table_id = "+id+" ORDER BY ordinal_position")
	}
	return r.find(q, id)
}

// load returns the object with a key, for reading its fields.
func (r *resource) load(q *request, key string) (o object, err error) {
	text, err := r.find(q, key)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &o)
	return o, err
}

func (r *resource) post(q *request) (any, error) {
	c := &change{request: q}
	if err := readBody(q.Request, &c.body); err != nil {
		return nil, err
	}
	condition := r.create(c)
	if err := c.apply(); err != nil {
		return nil, err
	}
	rows, err := q.rows("SELECT "+r.keyColumn()+" AS key FROM ("+r.query+") r WHERE "+condition, "true ORDER BY key DESC LIMIT 1")
	var created object
	if err != nil || len(rows) == 0 || json.Unmarshal(rows[0], &created) != nil {
		return nil, errors.Join(err, errNotFound)
	}
	return r.find(q, created.text("key"))
}

func (r *resource) patch(q *request) (any, error) {
	c := &change{request: q}
	if err := readBody(q.Request, &c.body); err != nil {
		return nil, err
	}
	old, err := r.load(q, q.PathValue("id"))
	if err != nil {
		return nil, err
	}
	c.dropUnchanged(old)
	r.update(c, old)
	if err := c.apply(); err != nil {
		return nil, err
	}
	return r.find(q, q.PathValue("id"))
}

func (r *resource) delete(q *request) (any, error) {
	old, err := r.load(q, q.PathValue("id"))
	if err != nil {
		return nil, err
	}
	c := &change{request: q}
	r.remove(c, old)
	return old, c.apply()
}
