package rest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/payload"
)

const (
	maxBatch       = 100
	maxStepHeader  = 4096
	failedAtHeader = "Datapunk-Failed-Request"
)

// stepHeaders are those that a step may set. Others, which a policy may trust because a proxy sets them, are the batch's.
var stepHeaders = []string{"Accept", "Content-Type", "Prefer", "Range", "Accept-Profile", "Content-Profile"}

// step is a request in a batch.
type step struct {
	Method, Path string
	Headers      map[string]string
	Body         json.RawMessage
}

type stepResult struct {
	Status     int               `json:"status"`
	Headers    map[string]string `json:"headers"`
	Body       any               `json:"body"`
	BodyBase64 []byte            `json:"body_base64,omitempty"`
}

// serveBatch runs an array of requests in one transaction.
func serveBatch(r *api.Request, body []byte) (*response, error) {
	prefer, err := parsePreferences(r)
	if err != nil {
		return nil, err
	}
	work := api.WorkMemory(r.Host)
	defer work.Close()
	if err := work.Charge(len(body)); err != nil { // for the steps' copies
		return nil, err
	}
	operations, err := parseBatch(r, body, work)
	if err != nil {
		return nil, err
	}
	tx, err := r.Begin(r.HTTP.Context(), batchOptions(operations))
	if err != nil {
		return nil, err
	}
	defer tx.Close()
	initial := map[string]string{}
	for _, name := range []string{"timezone", "statement_timeout", api.HeadersSetting, api.StatusSetting} {
		initial[name] = tx.Conn.Current(name)
	}
	out := &response{status: http.StatusOK, header: http.Header{}}
	out.setBody(jsonType+inUTF8, []byte{'['})
	for i, o := range operations {
		if err := o.runStep(tx, maps.Clone(initial), out); err != nil {
			return nil, failedAt(i, err, r)
		}
	}
	out.body[len(out.body)-1] = ']'
	return out, finish(tx, &prefer)
}

func failedAt(i int, err error, r *api.Request) error {
	e, h := *api.ErrorOf(err, r.Identity), http.Header{failedAtHeader: {strconv.Itoa(i)}}
	maps.Copy(h, e.Header)
	e.Header = h
	return &e
}

func parseBatch(r *api.Request, body []byte, work api.Memory) (operations []*operation, err error) {
	invalid := payload.Invalid("The body must be a JSON array of 1 to %d requests", maxBatch)
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if token, _ := decoder.Token(); token != json.Delim('[') || !decoder.More() || !json.Valid(body) {
		return nil, invalid
	}
	for size := 0; decoder.More(); {
		var s step
		if len(operations) == maxBatch {
			return nil, invalid
		}
		if err := decoder.Decode(&s); err != nil {
			return nil, failedAt(len(operations), invalid.WithDetails("%v", err), r)
		}
		o, err := s.operation(r, work)
		if err != nil {
			return nil, failedAt(len(operations), err, r)
		}
		if p := o.query.Payload; p != nil {
			if size += len(p.Rows); size > len(body)+payload.MaxExpanded {
				return nil, payload.TooLarge()
			}
		}
		operations = append(operations, o)
	}
	return operations, nil
}

func (s step) operation(batch *api.Request, work api.Memory) (*operation, error) {
	r, err := s.request(batch)
	if err != nil {
		return nil, err
	}
	body := []byte(s.Body)
	if name := parseMediaRange(r.HTTP.Header.Get("Content-Type")).name; name != "" && name != jsonType {
		var text string
		if json.Unmarshal(body, &text) != nil {
			return nil, payload.Invalid("A body of type %s must be a string", name)
		}
		body = []byte(text)
	}
	o, err := newOperation(r, body, work)
	if err == nil && o.prefer.values[preferTx] != "" {
		return nil, payload.Invalid("The preference tx belongs on the whole batch")
	}
	return o, err
}

