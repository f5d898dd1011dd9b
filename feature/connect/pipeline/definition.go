package pipeline

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// definition is the part of a pipeline that is stored as JSON.
type definition struct {
	Files      string          `json:"files,omitempty"`
	Cursor     string          `json:"cursor_column,omitempty"`
	Consumer   string          `json:"consumer"` // see fdw.StreamRequest
	Transform  string          `json:"transform,omitempty"`
	Schedule   time.Duration   `json:"schedule_ns"`
	Stop       bool            `json:"stop_on_error,omitempty"`
	NewColumns load.NewColumns `json:"new_columns"`
	RateLimit  int64           `json:"rate_limit,omitempty"`
	Upsert     bool            `json:"upsert,omitempty"`
	Format     string          `json:"format,omitempty"`
	Options    string          `json:"options,omitempty"`
	Scope      string          `json:"scope,omitempty"`
	// KeepVersions makes an update replace only the row with its new key, as Upsert does, but leaves conflicts as errors.
	KeepVersions bool `json:"keep_versions,omitempty"`
	// Mirror makes the target's rows those of the files as they are now.
	Mirror bool `json:"mirror,omitempty"`
	// StopsByDefault means that no user has chosen Stop. An option that needs rejected rows ends it.
	StopsByDefault bool `json:"stops_by_default,omitempty"`
	// AddsTables has it carry the new tables of the remote schema, except the Ignored ones.
	AddsTables bool     `json:"adds_tables,omitempty"`
	Ignored    []string `json:"ignored_tables,omitempty"`
	// Removed names the last targets that it has stopped following. Their rows are stale if they are added again.
	Removed []string `json:"removed_targets,omitempty"`
	// Settings are those of the creating session on which the meaning of the transform and of the data depends.
	Settings map[string]string `json:"settings"`
}

// pipeline is a row of the table.
type pipeline struct {
	definition
	id, version, failures         int64
	name, position                string
	owner, target, source, errors types.OID
	paused, restored              bool
}

// list returns the pipelines of the database: all, or the one of a name.
func list(s ext.Session, name any) (found []*pipeline, err error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT id, version, failures, name, position, owner::oid, target::oid, source::oid, error_table::oid, paused, installation,
		`+currentDefinition+` FROM datapunk_pipeline.pipelines WHERE $1 IS NULL OR name = $1`, name)
	for _, r := range rows {
		var installation, stored string
		p := &pipeline{}
		if err := r.Scan(&p.id, &p.version, &p.failures, &p.name, &p.position, &p.owner, &p.target, &p.source, &p.errors, &p.paused, &installation, &stored); err != nil {
			return nil, err
		}
		p.restored = installation != here
		if err := json.Unmarshal([]byte(stored), &p.definition); err != nil {
			return nil, pgerr.Newf(pgerr.DataCorrupted, "pipeline \"%s\" has an invalid definition: %v", p.name, err)
		}
		found = append(found, p)
	}
	return found, err
}

// relation returns one of the pipeline's relations.
func relation(s ext.Session, oid types.OID, role string) (*desc.Relation, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	if r := snapshot.Relation(oid); r != nil {
		return r, nil
	}
	return nil, pgerr.Newf(pgerr.UndefinedTable, "the pipeline's %s was dropped", role)
}

func (p *pipeline) applySettings(s ext.Session) error {
	for name, value := range p.Settings {
		if err := s.Env().Settings.Set(name, value, false); err != nil {
			return err
		}
	}
	return s.Env().Settings.Set("extra_float_digits", "3", false) // rows are compared as text
}

// loader begins a load by the current definitions of the tables.
func (p *pipeline) loader(s ext.Session) (_ *load.Loader, err error) {
	o := load.Options{Transform: p.Transform, Upsert: p.Upsert, NewColumns: p.NewColumns, Tolerant: !p.Stop, Pipeline: p.name}
	if o.Target, err = relation(s, p.target, "target"); err == nil && !p.Stop {
		o.Errors, err = relation(s, p.errors, "error table")
	}
	return load.New(s, o), err
}

// choice checks an option's value. The first choice is the default.
func choice(option, value string, choices ...string) (string, error) {
	if value = cmp.Or(strings.ToLower(value), choices[0]); !slices.Contains(choices, value) {
		return "", invalid("invalid value for %s: \"%s\"", option, value).WithHint("Available values: %s.", strings.Join(choices, ", "))
	}
	return value, nil
}

func newColumns(value string) (load.NewColumns, error) {
	policy, err := choice("new_columns", value, string(load.Refuse), string(load.Add), string(load.Quarantine), string(load.Ignore))
	return load.NewColumns(policy), err
}

func invalid(message string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

// parseOptions reads the parameter options, which is a JSON object or empty.
func parseOptions(text string) (format.Options, error) {
	fields, bad := record.FromJSON(nil, []byte(cmp.Or(text, "{}")))
	if bad != nil {
		return nil, invalid("options must be a JSON object")
	}
	options := format.Options{}
	for _, f := range fields {
		options[f.Name] = f.Text
	}
	return options, nil
}

// fileSpec checks a format and its options, which are a JSON object or empty.
func fileSpec(s ext.Session, name, options string) (load.FileSpec, error) {
	spec := load.FileSpec{Format: name}
	var known []string
	for _, f := range files.Formats {
		if name == "" || f == files.Reader("read_"+name) {
			known = append(known, f.Options()...)
		}
	}
	if name != "" && files.Reader("read_"+name) == nil {
		return spec, invalid("format \"%s\" not recognized", name)
	}
	var err error
	if spec.Options, err = parseOptions(options); err != nil {
		return spec, err
	}
	fields, bad := record.FromJSON(nil, []byte(cmp.Or(spec.Options["types"], "{}")))
	if bad != nil {
		return spec, invalid("option \"types\" must be an object with the types of columns")
	}
	delete(spec.Options, "types")
	for _, f := range fields {
		t, mod, err := s.Env().Names.ParseType(f.Text)
		if err != nil {
			return spec, err
		}
		spec.Types = append(spec.Types, format.Column{Name: f.Name, Type: t, Mod: mod})
	}
	if err := spelling.CheckOptions(spec.Options); err != nil {
		return spec, err
	}
	slices.Sort(known)
	return spec, spec.Options.Check("the file format", append(slices.Compact(known), "filename", "hive_partitioning"))
}
