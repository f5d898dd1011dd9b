package registry

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// request is a call of the API.
type request struct {
	store
	http    *http.Request
	subject string
	body    []byte
}

type handler func(request) (any, error)

var handlers = map[string]handler{
	"GET /contexts":                func(request) (any, error) { return []string{"."}, nil },
	"GET /schemas/types":           func(request) (any, error) { return []string{"JSON", "PROTOBUF", "AVRO"}, nil },
	"GET /schemas":                 request.listSchemas,
	"GET /schemas/ids/{id}":        request.getSchema,
	"GET /schemas/ids/{id}/{part}": request.getSchema,
	"GET /subjects":                request.listSubjects,
	"POST /subjects/{subject}":     request.lookUp,
	"DELETE /subjects/{subject}":   request.deleteSubject,

	"GET /subjects/{subject}/versions":                  func(r request) (any, error) { return r.page(r.numbers(r.subject, r.flag("deleted"))) },
	registerRoute:                                       request.addVersion,
	"GET /subjects/{subject}/versions/{version}":        request.getVersion,
	"GET /subjects/{subject}/versions/{version}/{part}": request.getVersion,
	"DELETE /subjects/{subject}/versions/{version}":     request.deleteVersion,

	"POST /compatibility/subjects/{subject}/versions":           request.testCompatibility,
	"POST /compatibility/subjects/{subject}/versions/{version}": request.testCompatibility,
}

const registerRoute = "POST /subjects/{subject}/versions"

// routes serves the API at the root, and below /registry/DATABASE for clients that cannot add a query parameter.
func routes() (list []ext.Route) {
	add := func(pattern string, h handler) {
		serve := h.serve(strings.HasPrefix(pattern, registerRoute) || strings.HasPrefix(pattern, "PUT"))
		list = append(list, ext.Route{Pattern: pattern, Serve: serve}, ext.Route{Pattern: strings.Replace(pattern, "/", "/registry/{database}/", 1), Serve: serve})
	}
	for pattern, h := range handlers {
		add(pattern, h)
		add(pattern+"/{$}", h)
	}
	for _, path := range []string{"/registry/{database}/{unknown}", "/registry/{database}/{unknown}/", "/subjects/", "/schemas/", "/compatibility/"} {
		list = append(list, ext.Route{Pattern: path, Serve: handler(request.notFound).serve(false)}) // or the health probe would answer 200
	}
	for path, k := range map[string]setting{"/config": levelSetting, "/mode": modeSetting} {
		for _, path := range []string{path, path + "/{subject...}"} {
			add("GET "+path, k.read)
			add("PUT "+path, k.write)
			add("DELETE "+path, k.reset)
		}
	}
	return list
}

// serve runs a handler in a transaction. Without the extension the registry is empty, and a handler that adds to it creates it.
func (h handler) serve(adds bool) func(http.ResponseWriter, *http.Request, *pgx.Conn) error {
	return func(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return err
		}
		var answer any
		err = pgx.BeginTxFunc(r.Context(), conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			s, err := openStore(r, tx, adds)
			if err == nil {
				answer, err = h(request{s, r, r.PathValue("subject"), body})
			}
			return err
		})
		w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
		if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == string(pgerr.InsufficientPrivilege) {
			err = fail(forbidden, "%s", e.Message)
		}
		if f, ok := errors.AsType[*failure](err); ok {
			status, _ := strconv.Atoi(strconv.Itoa(f.Code)[:3])
			w.WriteHeader(status)
			answer = f
		} else if err != nil {
			return err
		}
		if text, raw := answer.(string); raw {
			_, err = io.WriteString(w, text)
			return err
		}
		return json.NewEncoder(w).Encode(answer)
	}
}

func openStore(r *http.Request, tx pgx.Tx, create bool) (store, error) {
	s := store{r.Context(), func(sql string, args ...any) ([]ext.Row, error) {
		rows, _ := tx.Query(r.Context(), sql, args...) // CollectRows returns its error
		return pgx.CollectRows(rows, func(row pgx.CollectableRow) (ext.Row, error) { return row.Values() })
	}}
	installed, err := s.query("SELECT 1 FROM pg_catalog.pg_extension WHERE extname = 'schema_registry'")
	switch {
	case err != nil || len(installed) > 0:
	case create:
		_, err = tx.Exec(r.Context(), "SELECT pg_advisory_xact_lock(3079, hashtext('schema_registry')); CREATE EXTENSION IF NOT EXISTS schema_registry")
	default:
		s.query = func(string, ...any) ([]ext.Row, error) { return nil, nil }
	}
	return s, err
}

