package pipeline

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types"
	pgformat "datapunk/types/format"
)

const previewRows, previewFiles, previewProblems = 20, 8, 20

var previewFunction = ext.BuiltinFunction{OID: 15898, Name: "preview_files", Grantee: ext.Public, Impl: ext.SetFunction(previewSource),
	Comment: "Returns the first 20 rows that a pipeline would read, from at most 8 files. It passes over bad records.",
	Parameters: []ext.Parameter{{Name: "source", Type: types.Text, Required: true, Comment: "A folder with a slash at its end, or a path, pattern or URL."},
		formatParameter, formatOptions},
	Columns: []ext.Column{
		{Name: "files", Type: types.Int8, Comment: "How many files match."},
		{Name: "columns", Type: types.JSONB, Comment: "An array of objects with `name` and `type`. A column on which the files disagree is text."},
		{Name: "sample", Type: types.JSONB, Comment: "An array of rows, with their values as texts by name."},
		{Name: "problems", Type: types.JSONB, Comment: "Up to 20 records or files that could not be read, with `path`, `line`, `message` and `hint`."}}}

type previewColumn struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

type previewProblem struct {
	Path    string `json:"path"`
	Line    int64  `json:"line,omitempty"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

type preview struct {
	columns  []previewColumn
	rows     []map[string]*string
	problems []previewProblem
}

func previewSource(s ext.Session, args ext.Row) ([]ext.Row, error) {
	spec, err := fileSpec(s, args.Text(1), args.Text(2))
	if err != nil {
		return nil, err
	} else if spec.Store, err = s.Files(s.Context()); err != nil {
		return nil, err
	}
	paths, _, err := (&fileSource{pipeline: &pipeline{definition: definition{Files: args.Text(0)}}, spec: spec}).list()
	if err != nil {
		return nil, err
	}
	var p preview
	var failure error
	for i := 0; i < min(len(paths), previewFiles) && len(p.rows) < previewRows; i++ {
		spec.Name = paths[i]
		if err := p.read(s, spec); err != nil {
			if failure = cmp.Or(failure, err); s.Context().Err() != nil || pgerr.Is(err, pgerr.QueryCanceled) {
				return nil, err
			}
			p.report(spec.Name, 0, pgerr.Of(err))
		}
	}
	if p.columns == nil && failure != nil {
		return nil, failure
	}
	return []ext.Row{{int64(len(paths)), jsonArray(p.columns), jsonArray(p.rows), jsonArray(p.problems)}}, nil
}

func (p *preview) report(path string, line int64, e *pgerr.Error) {
	if len(p.problems) < previewProblems {
		p.problems = append(p.problems, previewProblem{load.Printable(files.Redacted(path)), line, load.Printable(e.Message), load.Printable(e.Hint)})
	}
}

func (p *preview) read(s ext.Session, spec load.FileSpec) error {
	name, err := spec.ResolveFormat()
	if err != nil {
		return err
	}
	table, err := files.Open(spec.Store, "read_"+name, []string{spec.Name}, format.Request{Options: maps.Clone(spec.Options), Types: spec.Types,
		Values: s.Env().Format, Interrupt: s.Env().Interrupt, Reject: func(r format.Rejected) error { p.report(spec.Name, r.Line, r.Err); return nil }})
	if err != nil {
		return err
	}
	scanner := files.Scan(table)
	defer scanner.Close()
	var names []string
	for _, c := range table.Columns() {
		found := previewColumn{c.Name, pgformat.TypeName(c.Type, c.Mod)}
		if i := slices.IndexFunc(p.columns, func(known previewColumn) bool { return known.Name == c.Name }); i < 0 {
			p.columns = append(p.columns, found)
		} else if p.columns[i] != found {
			p.columns[i].Type = "text"
		}
		names = append(names, c.Name)
	}
	for len(p.rows) < previewRows {
		b, err := scanner.Batch(previewRows)
		if b == nil || err != nil {
			return err
		}
		for i := range min(b.N, previewRows-len(p.rows)) {
			row := i
			if b.Sel != nil {
				row = int(b.Sel[i])
			}
			p.rows = append(p.rows, load.FieldsOf(s, names, b.Cols, row))
		}
	}
	return nil
}

func jsonArray[T any](list []T) string {
	return textutil.JSON(append([]T{}, list...))
}
