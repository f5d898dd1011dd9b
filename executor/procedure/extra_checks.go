package procedure

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/vector"
)

// extraChecks caches plpgsql.extra_warnings and plpgsql.extra_errors. Each check is 'w' (warning), 'e' (error) or 0.
type extraChecks struct {
	rows    byte // too_many_rows
	fields  byte // strict_multi_assignment
	version int  // settings version that was read
}

func (f *frame) extras() *extraChecks {
	version := 0
	if session, ok := f.env.Settings.(interface{ Version() int }); ok {
		version = session.Version()
	}
	if f.extra != nil && f.extra.version == version {
		return f.extra
	}
	f.extra = &extraChecks{version: version}
	for _, level := range []struct {
		setting setting.StringSetting
		mark    byte
	}{{setting.PLpgSQLExtraWarnings, 'w'}, {setting.PLpgSQLExtraErrors, 'e'}} {
		for _, what := range strings.Split(strings.ToLower(level.setting.In(f.env.Settings)), ",") {
			what = strings.TrimSpace(what)
			if what == "too_many_rows" || what == "all" {
				f.extra.rows = level.mark
			}
			if what == "strict_multi_assignment" || what == "all" {
				f.extra.fields = level.mark
			}
		}
	}
	return f.extra
}

// checkFieldCount implements strict_multi_assignment: it reports a row whose column count differs from its target's.
func (f *frame) checkFieldCount(d *lang.Datum, cols []*vector.Vector) error {
	if cols == nil || d.Kind == lang.Record && d.Type == types.Record {
		return nil
	}
	level := f.extras().fields
	if level == 0 {
		return nil
	}
	want := 1
	if d.Kind == lang.Row {
		want = len(d.Parts)
	} else if d.Kind == lang.Record {
		want = len(d.Type.Root().Fields)
	}
	if want == len(cols) {
		return nil
	}
	list := map[byte]string{'w': "extra_warnings", 'e': "extra_errors"}[level]
	e := pgerr.New(pgerr.DatatypeMismatch, "number of source and target fields in assignment does not match").
		WithDetail("strict_multi_assignment check of %s is active.", list).WithHint("Make sure the query returns the exact list of columns.")
	if level == 'e' {
		return e
	}
	e.Severity = "WARNING"
	f.session.Notice(e)
	return nil
}
