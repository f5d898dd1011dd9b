// Package console serves the browser console at /ui. Its source is in ui, and make console compiles that into dist.
//
// The pages are SQL clients: the routes only log in, run statements and move files.
//
// Invariants:
//
//	U1  Every statement runs in an ordinary session of the role that logged in, under pg_hba.conf.
//	U2  A request is authenticated by a bearer token, never by a cookie, which a browser would share with other ports.
//	U3  Tokens are in memory only, and a link's token works once.
package console

import (
	"embed"
	"encoding/json"
	"io"
	"io/fs"
	"net/http"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

const extension = "datapunk_console"

var (
	//go:embed *.control *.sql
	scripts embed.FS
	//go:embed dist
	assets embed.FS
)

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Start: start,
		Migrations: []string{dashboardsMigration}, ScriptIsCurrent: true, RequiredMigrations: 1,
		Views:            []ext.View{savedQueries, dashboardsView},
		BuiltinFunctions: []ext.BuiltinFunction{linkFunction, saveFunction, dropFunction, saveDashboardFunction, dropDashboardFunction, warningsFunction},
		Routes: []ext.Route{
			{Pattern: "GET /ui/", Public: serveAsset, Linkable: true},
			{Pattern: "GET /ui/manual/", Public: serveManual, Linkable: true},
			{Pattern: "POST /ui/api/manual", Public: serveManualInstalled},
			{Pattern: "POST /ui/api/login", Public: serveLogin},
			{Pattern: "POST /ui/api/methods", Public: serveMethods},
			{Pattern: "POST /ui/api/signon", Public: serveSignOn},
			{Pattern: "POST /ui/api/logout", Public: authenticated((*request).logout)},
			{Pattern: "POST /ui/api/query", Public: authenticated((*request).query)},
			{Pattern: "POST /ui/api/zone", Public: authenticated((*request).describeZone)},
			{Pattern: "POST /ui/api/cancel", Public: authenticated((*request).cancel)},
			{Pattern: "POST /ui/api/close", Public: authenticated((*request).closeEditor)},
			{Pattern: "POST /ui/api/import", Public: authenticated((*request).importFile)},
			{Pattern: "POST /ui/api/export", Public: authenticated((*request).export)},
		}})
}

// contentPolicy allows inline styles because CodeMirror injects its own.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

func serveAsset(w http.ResponseWriter, r *http.Request, _ ext.Gate) error {
	dist, err := fs.Sub(assets, "dist")
	if err != nil {
		return err
	}
	serveFiles(w, r, "/ui/", dist)
	return nil
}

// readJSON reads a body to its end, so that the server notices a client that leaves.
func readJSON(body io.Reader, value any) error {
	text, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, value); err != nil {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid body: %v", err)
	}
	return nil
}

func writeJSON(w http.ResponseWriter, value any) error {
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(value)
}