func (request) notFound() (any, error) { return nil, fail(http.StatusNotFound, "No such resource.") }

func (r request) parameter(name string) string { return r.http.URL.Query().Get(name) }
func (r request) flag(name string) bool        { return strings.EqualFold(r.parameter(name), "true") }

// page applies the parameters offset and limit to a list.
func (r request) page(list []any, err error) (any, error) {
	if r.flag("deletedOnly") {
		return nil, fail(notPermitted, "deletedOnly is not supported.")
	}
	offset, _ := strconv.Atoi(r.parameter("offset"))
	list = list[min(max(offset, 0), len(list)):]
	if limit, bad := strconv.Atoi(r.parameter("limit")); bad == nil && limit >= 0 {
		list = list[:min(limit, len(list))]
	}
	return append([]any{}, list...), err
}

// decode reads the body, which may have only the given members with a value.
func (r request) decode(into any, allowed ...string) error {
	var members map[string]json.RawMessage
	if err := cmp.Or(json.Unmarshal(r.body, &members), json.Unmarshal(r.body, into)); err != nil {
		return fail(badRequest, "Invalid request body: %v", err)
	}
	for name, value := range members {
		if !slices.Contains(allowed, name) && !slices.Contains([]string{"null", "{}", "[]", `""`, "false"}, string(value)) {
			return fail(notPermitted, "%q is not supported.", name)
		}
	}
	return nil
}

func (r request) proposed() (e entry, err error) {
	err = r.decode(&e, "schema", "schemaType", "references", "id", "version", "subject")
	e.Subject = r.subject
	return e, err
}

// shown applies the parameter format to a schema.
func (r request) shown(e entry) (entry, error) {
	switch format := r.parameter("format"); {
	case format == "serialized" && e.Type == "PROTOBUF":
		parsed, err := r.parse(&e)
		if err != nil {
			return e, err
		}
		e.Schema = base64.StdEncoding.EncodeToString(parsed.canonical())
	case format == "resolved" && len(e.References) > 0:
		return e, fail(notPermitted, "format=resolved is not supported.")
	}
	return e, nil
}

func (r request) prefix() string { return strings.TrimPrefix(r.parameter("subjectPrefix"), ":*:") }

func (r request) listSubjects() (any, error) {
	return r.page(r.column("SELECT DISTINCT subject FROM schema_registry.versions WHERE starts_with(subject, $1) AND ($2 OR NOT deleted) ORDER BY 1",
		r.prefix(), r.flag("deleted")))
}

func (r request) listSchemas() (any, error) {
	all, err := r.entries("starts_with(subject, $1) AND ($2 OR NOT deleted)", r.prefix(), r.flag("deleted"))
	var list []any
	for i, e := range all {
		if !r.flag("latestOnly") || i == len(all)-1 || all[i+1].Subject != e.Subject {
			list = append(list, e)
		}
	}
	return r.page(list, err)
}

func (r request) getSchema() (any, error) {
	id, _ := strconv.ParseInt(r.http.PathValue("id"), 10, 64)
	uses, err := r.entries("id = $1::bigint", id)
	if uses == nil {
		return nil, cmp.Or(err, fail(schemaNotFound, "Schema %s not found.", r.http.PathValue("id")))
	}
	var subjects, versions []any
	for _, e := range uses {
		if !e.Deleted || r.flag("deleted") {
			subjects, versions = append(subjects, e.Subject), append(versions, map[string]any{"subject": e.Subject, "version": e.Version})
		}
	}
	switch e, err := r.shown(uses[0]); r.http.PathValue("part") {
	case "":
		return entry{Type: e.Type, References: e.References, Schema: e.Schema}, err
	case "schema":
		return e.Schema, err
	case "subjects":
		return r.page(slices.Compact(subjects), err)
	case "versions":
		return r.page(versions, err)
	}
	return r.notFound()
}

func (r request) getVersion() (any, error) {
	e, err := r.version(r.subject, r.http.PathValue("version"), r.flag("deleted"))
	if err != nil {
		return nil, err
	}
	switch e, err := r.shown(e); r.http.PathValue("part") {
	case "":
		return e, err
	case "schema":
		return e.Schema, err
	case "referencedby":
		return r.page(r.referrers(e.Subject, e.Version, false))
	}
	return r.notFound()
}

