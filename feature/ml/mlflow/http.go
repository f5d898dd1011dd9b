package mlflow

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/internal/textutil"
)

// exchange is an authenticated HTTP request.
type exchange struct {
	*http.Request
	w    http.ResponseWriter
	gate ext.Gate
	conn *pgx.Conn
	path string // what follows the route's prefix
}

func routes() (list []ext.Route) {
	for pattern, serve := range map[string]func(*exchange) error{
		"/api/2.0/mlflow/{path...}":           (*exchange).serveAPI,
		"/api/3.0/mlflow/{path...}":           (*exchange).serveAPI,
		"/api/2.0/mlflow-artifacts/{path...}": (*exchange).serveArtifacts,
	} {
		for _, root := range []string{"", "/db/{database}"} {
			list = append(list, ext.Route{Pattern: root + pattern, Public: authenticated(serve), OnLeader: true})
		}
	}
	return list
}

func authenticated(serve func(*exchange) error) func(http.ResponseWriter, *http.Request, ext.Gate) error {
	return func(w http.ResponseWriter, r *http.Request, gate ext.Gate) error {
		host, err := gate.Host()
		if err != nil {
			return err
		}
		user, password, _ := r.BasicAuth()
		conn, err := gate.Login(r.Context(), ext.Credentials{User: user, Password: password, Database: r.PathValue("database"),
			Settings: map[string]string{"search_path": "pg_catalog", "default_transaction_isolation": "read committed", "extra_float_digits": "1"}})
		if err != nil {
			return err
		}
		defer conn.Close(r.Context())
		countersOf(host).requests.Add(1)
		w.Header().Set("Content-Type", "application/json")
		if err := serve(&exchange{r, w, gate, conn, r.PathValue("path")}); err != nil {
			countersOf(host).errors.Add(1)
			return writeError(w, err)
		}
		return nil
	}
}

// writeError answers with MLflow's error code, and returns the errors that have none.
func writeError(w http.ResponseWriter, err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}
	status, code, message := http.StatusBadRequest, "INVALID_PARAMETER_VALUE", strings.TrimSuffix(e.Message+". "+e.Hint, ". ")
	switch class := e.Code[:2]; {
	case e.Code == "42704":
		status, code = http.StatusNotFound, "RESOURCE_DOES_NOT_EXIST"
	case e.Code == "23505":
		code, message = "RESOURCE_ALREADY_EXISTS", cmp.Or(e.Detail, message)
	case e.Code == "42501":
		status, code = http.StatusForbidden, "PERMISSION_DENIED"
	case e.Code == "0A000":
		status, code = http.StatusNotFound, "ENDPOINT_NOT_FOUND"
	case e.Code == "3F000":
		status, code, message = http.StatusNotFound, "FEATURE_DISABLED", "run CREATE EXTENSION mlflow in this database"
	case class == "40": // clients retry this status
		status, code = http.StatusServiceUnavailable, "TEMPORARILY_UNAVAILABLE"
	case class != "22" && class != "23" && class != "54":
		return err
	}
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(object{"error_code": code, "message": message})
}

func (x *exchange) serveAPI() error {
	body, err := io.ReadAll(x.Body)
	if err != nil {
		return err
	}
	parameters := object{}
	for name, values := range x.URL.Query() {
		if parameters[name] = values[0]; name == "order_by" || name == "stages" {
			parameters[name] = values
		}
	}
	return x.call(x.path, cmp.Or(string(body), textutil.JSON(parameters)))
}

func (x *exchange) call(endpoint, body string) error {
	var response string
	err := x.conn.QueryRow(x.Context(), "SELECT mlflow.request($1, $2::text::json)::text", x.Method+" "+endpoint, body).Scan(&response)
	if err == nil {
		_, err = io.WriteString(x.w, response)
	}
	return err
}

func (x *exchange) serveArtifacts() error {
	switch path, isFile := strings.CutPrefix(x.path, "artifacts/"); {
	case isFile && x.Method == http.MethodPut:
		return x.upload(path)
	case isFile && x.Method == http.MethodGet:
		return x.download(path)
	case isFile:
		return x.call("artifacts", textutil.JSON(object{"path": path}))
	}
	return x.serveAPI()
}

// upload stores the body in one transaction. The experiment's quota limits its size.
func (x *exchange) upload(path string) error {
	r := x.gate.Extend(math.MaxInt64)
	err := pgx.BeginFunc(r.Context(), x.conn, func(tx pgx.Tx) error {
		for later := false; ; later = true {
			part, err := io.ReadAll(io.LimitReader(r.Body, partBytes))
			if err == nil {
				_, err = tx.Exec(r.Context(), "SELECT mlflow.write_artifact($1, $2, $3)", path, part, later)
			}
			if err != nil || len(part) < partBytes {
				return err
			}
		}
	})
	if err != nil {
		// Clients read the response only after they have sent everything. This read has the request's usual limits.
		_, _ = io.Copy(io.Discard, x.Body)
		return err
	}
	_, err = io.WriteString(x.w, "{}")
	return err
}

func (x *exchange) download(path string) error {
	var size int64
	var part []byte
	begun := false
	rows, _ := x.conn.Query(x.gate.Extend(0).Context(), // ForEachRow returns its error
		"SELECT (SELECT size FROM mlflow.artifacts WHERE path = $1), data FROM mlflow.artifact_parts WHERE path = $1 ORDER BY start", path)
	_, err := pgx.ForEachRow(rows, []any{&size, &part}, func() error {
		if !begun {
			begun = true
			x.w.Header().Set("Content-Type", "application/octet-stream")
			x.w.Header().Set("Content-Disposition", "attachment")
			x.w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		}
		_, err := x.w.Write(part)
		return err
	})
	switch {
	case begun && err != nil:
		return http.ErrAbortHandler
	case !begun && err == nil:
		return &pgconn.PgError{Code: "42704", Message: "artifact " + strconv.Quote(path) + " does not exist"}
	}
	return err
}
