package api

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"datapunk/ext"
)

// SQL changes the response with these settings.
const (
	HeadersSetting = "response.headers"
	StatusSetting  = "response.status"
)

// WriteResponse sends a buffered response.
func WriteResponse(w http.ResponseWriter, status int, header http.Header, body []byte) {
	h := w.Header()
	for name, values := range header {
		if name == "Vary" || name == "Content-Security-Policy" { // the gateway's have to stay
			values = append(h[name], values...)
		}
		h[name] = values
	}
	if len(body) > 0 {
		h.Set("Content-Length", strconv.Itoa(len(body)))
	}
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may be gone, or the status may allow no body
}

func validStatus(status int) bool { return status >= 200 && status <= 999 }

// addHeaders adds headers that SQL has chosen, except those that frame the message.
func addHeaders(h http.Header, chosen map[string]string) {
	for name, value := range chosen {
		h.Add(name, value)
	}
	h.Del("Content-Length")
	h.Del("Transfer-Encoding")
}

// ApplyResponseSettings applies response.status and response.headers.
func (tx *Tx) ApplyResponseSettings(status *int, header http.Header) error {
	if text := tx.Conn.Current(StatusSetting); text != "" {
		if *status, _ = strconv.Atoi(text); !validStatus(*status) {
			return Errorf(http.StatusInternalServerError, "PGRST112", "response.status guc must be a valid status code")
		}
	}
	text := tx.Conn.Current(HeadersSetting)
	if text == "" {
		return nil
	}
	var list []map[string]string
	if json.Unmarshal([]byte(text), &list) != nil || slices.ContainsFunc(list, func(m map[string]string) bool { return len(m) != 1 }) {
		return Errorf(http.StatusInternalServerError, "PGRST111", "response.headers guc must be a JSON array composed of objects with a single key and a string value")
	}
	chosen := http.Header{}
	for _, one := range list {
		addHeaders(chosen, one)
	}
	maps.Copy(header, chosen)
	return nil
}

// translateRaised translates RAISE SQLSTATE 'PGRST', whose message and detail describe the response. It returns other errors unchanged.
func translateRaised(err error) error {
	cause, ok := errors.AsType[*ext.Error](err)
	if !ok || cause.Code != "PGRST" {
		return err
	}
	invalid := Errorf(http.StatusInternalServerError, "PGRST121", `Could not parse JSON in the "RAISE SQLSTATE 'PGRST'" error`)
	e := &Error{Header: http.Header{}}
	if json.Unmarshal([]byte(cause.Message), e) != nil || e.Code == "" || e.Message == "" {
		return invalid.WithDetails("Invalid JSON value for MESSAGE: '%s'", cause.Message).WithHint("MESSAGE needs the keys code and message, and may have details and hint.")
	}
	var detail struct {
		Status  int
		Headers map[string]string
	}
	if json.Unmarshal([]byte(cause.Detail), &detail) != nil || !validStatus(detail.Status) {
		return invalid.WithDetails("Invalid JSON value for DETAIL: '%s'", cause.Detail).WithHint("DETAIL needs the key status, and may have headers.")
	}
	e.Status = detail.Status
	addHeaders(e.Header, detail.Headers)
	e.Header.Del("Content-Security-Policy")
	return e
}
