// Package rest serves the API of PostgREST 13 at /rest/v1.
//
// A request is parsed (syntax, payload) and resolved (schema) before it takes a session, and runs as one statement (sqlgen). Its
// response is buffered, because the status depends on the commit and a slow client must not hold a session.
package rest

import (
	"net/http"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_rest", Routes: api.Service{Name: "rest", Root: "/rest/v1", Serve: serve}.Routes(),
		Settings: []ext.Setting{{Name: sizeSetting, Kind: "integer", Default: "64", Min: 1, Max: 1024, Context: "sighup",
			About: "Sets the maximum size of a REST response, in megabytes."}}})
}

func serve(w http.ResponseWriter, r *api.Request) (err error) {
	var body []byte
	if r.HTTP.ContentLength != 0 {
		if body, err = r.Memory.ReadAll(r.HTTP.Body); err != nil {
			return err
		}
	}
	answer := serveOne
	if r.Path == "/_tx" && r.HTTP.Method == http.MethodPost {
		answer = serveBatch
	}
	out, err := answer(r, body)
	for retries := 0; err != nil && retries < maxRetries && refreshCatalog(r, err); retries++ {
		out, err = answer(r, body)
	}
	if err != nil {
		return err
	}
	api.WriteResponse(w, out.status, out.header, out.body)
	return nil
}

const maxRetries = 3

// refreshCatalog moves a request to a newer catalog if it may have failed because DDL overtook it.
func refreshCatalog(r *api.Request, cause error) bool {
	switch pgerr.Code(api.ErrorOf(cause, r.Identity).Code) {
	case pgerr.UndefinedColumn, pgerr.UndefinedTable, pgerr.UndefinedFunction, pgerr.UndefinedObject:
		if latest, err := r.Host.Catalog(r.Database); err == nil && latest.Database() == r.Catalog.Database() && latest.Version() != r.Catalog.Version() {
			r.Catalog = latest
			return true
		}
	}
	return false
}

func serveOne(r *api.Request, body []byte) (*response, error) {
	work := api.WorkMemory(r.Host)
	defer work.Close()
	o, err := newOperation(r, body, work)
	if err != nil {
		return nil, err
	}
	tx, err := r.Begin(r.HTTP.Context(), o.tx)
	if err != nil {
		return nil, err
	}
	defer tx.Close()
	out, err := o.run(tx, maxResponse(r))
	if err != nil {
		return nil, err
	}
	return out, finish(tx, &o.prefer)
}

// finish commits, or before a requested rollback reports what the commit would have.
func finish(tx *api.Tx, p *preferences) error {
	if p.values[preferTx] != "rollback" {
		return tx.Commit()
	}
	_, err := tx.Query("SET CONSTRAINTS ALL IMMEDIATE")
	return err
}
