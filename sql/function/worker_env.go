package function

import (
	"slices"
	"strings"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// Most stable functions need only the session's output formats, time zone and clocks. A parallel worker may call those, with a
// copy of the formats.

// ForWorker returns an Env for a goroutine that runs concurrently with the session. It copies the current formats, since the
// session may meanwhile call a function whose SET clause changes them.
func (e *Env) ForWorker() *Env {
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

// DependsOnlyOnTime reports whether f is a stable built-in function that depends only on the time zone, the date styles, and the start
// times of the transaction and the statement.
func (f *Func) DependsOnlyOnTime() bool {
	if f.Volatility != Stable || !f.IsBuiltin() || f.Impl == nil || strings.HasPrefix(f.Name, "pg_") {
		return false
	}
	return timely(f.Return) || slices.ContainsFunc(f.Args, timely)
}

// IsBuiltin reports whether f is a built-in function of pg_catalog, rather than one that a user or an extension created there.
func (f *Func) IsBuiltin() bool { return f.Schema == types.PgCatalog && f.OID < types.FirstUser }

func timely(t *types.Type) bool {
	switch t.OID {
	case types.OIDTimestamptz, types.OIDTimestamp, types.OIDDate, types.OIDTimetz:
		return true
	}
	return false
}

// DependsOnlyOnFormats reports whether f is a stable function that needs only the session's formats, provided that its arguments are
// SelfContained.
func (f *Func) DependsOnlyOnFormats() bool {
	return f.Volatility == Stable && f.IsBuiltin() && f.Impl != nil && printing[f.Name]
}

var printing = map[string]bool{
	"anytextcat": true, "textanycat": true, "array_to_string": true, "concat": true, "concat_ws": true, "format": true,
	"quote_literal": true, "quote_nullable": true, "array_to_json": true, "to_json": true, "to_jsonb": true,
	"json_build_array": true, "json_build_object": true, "jsonb_build_array": true, "jsonb_build_object": true,
	"jsonb_path_exists_tz": true, "jsonb_path_match_tz": true, "jsonb_path_query_array_tz": true, "jsonb_path_query_first_tz": true,
	"xml": true, "xml_is_well_formed": true,
	"to_char": true, "to_date": true, "to_timestamp": true, "to_number": true,
}

// SelfContained reports whether values of a type can be printed without a catalog lookup.
func SelfContained(t *types.Type) bool {
	if t.Elem != nil {
		t = t.Elem
	}
	return types.Builtin(t.OID) != nil && t.Kind != types.Composite && t.OID != types.OIDRecord && t.Name != "aclitem" && !format.IsReg(t)
}
