package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
)

// problem is the body of an answer that reports an error.
type problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Detail  string `json:"detail,omitempty"`
	Hint    string `json:"hint,omitempty"`
}

var errTooManyRequests = errors.New("too many requests from this address")

// statuses are the HTTP statuses of SQLSTATEs and of their classes. Others are 400.
var statuses = map[string]int{
	"28": http.StatusUnauthorized, "42501": http.StatusForbidden, "3D": http.StatusNotFound, "23": http.StatusConflict, "40": http.StatusConflict,
	"08": http.StatusServiceUnavailable, "08P01": http.StatusBadRequest, "53": http.StatusServiceUnavailable, "57": http.StatusServiceUnavailable,
	"53400": http.StatusTooManyRequests,
	"57014": http.StatusGatewayTimeout, "58": http.StatusInternalServerError, "XX": http.StatusInternalServerError,
}

func describe(err error) (status int, p problem) {
	if e, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return http.StatusRequestEntityTooLarge, problem{Code: "54000", Message: fmt.Sprintf("the body exceeds datapunk.http_max_body (%d bytes)", e.Limit)}
	}
	if err == errTooManyRequests {
		return http.StatusTooManyRequests, problem{Code: "53400", Message: err.Error(), Hint: "See datapunk.http_rate_limit."}
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		p = problem{e.Code, e.Message, e.Detail, e.Hint}
	} else if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		p = problem{Code: "57014", Message: "the request exceeded datapunk.http_timeout"}
	} else {
		e := pgerr.Of(err)
		p = problem{string(e.Code), e.Message, e.Detail, e.Hint}
	}
	return cmp.Or(statuses[p.Code], statuses[p.Code[:min(2, len(p.Code))]], http.StatusBadRequest), p
}

func writeError(w http.ResponseWriter, err error) {
	status, p := describe(err)
	switch status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", cmp.Or(w.Header().Get("WWW-Authenticate"), `Basic realm="Datapunk", charset="UTF-8"`))
	case http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(p) // the client may be gone
}
