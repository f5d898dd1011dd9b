package pgmeta

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/parser"
)

// serveQuery runs a script, or one statement with parameters, and returns the rows of the last statement that has any.
func serveQuery(r *http.Request, conn *pgx.Conn) (any, error) {
	var body struct {
		Query      string
		Parameters []json.RawMessage
	}
	if err := readBody(r, &body); err != nil {
		return nil, err
	}
	statements, _ := parser.Parse(body.Query) // the server reports syntax errors
	if body.Query == "" || slices.ContainsFunc(statements, func(s parser.Statement) bool {
		return s.Node.GetCopyStmt() != nil && s.Node.GetCopyStmt().Filename == ""
	}) {
		return nil, invalid("the body needs a query, without COPY from STDIN or to STDOUT")
	}
	ctx := r.Context()
	for _, name := range []string{"queryTimeoutSecs", "statementTimeoutSecs"} {
		if seconds := r.URL.Query().Get(name); seconds != "" {
			if _, err := conn.Exec(ctx, "SELECT pg_catalog.set_config('statement_timeout', $1, false)", seconds+"s"); err != nil {
				return nil, err
			}
		}
	}
	result := &queryResult{rows: []json.RawMessage{}}
	if err := conn.QueryRow(ctx, "SELECT pg_catalog.pg_size_bytes(pg_catalog.current_setting($1))", maxResultSetting).Scan(&result.maxBytes); err != nil {
		return nil, err
	}
	if err := result.run(ctx, conn.PgConn(), body.Query, body.Parameters); err != nil {
		return nil, err
	}
	if conn.PgConn().TxStatus() != 'I' {
		return nil, pgerr.New(pgerr.InvalidTransactionState, "the query left a transaction open, which is rolled back")
	}
	return result.rows, nil
}

// queryResult is kept in memory, because a later statement may replace it or fail.
type queryResult struct {
	rows     []json.RawMessage
	maxBytes int
}

func (q *queryResult) run(ctx context.Context, conn *pgconn.PgConn, sql string, parameters []json.RawMessage) error {
	if len(parameters) > 0 {
		values := make([][]byte, len(parameters))
		for i, p := range parameters {
			if string(p) != "null" {
				values[i] = []byte(object{"": p}.text(""))
			}
		}
		return q.read(conn.ExecParams(ctx, sql, values, nil, nil, nil))
	}
	results := conn.Exec(ctx, sql)
	for results.NextResult() {
		if err := q.read(results.ResultReader()); err != nil {
			return err
		}
	}
	return results.Close()
}

func (q *queryResult) read(result *pgconn.ResultReader) error {
	var rows []json.RawMessage
	for size := 0; result.NextRow(); {
		row := []byte{'{'}
		for i, f := range result.FieldDescriptions() {
			row = append(row, textutil.When(i > 0, ",")+textutil.JSON(f.Name)+":"+jsonValue(f.DataTypeOID, result.Values()[i])...)
		}
		if rows, size = append(rows, append(row, '}')), size+len(row)+32; size > q.maxBytes {
			return pgerr.Newf(pgerr.ProgramLimitExceeded, "the result exceeds %s", maxResultSetting).WithHint("POST /sql streams results of any size.")
		}
	}
	if rows != nil {
		q.rows = rows
	}
	_, err := result.Close()
	return err
}

// elementTypes are those of the arrays that become JSON arrays.
var elementTypes = map[uint32]uint32{pgtype.BoolArrayOID: pgtype.BoolOID, pgtype.Int2ArrayOID: pgtype.Int2OID, pgtype.Int4ArrayOID: pgtype.Int4OID,
	pgtype.Int8ArrayOID: pgtype.Int8OID, pgtype.Float4ArrayOID: pgtype.Float4OID, pgtype.Float8ArrayOID: pgtype.Float8OID, pgtype.TextArrayOID: pgtype.TextOID,
	pgtype.VarcharArrayOID: pgtype.TextOID, pgtype.NameArrayOID: pgtype.TextOID, pgtype.UUIDArrayOID: pgtype.TextOID,
	pgtype.JSONArrayOID: pgtype.JSONOID, pgtype.JSONBArrayOID: pgtype.JSONOID}

// jsonValue converts the text of a value. Numbers that JavaScript would round stay strings.
func jsonValue(oid uint32, text []byte) string {
	if text == nil {
		return "null"
	}
	switch oid {
	case pgtype.BoolOID:
		return strconv.FormatBool(string(text) == "t")
	case pgtype.Int8OID:
		if n, err := strconv.ParseInt(string(text), 10, 54); err == nil && n > -1<<53 {
			return string(text)
		}
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.OIDOID, pgtype.Float4OID, pgtype.Float8OID, pgtype.JSONOID, pgtype.JSONBOID:
		if json.Valid(text) { // NaN is not
			return string(text)
		}
	}
	var array pgtype.Array[*string]
	if element, ok := elementTypes[oid]; ok && pgtype.NewMap().Scan(pgtype.TextArrayOID, pgtype.TextFormatCode, text, &array) == nil && len(array.Dims) <= 1 {
		return "[" + textutil.Commas(array.Elements, func(e *string) string {
			if e == nil {
				return "null"
			}
			return jsonValue(element, []byte(*e))
		}) + "]"
	}
	return textutil.JSON(string(text))
}
