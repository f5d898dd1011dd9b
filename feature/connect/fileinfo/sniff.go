package fileinfo

import (
	"cmp"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

const maxBadLines, maxFiles, maxText = 100, 1000, 200

var sniffFunction = ext.BuiltinFunction{OID: 15540, Name: "sniff", Grantee: ext.Public, Impl: ext.SetFunction(sniff),
	Comment: "Reads files without loading them, and returns for each what was detected and which lines would be rejected.",
	Parameters: []ext.Parameter{
		{Name: "source", Type: types.Text, Required: true, Comment: "A path, pattern or URL, of up to 1,000 files."},
		{Name: "options", Type: types.JSONB, Comment: "The `format` and its options, where they are not to be detected."},
	},
	Columns: []ext.Column{
		{Name: "path", Type: types.Text, Comment: "The file."},
		{Name: "format", Type: types.Text, Comment: "As in `read_FORMAT`."},
		{Name: "compression", Type: types.Text, Comment: "Of the file as a whole."},
		{Name: "encoding", Type: types.Text, Comment: "Of CSV and JSON."},
		{Name: "delimiter", Type: types.Text, Comment: "Of CSV."},
		{Name: "quote", Type: types.Text, Comment: "Of CSV."},
		{Name: "escape", Type: types.Text, Comment: "Of CSV."},
		{Name: "skip", Type: types.Int8, Comment: "The lines above the table."},
		{Name: "header", Type: types.BoolType, Comment: "Whether the table begins with the names of its columns."},
		{Name: "columns", Type: types.JSONB, Comment: "An array of objects with `name` and `type`."},
		{Name: "row_count", Type: types.Int8, Comment: "The rows that can be read."},
		{Name: "bad_count", Type: types.Int8, Comment: "The records that cannot."},
		{Name: "bad_lines", Type: types.JSONB, Comment: "The first 100 of those, with `line`, `column`, `message`, `hint` and `text`."},
	}}

func sniff(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	fields, bad := record.FromJSON(nil, []byte(cmp.Or(args.Text(1), "{}")))
	if bad != nil {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "options must be a JSON object")
	}
	x := sniffer{session: s, options: format.Options{}}
	for _, f := range fields {
		x.options[f.Name] = f.Text
	}
	if x.format = cmp.Or(x.options["format"], "auto"); files.Reader("read_"+x.format) == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "format \"%s\" not recognized", x.format)
	}
	delete(x.options, "format")
	if err := x.options.Check("function sniff", files.OptionsOf(files.Reader("read_"+x.format))); err != nil {
		return nil, err
	}
	if x.store, err = s.Files(s.Context()); err != nil {
		return nil, err
	}
	names, err := files.List(x.store, args.Text(0))
	switch {
	case err == nil && len(names) == 0:
		return nil, pgerr.Newf(pgerr.UndefinedFile, "no file matches \"%s\"", args.Text(0))
	case len(names) > maxFiles:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "more than %d files match \"%s\"", maxFiles, args.Text(0))
	}
	rows = make([]ext.Row, len(names))
	for i := 0; i < len(names) && err == nil; i++ {
		rows[i], err = new(x).file(names[i])
	}
	return rows, err
}

// sniffer examines one file.
type sniffer struct {
	session  ext.Session
	store    files.Store
	format   string
	options  format.Options
	rejected int64
	badLines []map[string]any
}

func (x *sniffer) reject(r format.Rejected) error {
	clean := func(text string) any { return ext.NullIf(load.Printable(text[:min(len(text), maxText)]), "") }
	if x.rejected++; x.rejected <= maxBadLines {
		x.badLines = append(x.badLines, map[string]any{"line": r.Line, "column": clean(r.Column), "message": clean(r.Err.Message),
			"hint": clean(r.Err.Hint), "text": clean(r.Text)})
	}
	return nil
}

func (x *sniffer) file(name string) (_ ext.Row, err error) {
	if x.format == "auto" {
		if x.format, err = files.Detect(x.store, name); err != nil {
			return nil, err
		}
	}
	env := x.session.Env()
	table, err := files.Open(x.store, "read_"+x.format, []string{name},
		format.Request{Options: x.options, Values: env.Format, Interrupt: env.Interrupt, Reject: x.reject})
	if err != nil {
		return nil, err
	}
	scanner, count := files.Scan(table), 0
	defer scanner.Close()
	_, notices := files.Findings(table)
	for _, e := range notices {
		e.Severity = "NOTICE"
		x.session.Notice(e)
	}
	dialect, err := files.Dialect(table)
	for b := new(vector.Batch); b != nil && err == nil; b, err = scanner.Batch(vector.Size) {
		count += b.N
	}
	row := ext.Row{load.Printable(files.Redacted(name)), x.format}
	for _, option := range []string{"compression", "encoding", "delimiter", "quote", "escape", "skip", "header"} {
		row = append(row, ext.NullIf(dialect[option], ""))
	}
	var columns []map[string]any
	for _, c := range table.Columns() {
		columns = append(columns, map[string]any{"name": c.Name, "type": pgformat.TypeName(c.Type, c.Mod)})
	}
	return append(row, jsonArray(columns), count, x.rejected, jsonArray(x.badLines)), err
}

func jsonArray(objects []map[string]any) string {
	return textutil.JSON(append([]map[string]any{}, objects...))
}