func (s step) request(batch *api.Request) (*api.Request, error) {
	target, err := url.ParseRequestURI(s.Path)
	if err != nil || !strings.HasPrefix(s.Path, "/") {
		return nil, payload.Invalid("Invalid path %q", s.Path).WithHint("Write it as in /items?id=eq.1.")
	}
	r := *batch
	r.HTTP, r.Path = batch.HTTP.Clone(batch.HTTP.Context()), target.Path
	r.HTTP.Method = strings.ToUpper(cmp.Or(s.Method, http.MethodGet))
	r.HTTP.URL = &url.URL{Path: strings.TrimSuffix(batch.HTTP.URL.Path, batch.Path) + target.Path, RawQuery: target.RawQuery}
	for _, name := range stepHeaders {
		r.HTTP.Header.Del(name)
	}
	if profile := batch.HTTP.Header["Content-Profile"]; profile != nil {
		r.HTTP.Header["Accept-Profile"], r.HTTP.Header["Content-Profile"] = profile, profile
	}
	for name, value := range s.Headers {
		if !slices.Contains(stepHeaders, http.CanonicalHeaderKey(name)) || len(value) > maxStepHeader {
			return nil, payload.Invalid("Invalid header %q", name).WithHint("A request in a batch can set %s, each up to %d bytes.", strings.Join(stepHeaders, ", "), maxStepHeader)
		}
		r.HTTP.Header.Set(name, value)
	}
	return &r, nil
}

// batchOptions has the strictest isolation level that a function asks for.
func batchOptions(operations []*operation) api.TxOptions {
	options := api.TxOptions{Schemas: operations[0].tx.Schemas, ReadOnly: !slices.ContainsFunc(operations, func(o *operation) bool { return !o.tx.ReadOnly })}
	for _, level := range []string{"repeatable read", "serializable"} {
		if slices.ContainsFunc(operations, func(o *operation) bool { return o.tx.Settings[isolationSetting] == level }) {
			options.Settings = map[string]string{isolationSetting: level}
		}
	}
	return options
}

// runStep appends the operation's result and a comma to the response of a batch. settings undo those of the previous step.
func (o *operation) runStep(tx *api.Tx, settings map[string]string, batch *response) error {
	maps.Copy(settings, o.tx.Settings)
	delete(settings, isolationSetting)
	if o.tx.ReadOnly { // the end of the savepoint makes the transaction writable again
		if _, err := tx.Query("SAVEPOINT step"); err != nil {
			return err
		}
		settings["transaction_read_only"] = "on"
	}
	if err := tx.Enter(o.Request, api.TxOptions{Schemas: o.tx.Schemas, Settings: settings}); err != nil {
		return err
	}
	out, err := o.run(tx, maxResponse(o.Request)-len(batch.body))
	if err == nil && o.tx.ReadOnly {
		_, err = tx.Query("RELEASE step")
	}
	if err != nil {
		return err
	}
	for _, cookie := range out.header["Set-Cookie"] { // in the body, scripts could read an HttpOnly cookie
		batch.header.Add("Set-Cookie", cookie)
	}
	out.header.Del("Set-Cookie")
	text, err := json.Marshal(resultOf(out))
	if len(batch.body)+len(text) > maxResponse(o.Request) {
		return responseTooLarge()
	}
	if err == nil {
		batch.body, err = o.Memory.Grow(batch.body, len(text)+1)
	}
	if err == nil {
		batch.body = append(append(batch.body, text...), ',')
	}
	return err
}

func resultOf(r *response) stepResult {
	result := stepResult{Status: r.status, Headers: map[string]string{}}
	for name, values := range r.header {
		result.Headers[name] = strings.Join(values, ", ")
	}
	switch {
	case len(r.body) == 0:
	case !utf8.Valid(r.body):
		result.BodyBase64 = r.body
	case strings.HasSuffix(parseMediaRange(r.header.Get("Content-Type")).name, "json") && json.Valid(r.body):
		result.Body = json.RawMessage(r.body)
	default:
		result.Body = string(r.body)
	}
	return result
}
