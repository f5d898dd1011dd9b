package clientcopy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/csv"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// surveyed is the spelling of one file. Files differ in their conventions, so none is evidence for another.
type surveyed struct {
	*spelling.File
	survey *spelling.Survey
}

// surveyColumns reads all rows, and then chooses the conventions and the type of each column.
func (x *Import) surveyColumns() error {
	scanner := files.Scan(x.source)
	defer scanner.Close()
	dialect, err := files.Dialect(x.source)
	x.hasHeader = dialect["header"] == "true"
	if above, _ := strconv.ParseInt(dialect["skip"], 10, 64); above > 0 && x.options["skip"]+x.options["range"]+x.options["comment"] == "" {
		x.notef("skipped %s above the table; --skip overrides that", Counted(above, "line"))
	}
	if dialect["delimiter"] == csv.NoDelimiter && x.options["delimiter"] == "" {
		x.notef("the file is read as a plain log, with one row for each line; --delimiter overrides that")
	}
	rows := int64(0)
	for err == nil {
		var b *vector.Batch
		if b, err = scanner.Batch(vector.Size); b == nil {
			break
		}
		origin := scanner.Origins()
		x.enterFile(origin)
		x.file.survey.Locate = func(row int64) int64 { return origin(int(row)).Line }
		for row := range b.N {
			if x.notData(b, row, origin) != "" {
				continue
			}
			for i, c := range x.columns {
				if text, spelled := x.spelledText(c, b.Cols[c.index], row); spelled {
					x.file.survey.Add(i, text, int64(row))
				}
			}
		}
		rows += int64(b.N)
		x.Reporter.Progress("scanning", rows, x.total)
	}
	if x.total = float64(rows); err != nil {
		return err
	}
	return x.decideColumns()
}

// spelledText returns a value that may be a number or date in some convention. JSON has such only in strings.
func (x *Import) spelledText(c *column, v *vector.Vector, row int) (text []byte, spelled bool) {
	if c.class == spelling.None || v.Null(row) {
		return nil, false
	}
	if text = v.Bytes(row); v.Type != types.JSON {
		return text, true
	}
	if text[0] == '"' && bytes.IndexByte(text, '\\') < 0 {
		return text[1 : len(text)-1], true
	}
	var content string
	spelled = text[0] == '"' && json.Unmarshal(text, &content) == nil
	return []byte(content), spelled
}

// notData returns why a line of a spreadsheet is skipped, or "".
func (x *Import) notData(b *vector.Batch, row int, origin func(int) format.Origin) string {
	if x.excluded != nil && slices.Contains(x.excluded, origin(row).Line) {
		return "by --exclude-lines"
	}
	stored := b.Cols[:files.StoredColumns(x.source)]
	if !x.tabular() || len(stored) < 2 || x.keepLines {
		return ""
	}
	empty, header := true, x.hasHeader
	for i, v := range stored {
		empty = empty && v.Null(row)
		header = header && !v.Null(row) && v.Type.Category == 'S' && string(bytes.Trim(v.Bytes(row), " \ufeff")) == x.source.Columns()[i].Name
		if !empty && !header {
			return ""
		}
	}
	if empty && x.keepNullRows {
		return ""
	} else if empty {
		return "without values"
	}
	return "repeating the header"
}

// enterFile sets the current file to that of a batch.
func (x *Import) enterFile(origin func(int) format.Origin) {
	if !x.tabular() && x.format != "json" {
		return
	}
	name := origin(0).Source
	if x.file = x.surveys[name]; x.file != nil {
		return
	}
	source := spelling.Source{Name: name, Workbook: x.format == "xlsx", Semicolons: x.format == "csv" && x.semicolons(name),
		Line: func(line int64) int64 { return line }}
	source.Columns = sliceutil.Map(x.columns, func(c *column) spelling.Column { return spelling.Column{Name: c.name, Class: c.class} })
	x.file = &surveyed{File: spelling.New(source, spelling.Rules{Currencies: &x.currencies}, x.options, nil)}
	x.surveys[name], x.file.survey = x.file, x.file.NewSurvey()
}

// semicolons reports whether a file has the delimiter that goes with decimal commas, or may have it.
func (x *Import) semicolons(file string) bool {
	name := x.names[max(0, slices.IndexFunc(x.names, func(name string) bool { return files.Redacted(name) == file }))]
	r := x.request(nil)
	r.Expects = func(string) bool { return true } // the header was checked together with the other files
	table, err := files.Open(oneFile{x.Store}, "read_"+x.format, []string{name}, r)
	if err != nil {
		return true
	}
	defer table.Close()
	dialect, err := files.Dialect(table)
	return err != nil || dialect["delimiter"] == ";"
}

// oneFile is a store whose names are not patterns.
type oneFile struct{ files.Store }

func (oneFile) List(name string) ([]string, error) { return []string{name}, nil }

// decideColumns sets the type of each column unless that is given, and its conventions in each file.
func (x *Import) decideColumns() error {
	var failure error
	findings, names := make([]spelling.Finding, len(x.columns)), slices.Sorted(maps.Keys(x.surveys))
	for _, name := range names {
		f := x.surveys[name]
		f.Settle(f.survey)
		for i := range findings {
			findings[i].Add(f.File, i)
		}
	}
	for i, c := range x.columns {
		if c.class == spelling.Unknown {
			x.inferType(c, &findings[i])
		}
		for _, name := range names {
			x.surveys[name].SetClass(i, c.class)
			failure = cmp.Or(failure, x.surveys[name].Failure(i))
		}
	}
	for i, c := range x.columns {
		for k := 0; failure == nil && c.class != spelling.None && k < len(findings[i].Notes()); k++ {
			x.notef("%s", findings[i].Notes()[k])
		}
	}
	return failure
}

// inferType sets the type and the class of a column.
func (x *Import) inferType(c *column, found *spelling.Finding) {
	t := found.Type()
	if obstacle := found.Obstacle(); obstacle != "" {
		x.notef("column %q is text because of %s; --types gives it a type and rejects what does not fit", c.name, obstacle)
	}
	c.sqlType, c.class = pgformat.TypeName(t, -1), spelling.ClassOf(t, nil)
}