func (r request) addVersion() (any, error) {
	e, err := r.proposed()
	if err == nil {
		e, err = r.register(e)
	}
	return map[string]any{"id": e.ID}, err
}

func (r request) lookUp() (any, error) {
	e, err := r.proposed()
	if _, missing := r.numbers(r.subject, r.flag("deleted")); err != nil || missing != nil {
		return nil, cmp.Or(err, missing)
	}
	parsed, err := r.parse(&e)
	if err != nil {
		return nil, err
	}
	if e, err = r.find(r.subject, fingerprintOf(e, parsed), r.flag("deleted")); e.ID == 0 {
		return nil, cmp.Or(err, fail(schemaNotFound, "Schema not found."))
	}
	return r.shown(e)
}

func (r request) testCompatibility() (any, error) {
	e, err := r.proposed()
	if err != nil {
		return nil, err
	}
	version := r.http.PathValue("version")
	found, err := r.check(e, version)
	if f, ok := err.(*failure); ok && f.Code == subjectNotFound && version == "latest" {
		err = nil
	}
	answer := map[string]any{"is_compatible": found == nil}
	if found != nil || r.flag("verbose") {
		answer["messages"] = describe(found)
	}
	return answer, err
}

func (r request) deleteVersion() (any, error) {
	if _, err := r.beginChange(r.subject); err != nil {
		return nil, err
	}
	version, permanent := r.http.PathValue("version"), r.flag("permanent")
	e, err := r.version(r.subject, version, permanent || version != "latest" && version != "-1")
	switch {
	case err != nil:
		return nil, err
	case permanent && !e.Deleted:
		return nil, fail(versionNotSoftDeleted, "Version %d has to be deleted before it is deleted permanently.", e.Version)
	case !permanent && e.Deleted:
		return nil, fail(versionSoftDeleted, "Version %d is already deleted. Set permanent=true to remove it.", e.Version)
	}
	return e.Version, r.remove(r.subject, []any{e.Version}, permanent)
}

func (r request) deleteSubject() (any, error) {
	if _, err := r.beginChange(r.subject); err != nil {
		return nil, err
	}
	versions, err := r.numbers(r.subject, true)
	if err != nil {
		return nil, err
	}
	live, err := r.numbers(r.subject, false)
	switch _, none := err.(*failure); {
	case err != nil && !none:
		return nil, err
	case r.flag("permanent") && !none:
		return nil, fail(subjectNotSoftDeleted, "Subject '%s' has to be deleted before it is deleted permanently.", r.subject)
	case !r.flag("permanent") && none:
		return nil, fail(subjectSoftDeleted, "Subject '%s' is already deleted. Set permanent=true to remove it.", r.subject)
	case !none:
		versions = live
	}
	if _, err := r.query("DELETE FROM schema_registry.settings WHERE subject = $1", r.subject); err != nil {
		return nil, err
	}
	return versions, r.remove(r.subject, versions, r.flag("permanent"))
}

func (k setting) read(r request) (any, error) {
	value, own, err := r.get(k, r.subject)
	if err == nil && !own && !r.flag("defaultToGlobal") {
		return nil, fail(k.missing, "Subject '%s' has no %s of its own.", r.subject, k.name)
	}
	return map[string]string{k.shown: value}, err
}

func (k setting) write(r request) (any, error) {
	var body map[string]any
	if err := r.decode(&body, k.name, "normalize"); err != nil { // schemas are always compared in normal form
		return nil, err
	}
	value, _ := body[k.name].(string)
	if value = strings.ToUpper(value); !slices.Contains(k.values, value) {
		return nil, fail(k.invalid, "Invalid %s. The values are %s.", k.name, strings.Join(k.values, ", "))
	}
	_, err := r.query("INSERT INTO schema_registry.settings VALUES ($1, $2, $3) ON CONFLICT (subject, name) DO UPDATE SET value = $3", r.subject, k.name, value)
	return map[string]string{k.name: value}, err
}

func (k setting) reset(r request) (any, error) {
	old, err := k.read(r)
	if err == nil {
		_, err = r.query("DELETE FROM schema_registry.settings WHERE subject = $1 AND name = $2", r.subject, k.name)
	}
	return old, err
}
