package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// Error is a response in the error format of PostgREST.
type Error struct {
	Status  int         `json:"-"`
	Header  http.Header `json:"-"`
	Code    string      `json:"code"`
	Details any         `json:"details"`
	Hint    any         `json:"hint"`
	Message string      `json:"message"`
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an error with an HTTP status and a code of PostgREST or an SQLSTATE.
func Errorf(status int, code, format string, args ...any) *Error {
	return &Error{Status: status, Code: code, Message: fmt.Sprintf(format, args...)}
}

// WithDetails sets the details.
func (e *Error) WithDetails(format string, args ...any) *Error {
	e.Details = fmt.Sprintf(format, args...)
	return e
}

// WithHint sets the hint.
func (e *Error) WithHint(format string, args ...any) *Error {
	e.Hint = fmt.Sprintf(format, args...)
	return e
}

func unauthorized(code, message string) error {
	return &Error{Status: http.StatusUnauthorized, Code: code, Message: message}
}

// statuses maps SQLSTATEs and their classes as PostgREST documents it, except that a quota is 429 and a shutdown 503. Others are 400.
var statuses = map[string]int{
	"08": 503, "09": 500, "0L": 403, "0P": 403, "21000": 500, "23503": 409, "23505": 409, "25": 500, "25006": 405, "28": 403, "2D": 500, "38": 500, "39": 500,
	"3B": 500, "40": 500, "42501": 403, "42883": 404, "42P01": 404, "42P17": 500, "53": 503, "53400": 429, "54": 500, "55": 500,
	"57": 500, "57P01": 503, "57P03": 503, "58": 500, "F0": 500, "HV": 500, "P0": 500, "P0001": 400, "XX": 500,
}

// ErrorOf returns the response for any error. The SQLSTATE PTxyz has the status xyz.
func ErrorOf(err error, id Identity) *Error {
	if e, ok := errors.AsType[*Error](translateRaised(err)); ok {
		return e
	}
	if e, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &Error{Status: http.StatusRequestEntityTooLarge, Code: "54000", Message: fmt.Sprintf("the body exceeds %d bytes", e.Limit)}
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return &Error{Status: http.StatusGatewayTimeout, Code: "57014", Message: "the request exceeded datapunk.http_timeout"}
	}
	if errors.Is(err, context.Canceled) { // a client that is still there sees this only at shutdown
		return &Error{Status: http.StatusServiceUnavailable, Code: "57P01", Message: "the request was canceled"}
	}
	e := pgerr.Of(err)
	code := string(e.Code)
	status := cmp.Or(statuses[code], statuses[code[:min(2, len(code))]], http.StatusBadRequest)
	if digits, custom := strings.CutPrefix(code, "PT"); custom {
		if status, _ = strconv.Atoi(digits); status < http.StatusOK {
			status = http.StatusInternalServerError
		}
	} else if e.Code == pgerr.InsufficientPrivilege && id.Anonymous {
		status = http.StatusUnauthorized
	} else if e.Code == pgerr.CardinalityViolation && strings.HasSuffix(e.Message, "requires a WHERE clause") {
		status = http.StatusBadRequest
	}
	return &Error{Status: status, Code: code, Message: e.Message, Details: ext.NullIf(e.Detail, ""), Hint: ext.NullIf(e.Hint, "")}
}

func (e *Error) write(w http.ResponseWriter) {
	h := w.Header()
	h.Set("Content-Type", "application/json; charset=utf-8")
	switch e.Status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests:
		h.Set("Retry-After", "1")
	}
	for name, values := range e.Header {
		h[http.CanonicalHeaderKey(name)] = values
	}
	w.WriteHeader(e.Status)
	_ = json.NewEncoder(w).Encode(e) // the client may be gone
}
