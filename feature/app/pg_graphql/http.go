package pg_graphql

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/feature/app/pg_graphql/query"
)

// envelope is a request of GraphQL over HTTP.
type envelope struct {
	Query, OperationName string
	Variables            json.RawMessage
}

func serve(w http.ResponseWriter, r *api.Request) error {
	if r.Path != "/" {
		return &api.Error{Status: http.StatusNotFound, Code: "PGRST125", Message: "GraphQL is served at /graphql/v1"}
	}
	if r.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return &api.Error{Status: http.StatusNotFound, Code: "42704", Message: "GraphQL is not enabled", Hint: "Run CREATE EXTENSION pg_graphql."}
	}
	schemas := r.Config.Schemas
	if profile := cmp.Or(r.HTTP.Header.Get("Content-Profile"), r.HTTP.Header.Get("Accept-Profile")); profile != "" {
		if !slices.Contains(schemas, profile) {
			return &api.Error{Status: http.StatusNotAcceptable, Code: "PGRST106", Message: "Invalid schema: " + profile}
		}
		schemas = []string{profile}
	}
	e, err := readEnvelope(w, r.HTTP, r.Memory)
	if err != nil {
		return err
	}
	status, header := http.StatusOK, http.Header{"Content-Type": {"application/json; charset=utf-8"}}
	response, err := answer(r, e, schemas, &status, header)
	if err != nil {
		return err
	}
	r.Config.AnnounceDeprecation(w.Header(), schemas[0])
	api.WriteResponse(w, status, header, response)
	return nil
}

func readEnvelope(w http.ResponseWriter, r *http.Request, memory api.Memory) (e envelope, err error) {
	if r.Method == http.MethodGet {
		q := r.URL.Query()
		return envelope{q.Get("query"), q.Get("operationName"), []byte(q.Get("variables"))}, nil
	}
	if r.Method != http.MethodPost {
		return e, wrongMethod("GET, POST")
	}
	body, err := memory.ReadAll(http.MaxBytesReader(w, r.Body, query.MaxBytes))
	if err == nil && json.Unmarshal(body, &e) != nil {
		err = &api.Error{Status: http.StatusBadRequest, Code: "PGRST102", Message: `The body must be a JSON object with the string "query"`}
	}
	return e, err
}

func wrongMethod(allowed string) error {
	return &api.Error{Status: http.StatusMethodNotAllowed, Header: http.Header{"Allow": {allowed}}, Code: "PGRST117", Message: "This request allows only " + allowed}
}

func answer(r *api.Request, e envelope, schemas []string, status *int, header http.Header) (response []byte, err error) {
	const parsedSize = 16 // bytes for each one of the text, as an estimate
	work := api.WorkMemory(r.Host)
	defer work.Close()
	if err := work.Charge(parsedSize * (len(e.Query) + len(e.Variables))); err != nil {
		return nil, err
	}
	request, err := query.Parse(e.Query, e.Variables, e.OperationName)
	if err != nil {
		return query.Refusal(err), nil
	}
	if request.Mutates() && r.HTTP.Method == http.MethodGet {
		return nil, wrongMethod("POST")
	}
	writes := request.Mutates() || r.HTTP.Method == http.MethodPost && len(r.Config.Hooks) > 0 // a hook may record a POST
	tx, err := r.Begin(r.HTTP.Context(), api.TxOptions{ReadOnly: !writes, Schemas: schemas})
	if err != nil {
		return nil, err
	}
	defer tx.Close()
	ctx, cancel := context.WithCancelCause(r.HTTP.Context())
	defer cancel(nil)
	err = tx.Conn.Do(ctx, func(s ext.Session) (err error) {
		limits := limitsOf(s)
		limits.FanOut = func() func() { return r.LimitFanOut(cancel) }
		response, err = request.Run(s, schemas, limits)
		return err
	})
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	if err := cmp.Or(r.Memory.Charge(cap(response)), tx.ApplyResponseSettings(status, header)); err != nil {
		return nil, err
	}
	return response, tx.Commit()
}
