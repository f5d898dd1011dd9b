package rest

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"datapunk/ext"
	"datapunk/ext/api"
)

const sizeSetting = "datapunk.rest_max_response_mb"

// maxResponse bounds the body of a response, also that of a batch.
func maxResponse(r *api.Request) int {
	megabytes, _ := strconv.Atoi(r.Host.Setting(sizeSetting)) // the server has validated it
	return megabytes << 20
}

// SQL changes the response with these settings.
const (
	headersSetting = "response.headers"
	statusSetting  = "response.status"
)

func responseTooLarge() error {
	return api.Errorf(http.StatusRequestEntityTooLarge, "54000", "the response exceeds %s", sizeSetting).WithHint("Read it in pages, or select fewer columns.")
}

type response struct {
	status int
	header http.Header
	body   []byte
}

func (r *response) setBody(contentType string, body []byte) {
	r.header.Set("Content-Type", contentType)
	r.body = body
}

func (r *response) write(w http.ResponseWriter) {
	h := w.Header()
	for name, values := range r.header {
		if name == "Vary" || name == "Content-Security-Policy" { // the gateway's have to stay
			values = append(h[name], values...)
		}
		h[name] = values
	}
	if len(r.body) > 0 {
		h.Set("Content-Length", strconv.Itoa(len(r.body)))
	}
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body) // the client may be gone, or the status may allow no body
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

// applySettings applies response.status and response.headers.
func (r *response) applySettings(conn ext.ClientConn) error {
	if text := conn.Current(statusSetting); text != "" {
		if r.status, _ = strconv.Atoi(text); !validStatus(r.status) {
			return api.Errorf(http.StatusInternalServerError, "PGRST112", "response.status guc must be a valid status code")
		}
	}
	text := conn.Current(headersSetting)
	if text == "" {
		return nil
	}
	var list []map[string]string
	if json.Unmarshal([]byte(text), &list) != nil || slices.ContainsFunc(list, func(m map[string]string) bool { return len(m) != 1 }) {
		return api.Errorf(http.StatusInternalServerError, "PGRST111", "response.headers guc must be a JSON array composed of objects with a single key and a string value")
	}
	chosen := http.Header{}
	for _, header := range list {
		addHeaders(chosen, header)
	}
	maps.Copy(r.header, chosen)
	return nil
}

// raised translates RAISE SQLSTATE 'PGRST', whose message and detail describe the response. It returns other errors unchanged.
func raised(err error) error {
	cause, ok := errors.AsType[*ext.Error](err)
	if !ok || cause.Code != "PGRST" {
		return err
	}
	invalid := api.Errorf(http.StatusInternalServerError, "PGRST121", `Could not parse JSON in the "RAISE SQLSTATE 'PGRST'" error`)
	e := &api.Error{Header: http.Header{}}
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
