// Package files knows the formats by their names, and makes one table of all the files that a query names. A new format is a
// folder below ingest/format and a line in Formats.
package files

import (
	"slices"
	"strings"
	"sync"

	"datapunk/ingest/format"
	"datapunk/ingest/format/arrow"
	"datapunk/ingest/format/avro"
	"datapunk/ingest/format/csv"
	"datapunk/ingest/format/json"
	"datapunk/ingest/format/parquet"
	"datapunk/ingest/format/whole"
	"datapunk/ingest/format/xlsx"
	"datapunk/internal/pgerr"
)

// Formats are those that there are, by the names that COPY and the functions read_… know.
var Formats = map[string]format.Format{
	"arrow":   arrow.Format{},
	"auto":    detected{},
	"avro":    avro.Format{},
	"blob":    whole.Format{},
	"csv":     csv.Format{},
	"json":    json.Format{},
	"parquet": parquet.Format{},
	"text":    whole.Format{Text: true},
	"xlsx":    xlsx.Format{},
}

// aliases are other names of functions, as DuckDB has them. They also name the formats whose own names mean others in COPY.
var aliases = map[string]string{"read_csv_auto": "csv", "read_json_auto": "json", "read_ndjson": "json", "read_ndjson_auto": "json",
	"read_text_file": "text"}

// Reader is the format that a function in FROM reads, or nil.
func Reader(function string) format.Format {
	if name, ok := strings.CutPrefix(function, "read_"); ok && Formats[name] != nil {
		return Formats[name]
	}
	return Formats[aliases[function]]
}

// CopyFormat returns the format that COPY and foreign tables know by a name. It is nil for PostgreSQL's own.
func CopyFormat(name string) format.Format {
	if name == "csv" || name == "text" {
		return nil
	}
	return Reader("read_" + name)
}

// OptionsOf returns all options with which Open reads a format.
func OptionsOf(f format.Format) []string { return slices.Concat(f.Options(), shared) }

// Store is where files are.
type Store interface {
	// List gives the names that a pattern stands for, in order; a name without * ? and [ stands for itself.
	List(pattern string) ([]string, error)
	Open(name string) (*format.File, error)
}

// shared are the options that all formats have when they are read.
var shared = []string{"filename", "hive_partitioning", "hive_types_autocast", "union_by_name"}

// Open opens all files of some patterns as one table. function is what the query calls it.
func Open(store Store, function string, patterns []string, r format.Request) (format.Table, error) {
	f := Reader(function)
	own := format.Options{}
	for name, value := range r.Options {
		if !slices.Contains(shared, name) {
			own[name] = value
		}
	}
	if err := own.Check("function "+function, slices.Concat(f.Options(), shared, []string{"columns", "hive_types", "types"})); err != nil {
		return nil, err
	}
	byName, err := r.Options.Bool("union_by_name", false)
	if err != nil {
		return nil, err
	}
	r.Spelling.Currencies = new(sync.Map)
	t := &table{store: store, format: f, request: r, fromPath: map[int]string{}}
	t.request.Options, t.request.ByName, t.parts = own, byName, sync.OnceValue(t.pieces)
	for _, p := range patterns {
		names, err := List(store, p)
		if err != nil {
			return nil, err
		}
		if len(names) == 0 {
			return nil, pgerr.Newf(pgerr.UndefinedFile, "no file matches \"%s\"", p)
		}
		for _, name := range names {
			t.members = append(t.members, &member{t: t, name: name})
		}
	}
	if len(t.members) == 0 {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "function %s needs a file", function)
	}
	if err := t.findColumns(r.Options, patterns); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}
