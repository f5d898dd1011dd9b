package rest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/feature/app/rest/payload"
	"datapunk/feature/app/rest/schema"
	"datapunk/feature/app/rest/sqlgen"
	"datapunk/feature/app/rest/syntax"
	"datapunk/types"
)

const isolationSetting = "transaction_isolation"

// operation is a request that has been parsed and resolved.
type operation struct {
	*api.Request
	query  sqlgen.Request
	prefer preferences
	media  media
	tx     api.TxOptions
}

func newOperation(r *api.Request, body []byte, work api.Memory) (o *operation, err error) {
	if err := work.Charge(payload.Memory(r.HTTP.Header.Get("Content-Type"), body)); err != nil {
		return nil, err
	}
	o = &operation{Request: r, query: sqlgen.Request{Options: &r.Config.Options}}
	o.tx.ReadOnly = o.safe()
	if o.prefer, err = parsePreferences(r); err != nil {
		return nil, err
	}
	if err := o.chooseSchema(); err != nil {
		return nil, err
	}
	name, isCall := strings.CutPrefix(strings.TrimSuffix(r.Path[1:], "/"), "rpc/")
	if o.query.Query, err = syntax.Parse(r.HTTP.URL.RawQuery, isCall && o.safe()); err != nil {
		return nil, err
	}
	switch {
	case r.Path == "/":
		return o, o.resolveRoot()
	case strings.Contains(name, "/"):
		err = api.Errorf(http.StatusNotFound, "PGRST125", "Invalid path specified in request URL")
	case isCall:
		err = o.resolveFunction(name, body)
	default:
		err = o.resolveTable(name, body)
	}
	if err != nil {
		return nil, err
	}
	return o, o.applyHeaders()
}

// safe reports whether the method must not change anything.
func (o *operation) safe() bool {
	return o.HTTP.Method == http.MethodGet || o.HTTP.Method == http.MethodHead || o.HTTP.Method == http.MethodOptions
}

func (o *operation) chooseSchema() error {
	header := "Content-Profile"
	if o.safe() {
		header = "Accept-Profile"
	}
	exposed := o.Config.Schemas
	name := cmp.Or(o.HTTP.Header.Get(header), exposed[0])
	i := slices.Index(exposed, name)
	if i < 0 {
		return api.Errorf(http.StatusNotAcceptable, "PGRST106", "Invalid schema: %s", name).WithHint("Only the following schemas are exposed: %s", strings.Join(exposed, ", "))
	}
	o.query.Schema, o.tx.Schemas = schema.Of(o.Catalog, exposed[i]), exposed[i:i+1]
	return nil
}

func (o *operation) unsupportedMethod() error {
	return api.Errorf(http.StatusMethodNotAllowed, "PGRST117", "Unsupported HTTP method: %s", o.HTTP.Method)
}

func (o *operation) resolveTable(name string, body []byte) (err error) {
	q := &o.query
	if q.Table, err = q.Schema.Table(name); err != nil || o.safe() {
		return err
	}
	switch o.HTTP.Method {
	case http.MethodPost:
		q.Action = sqlgen.Insert
	case http.MethodPut:
		q.Action = sqlgen.Put
	case http.MethodPatch:
		q.Action = sqlgen.Update
	case http.MethodDelete:
		q.Action = sqlgen.Delete
		return nil
	default:
		return o.unsupportedMethod()
	}
	if q.Payload, err = payload.Read(o.HTTP.Header.Get("Content-Type"), body, q.Table); err != nil {
		return err
	}
	return q.Payload.CheckRows(q.Columns)
}

func (o *operation) resolveFunction(name string, body []byte) (err error) {
	q := &o.query
	switch {
	case o.safe():
		q.Payload, err = payload.FromForm(q.Arguments)
	case o.HTTP.Method == http.MethodPost:
		q.Payload, err = payload.Read(o.HTTP.Header.Get("Content-Type"), body, nil)
	default:
		err = api.Errorf(http.StatusMethodNotAllowed, "PGRST101", "Cannot use the %s method on RPC", o.HTTP.Method)
	}
	if err != nil {
		return err
	}
	if q.Function, q.TakesBody, err = q.Schema.Function(name, q.Payload.Names(q.Columns), q.Payload.Type); err != nil {
		return err
	}
	q.Action, q.Table = sqlgen.Call, q.Function.Result
	o.tx.ReadOnly, o.tx.Settings = o.safe() || !q.Function.Volatile(), hoistedSettings(q.Function)
	if q.TakesBody || len(q.Function.Parameters) == 0 {
		return nil
	}
	return q.Payload.CheckRows(q.Columns)
}

// hoistedSettings returns the function's settings that take effect only if they are set before its statement begins.
func hoistedSettings(f *schema.Function) map[string]string {
	settings := map[string]string{}
	for _, setting := range f.Config {
		switch name, value, _ := strings.Cut(setting, "="); name {
		case "statement_timeout":
			settings[name] = value
		case "default_transaction_isolation":
			settings[isolationSetting] = strings.ToLower(value)
		}
	}
	return settings
}

func (o *operation) returnsVoid() bool {
	return o.query.Function != nil && o.query.Function.Returns == types.VoidType
}

// applyHeaders applies Accept, Prefer and Range.
func (o *operation) applyHeaders() error {
	q, prefer := &o.query, &o.prefer.values
	if err := negotiate(o.HTTP.Header, o.chooseMedia); err != nil {
		return err
	}
	o.prefer.restrict(q)
	q.MergeDuplicates = q.Action == sqlgen.Put || prefer[preferResolution] == "merge-duplicates"
	q.IgnoreDuplicates = prefer[preferResolution] == "ignore-duplicates"
	q.Total = prefer[preferCount] == "exact" || q.Action == sqlgen.Call && (prefer[preferCount] != "" || prefer[preferMaxAffected] != "")
	switch {
	case q.Action == sqlgen.Call && !q.Function.Set && prefer[preferMaxAffected] != "":
		return api.Errorf(http.StatusBadRequest, "PGRST128", "Function must return SETOF or TABLE when max-affected preference is used with handling=strict")
	case o.returnsVoid():
		q.Output = sqlgen.Raw
	case q.Action == sqlgen.Insert && prefer[preferReturn] == "headers-only" && q.Payload.Count == 1:
		q.Output = sqlgen.Location
	case q.Action.Writes() && prefer[preferReturn] != "representation":
		q.Output = sqlgen.Nothing
	}
	if o.HTTP.Method != http.MethodGet {
		return nil
	}
	return q.Restrict(o.HTTP.Header.Get("Range"))
}
