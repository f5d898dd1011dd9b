package load

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sort"
	"strconv"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// FileSpec says how a file is read.
type FileSpec struct {
	Store   files.Store
	Name    string
	Format  string // empty to detect it
	Options format.Options
	Types   []format.Column // override the inferred types that a transform sees
}

// File is a file that is being loaded, by one Loader or by several in turn.
type File struct {
	// Line is the last line that was loaded or rejected. Set before the first Load, it skips the lines up to there.
	Line int64

	reader     *reader
	columns    []format.Column // named as the target's, followed by those that it lacks
	known      int             // how many are the target's
	sampledAll bool            // a column without a type has no value in the whole file
	rest       chunk
}

// literal makes a store's names stand for themselves.
type literal struct{ files.Store }

func (literal) List(name string) ([]string, error) { return []string{name}, nil }

// OpenFile opens a file and matches its columns to the target's by name. The file can be read until ctx ends.
func (l *Loader) OpenFile(ctx context.Context, spec FileSpec) (_ *File, err error) {
	if spec.Format == "" || spec.Format == "auto" {
		if spec.Format, err = files.Detect(spec.Store, spec.Name); err != nil {
			return nil, err
		}
	}
	f, style := &File{reader: &reader{}}, *l.s.Env().Format
	style.Interrupt = func() error { return context.Cause(ctx) }
	r := format.Request{Options: format.Options{"hive_partitioning": "false"}, Types: spec.Types, Values: &style, Interrupt: style.Interrupt,
		Reject: f.reader.reject, Partial: true}
	if files.Reader("read_"+spec.Format) == files.Formats["json"] {
		r.Options["sample_size"] = "-1" // any record may bring a new key
	}
	maps.Copy(r.Options, spec.Options)
	f.sampledAll = r.Options["sample_size"] == "-1"
	open := func() (format.Table, error) {
		return files.Open(literal{spec.Store}, "read_"+spec.Format, []string{spec.Name}, r)
	}
	table, err := open()
	if err != nil {
		return nil, err
	}
	if f.columns, f.known = table.Columns(), len(table.Columns()); l.Transform == "" && f.known > 0 {
		table.Close()
		if r.Columns, err = l.matchFile(f); err != nil {
			return nil, err
		}
		r.Partial = false
		delete(r.Options, "sample_size")
		if table, err = open(); err != nil {
			return nil, err
		}
	}
	f.reader.start(table)
	return f, nil
}

// matchFile replaces the file's inferred columns by the target's, and returns them under the file's names.
func (l *Loader) matchFile(f *File) (request []format.Column, err error) {
	target, generated, err := l.targetColumns()
	if err != nil {
		return nil, err
	}
	found, last := f.columns, len(f.columns)-1
	if last < len(target) && found[0].Name == "column0" && found[last].Name == "column"+strconv.Itoa(last) { // no header
		f.columns = target[:len(found)]
		return f.columns, nil
	}
	var unknown []format.Column
	f.columns = nil
	for _, c := range found {
		as := format.Column{Name: c.Name, Type: c.Type, Mod: -1}
		switch i := format.Find(format.Names(target), c.Name); {
		case i >= 0 && (target[i].Name == c.Name || !slices.Contains(format.Names(found), target[i].Name)):
			as = target[i]
		case l.NewColumns == Ignore || slices.Contains(generated, c.Name):
			continue
		case l.NewColumns == Add && addable(c.Name) && !(c.Untyped && f.sampledAll):
			if err := l.addColumn(c.Name, c.Type); err != nil {
				return nil, err
			}
		default:
			unknown = append(unknown, format.Column{Name: c.Name, Type: types.Text, Mod: -1})
			continue
		}
		f.columns, request = append(f.columns, as), append(request, format.Column{Name: c.Name, Type: as.Type, Mod: as.Mod})
	}
	if len(f.columns) == 0 {
		return nil, pgerr.Newf(pgerr.UndefinedColumn, "none of the columns %q belongs to \"%s\"", format.Names(found[:min(len(found), 5)]), l.Target.Name).
			WithHint("Columns are matched by name. For a CSV file without a header, set the option header to false.")
	}
	f.known, f.columns = len(f.columns), append(f.columns, unknown...)
	return append(request, unknown...), nil
}

// advance reads the next chunk, without the rows up to f.Line. It returns the last line that it had to reject early, or 0.
func (f *File) advance(l *Loader) (rejected int64, err error) {
	for f.rest = f.reader.next(); f.rest.overflow; f.rest = f.reader.next() {
		for _, r := range f.rest.rejected {
			if r.Line <= f.Line {
				continue
			}
			if rejected, err = r.Line, l.Reject(r); err != nil {
				return 0, err
			}
		}
	}
	if c := &f.rest; len(c.rows) > 0 && f.Line > 0 && c.origin(0).Line <= f.Line {
		c.rows = c.rows[sort.Search(len(c.rows), func(i int) bool { return c.origin(i).Line > f.Line }):]
	}
	return rejected, f.rest.err
}

// Load loads about limit further rows, and reports whether the file has ended.
func (f *File) Load(l *Loader, limit int) (done bool, err error) {
	l.Describe(f.columns)
	c, before := &f.rest, f.Line
	if len(c.rows) == 0 {
		rejected, err := f.advance(l)
		if err != nil {
			return false, err
		}
		if rejected > 0 { // Line must not pass rows that are not loaded yet
			f.Line, limit = rejected, len(c.rows)
		}
	}
	b := Batch{Columns: f.columns, Values: c.values, Rows: c.rows[:min(limit, len(c.rows))], Origin: c.origin}
	if c.rows = c.rows[len(b.Rows):]; len(b.Rows) > 0 {
		f.Line = max(f.Line, c.origin(int(b.Rows[len(b.Rows)-1])).Line)
	}
	for ; len(c.rejected) > 0 && (len(c.rows) == 0 || c.rejected[0].Line <= f.Line); c.rejected = c.rejected[1:] {
		if r := c.rejected[0]; r.Line > before {
			if f.Line, err = max(f.Line, r.Line), l.Reject(r); err != nil {
				return false, err
			}
		}
	}
	if err := f.dropUnknown(l, &b); err != nil || len(b.Rows) == 0 {
		return c.last, cmp.Or(err, l.Flush())
	}
	return false, l.Apply(b)
}

// dropUnknown removes the columns that the target lacks from a batch, and the rows that have values in them.
func (f *File) dropUnknown(l *Loader, b *Batch) error {
	if f.known == len(f.columns) || len(b.Rows) == 0 {
		return nil
	}
	var kept []int32
	for _, row := range b.Rows {
		i := slices.IndexFunc(b.Values[f.known:], func(v *vector.Vector) bool { return !v.Null(int(row)) })
		if i < 0 {
			kept = append(kept, row)
			continue
		}
		e := errNewColumn(f.columns[f.known+i].Name, b.Origin(int(row)))
		if l.NewColumns == Refuse {
			return e
		}
		l.Read++
		if err := l.rejectRow(b, int(row), e); err != nil {
			return err
		}
	}
	b.Columns, b.Values, b.Rows = b.Columns[:f.known], b.Values[:f.known], kept
	return nil
}

// Close closes the file.
func (f *File) Close() { f.reader.close() }
