package pg_graphql

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/api"
	"datapunk/ext/pg_graphql/query"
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
	e, err := readEnvelope(w, r.HTTP)
	if err != nil {
		return err
	}
	response, err := answer(r, e, schemas)
	if err != nil {
		return err
	}
	r.Config.AnnounceDeprecation(w.Header(), schemas[0])
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	_, err = w.Write(response)
	return err
}

func readEnvelope(w http.ResponseWriter, r *http.Request) (e envelope, err error) {
	if r.Method == http.MethodGet {
		q := r.URL.Query()
		return envelope{q.Get("query"), q.Get("operationName"), []byte(q.Get("variables"))}, nil
	}
	if r.Method != http.MethodPost {
		return e, wrongMethod("GET, POST")
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, query.MaxBytes))
	if err == nil && json.Unmarshal(body, &e) != nil {
		err = &api.Error{Status: http.StatusBadRequest, Code: "PGRST102", Message: `The body must be a JSON object with the string "query"`}
	}
	return e, err
}

func wrongMethod(allowed string) error {
	return &api.Error{Status: http.StatusMethodNotAllowed, Header: http.Header{"Allow": {allowed}}, Code: "PGRST117", Message: "This request allows only " + allowed}
}

func answer(r *api.Request, e envelope, schemas []string) (response []byte, err error) {
	request, err := query.Parse(e.Query, e.Variables, e.OperationName)
	if err != nil {
		return query.Refusal(err), nil
	}
	if request.Mutates() && r.HTTP.Method == http.MethodGet {
		return nil, wrongMethod("POST")
	}
	tx, err := r.Begin(r.HTTP.Context(), api.TxOptions{ReadOnly: !request.Mutates(), Schemas: schemas})
	if err != nil {
		return nil, err
	}
	defer tx.Close()
	err = tx.Conn.Do(r.HTTP.Context(), func(s ext.Session) (err error) {
		response, err = request.Run(s, schemas, limitsOf(s))
		return err
	})
	if err != nil {
		return nil, cmp.Or(r.HTTP.Context().Err(), err)
	}
	return response, tx.Commit()
}
