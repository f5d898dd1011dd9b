package web

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

// sqlRequest is the body of POST /sql.
type sqlRequest struct {
	Query  string            `json:"query"`
	Params []json.RawMessage `json:"params"`
}

// heldBytes is how much of an answer is held back, so that an error within it can still be reported.
const heldBytes = 64 << 10

// serveSQL runs one statement and streams its rows as JSON.
func serveSQL(w http.ResponseWriter, r *http.Request, conn *pgx.Conn) error {
	query, params, err := readSQLRequest(r.Body)
	if err != nil {
		return err
	}
	if err := setTraceparent(r, conn); err != nil {
		return err
	}
	result := conn.PgConn().ExecParams(r.Context(), query, params, nil, nil, nil)
	fields, names := result.FieldDescriptions(), []string{}
	for _, f := range fields {
		names = append(names, f.Name)
	}
	w.Header().Set("Content-Type", "application/json")
	out := bufio.NewWriterSize(w, heldBytes)
	put := func(before string, value any) error {
		text, err := json.Marshal(value)
		if err == nil {
			_, _ = out.WriteString(before) // the writer keeps its first error
			_, err = out.Write(text)
		}
		return err
	}
	_ = put(`{"columns":`, names)
	_, _ = out.WriteString(`,"rows":[`)
	row := make([]any, len(fields))
	for comma := ""; result.NextRow(); comma = "," {
		for i, text := range result.Values() {
			row[i] = jsonValue(fields[i].DataTypeOID, text)
		}
		if err := put(comma, row); err != nil {
			return err
		}
	}
	tag, err := result.Close()
	if err != nil {
		return err
	}
	if conn.PgConn().TxStatus() != 'I' {
		return pgerr.Unsupported("a transaction block over HTTP").WithHint("Each request commits by itself. Use DO or a function for several statements.")
	}
	_ = put(`],"tag":`, tag.String())
	_, _ = out.WriteString("}\n")
	return out.Flush()
}

// readSQLRequest returns the statement and the texts of its parameters.
func readSQLRequest(body io.Reader) (query string, params [][]byte, err error) {
	text, err := io.ReadAll(body)
	if err != nil {
		return "", nil, err
	}
	var request sqlRequest
	if err := json.Unmarshal(text, &request); err != nil || request.Query == "" || strings.ContainsRune(request.Query, 0) {
		return "", nil, pgerr.New(pgerr.InvalidParameterValue, "the body is not a JSON object with a query").
			WithHint(`Send {"query": "SELECT $1", "params": ["text"]}.`)
	}
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	if err := strict.Decode(&request); err != nil {
		return "", nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid body: %v", err).
			WithHint("The fields are query and params. Name a database in the URL: /sql?database=NAME.")
	}
	if err := refuseClientCopy(request.Query); err != nil {
		return "", nil, err
	}
	for _, raw := range request.Params {
		var value *string
		if json.Unmarshal(raw, &value) == nil {
			if raw = nil; value != nil {
				raw = append([]byte{}, *value...)
			}
		}
		params = append(params, raw)
	}
	return request.Query, params, nil
}

// refuseClientCopy refuses COPY with STDIN or STDOUT, whose data has no place in a request or an answer.
func refuseClientCopy(query string) error {
	if !strings.Contains(strings.ToLower(query), "copy") {
		return nil
	}
	if list, err := parser.Parse(query); err == nil && len(list) == 1 {
		if c := list[0].Node.GetCopyStmt(); c != nil && c.Filename == "" {
			return pgerr.Unsupported("COPY with STDIN or STDOUT over HTTP")
		}
	}
	return nil
}

// jsonValue converts the text of a value as to_json would for scalars. Other types stay text.
func jsonValue(oid uint32, text []byte) any {
	if text == nil {
		return nil
	}
	switch oid {
	case pgtype.BoolOID:
		return string(text) == "t"
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.Float4OID, pgtype.Float8OID, pgtype.NumericOID, pgtype.JSONOID, pgtype.JSONBOID:
		if json.Valid(text) { // NaN and Infinity are not
			return json.RawMessage(text)
		}
	}
	return string(text)
}

// setTraceparent passes a request's traceparent header to its session. A malformed one is ignored, as W3C Trace Context requires.
func setTraceparent(r *http.Request, conn *pgx.Conn) error {
	const length = 55 // of the validated fields, which contain only hexadecimal digits and hyphens
	header := r.Header.Get("traceparent")
	if !ext.ParseTraceparent(header).Valid() {
		return nil
	}
	return conn.PgConn().Exec(r.Context(), "SET datapunk.traceparent = '"+header[:length]+"'").Close()
}
