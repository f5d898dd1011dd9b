package function

import (
	"slices"
	"strings"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// Most stable functions ask the session for nothing but its formats, its time zone and its clocks. Another goroutine may call
// those, with a copy of the formats.

// Beside is the environment of a goroutine that works beside the session. It has the formats of now: the session may meanwhile call
// a function that sets others for itself.
func (e *Env) Beside() *Env {
	if e == nil || e.Format == nil {
		return e
	}
	env := *e
	env.Context = Pinned(e.Context)
	if e.Pacer != nil {
		env.Pacer = e.Pacer.Fork()
	}
	if env.Format = e.Format.Copy(); env.Format.Datetime != nil && e.Clock != nil {
		began := datetime.Timestamp(e.Clock.Transaction())
		env.Format.Datetime.Now = func() datetime.Timestamp { return began }
	}
	return &env
}

// OfTime tells the stable functions of PostgreSQL's own that depend on the time zone, the styles of dates and the times at which the
// transaction and the statement began, and on nothing else.
func (f *Func) OfTime() bool {
	if f.Volatility != Stable || !f.Own() || f.Impl == nil || strings.HasPrefix(f.Name, "pg_") {
		return false
	}
	return timely(f.Return) || slices.ContainsFunc(f.Args, timely)
}

// Own tells the functions of pg_catalog that no user or extension has put there.
func (f *Func) Own() bool { return f.Schema == types.PgCatalog && f.OID < types.FirstUser }

func timely(t *types.Type) bool {
	switch t.OID {
	case types.OIDTimestamptz, types.OIDTimestamp, types.OIDDate, types.OIDTimetz:
		return true
	}
	return false
}

// Prints tells the stable functions that need no more than the session's formats, if their arguments are SelfContained.
func (f *Func) Prints() bool {
	return f.Volatility == Stable && f.Own() && f.Impl != nil && printing[f.Name]
}

var printing = map[string]bool{
	"anytextcat": true, "textanycat": true, "array_to_string": true, "concat": true, "concat_ws": true, "format": true,
	"quote_literal": true, "quote_nullable": true, "array_to_json": true, "to_json": true, "to_jsonb": true,
	"json_build_array": true, "json_build_object": true, "jsonb_build_array": true, "jsonb_build_object": true,
	"jsonb_path_exists_tz": true, "jsonb_path_match_tz": true, "jsonb_path_query_array_tz": true, "jsonb_path_query_first_tz": true,
	"xml": true, "xml_is_well_formed": true,
	"to_char": true, "to_date": true, "to_timestamp": true, "to_number": true,
}

// SelfContained tells the types whose values are printed without a look at the catalog.
func SelfContained(t *types.Type) bool {
	if t.Elem != nil {
		t = t.Elem
	}
	return types.Builtin(t.OID) != nil && t.Kind != types.Composite && t.OID != types.OIDRecord && t.Name != "aclitem" && !format.IsReg(t)
}
