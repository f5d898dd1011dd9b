package copydata

import (
	"cmp"
	"io"
	"maps"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/spill"
	ingest "datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/server/pgwire/client"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// formOptions parses the options of a COPY in a format that PostgreSQL lacks. It returns nil for PostgreSQL's formats.
func formOptions(sql string, options []*pg.Node, from bool) (*Copy, error) {
	f := &Copy{options: format.Options{}}
	for _, o := range options {
		if d := o.GetDefElem(); d.Defname == "format" {
			if name := parser.ConstText(d.Arg); ingest.CopyFormat(name) != nil {
				f.formName, f.form = name, ingest.CopyFormat(name)
			}
		}
	}
	if f.form == nil {
		return nil, nil
	}
	if !from && f.form == ingest.Formats[jsonFormat] {
		if len(options) > 1 {
			return nil, pgerr.New(pgerr.SyntaxError, "COPY TO with format json takes no other options")
		}
		return f, nil
	}
	known := append(f.form.Options(), "union_by_name")
	if !from {
		written, ok := f.form.(format.Written)
		if !ok {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "COPY TO cannot write format \"%s\"", f.formName)
		}
		known = written.WriteOptions()
	}
	for _, o := range options {
		d := o.GetDefElem()
		if d.Defname == "format" {
			continue
		}
		if _, again := f.options[d.Defname]; again {
			return nil, pgerr.New(pgerr.SyntaxError, "conflicting or redundant options").At(parser.Position(sql, int(d.Location)))
		}
		if f.options[d.Defname] = parser.ConstText(d.Arg); d.Arg == nil {
			f.options[d.Defname] = "true"
		}
	}
	f.Binary = true // so that the client transfers the bytes unchanged
	return f, f.options.Check("COPY format "+f.formName, known)
}

// received is the ingest.Store of what a client or a program has sent.
type received struct {
	sent  *spill.File
	space *spill.Space
}

// List returns the name as it is.
func (r received) List(name string) ([]string, error) { return []string{name}, nil }

func (r received) Open(name string) (*format.File, error) {
	return &format.File{ReaderAt: r.sent, Closer: io.NopCloser(nil), Name: name, Size: r.sent.Size(), Spooler: Spooler(r.space)}, nil
}

// Spooler creates temporary files in a space.
func Spooler(space *spill.Space) format.Spooler {
	return func() (format.Temporary, error) { return space.Create(spill.Kept) }
}

// receive keeps all that a source sends.
func receive(space *spill.Space, source client.CopySource) (*spill.File, error) {
	file, err := space.Create(spill.Kept)
	if err != nil {
		return nil, err
	}
	for {
		piece, err := source.Next()
		if err == io.EOF {
			return file, nil
		}
		if err == nil {
			_, err = file.Write(piece)
		}
		if err != nil {
			file.Close()
			return nil, err
		}
	}
}

// openForm opens the file of a COPY FROM for the columns that it is to fill. source is nil for a file of the server.
func (f *Copy) openForm(env *Env, source client.CopySource, cols []logical.Col) (*formRows, error) {
	from, name, out := env.Files, cmp.Or(f.statement.Filename, "stdin"), &formRows{sent: io.NopCloser(nil)}
	if source != nil {
		space := env.Space()
		sent, err := receive(space, source)
		if err != nil {
			return nil, err
		}
		from, out.sent = received{sent, space}, sent
	}
	r := format.Request{Options: maps.Clone(f.options), Values: env.Values, Interrupt: env.Values.Interrupt}
	r.Options["hive_partitioning"] = "false" // COPY loads what is in the file, whose name may be a command
	if f.hooked != nil {
		r.Reject = f.hooked.reject
	}
	r.Columns = sliceutil.Map(cols, func(c logical.Col) format.Column { return format.Column{Name: c.Name, Type: c.Type, Mod: c.Mod} })
	table, err := ingest.Open(from, "read_"+f.formName, []string{name}, r)
	if err != nil {
		out.sent.Close()
		return nil, err
	}
	out.Scanner = ingest.Scan(table)
	return out, nil
}

// formRows are the rows of a file, for an INSERT (plan.Rows).
type formRows struct {
	*ingest.Scanner
	sent  io.Closer
	total int
}

// Next reads up to max rows.
func (r *formRows) Next(max int) (*vector.Batch, error) {
	b, err := r.Batch(max)
	if b != nil {
		r.total += b.N
	}
	return b, err
}

func (r *formRows) Total() int { return r.total }

func (r *formRows) Close() {
	r.Scanner.Close()
	r.sent.Close()
}

// copyPieces adapts a Sink to io.Writer.
type copyPieces struct{ out Sink }

func (w copyPieces) Write(b []byte) (int, error) {
	if err := w.out.CopyData(b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// writeForm writes a query's rows in a format.
func (f *Copy) writeForm(env *Env, q Query, out Sink) error {
	var columns []format.Column
	for _, c := range q.Columns {
		t := c.Type
		if t == types.Unknown {
			t = types.Text
		}
		columns = append(columns, format.Column{Name: c.Name, Type: t, Mod: c.Mod})
	}
	w, err := f.form.(format.Written).Write(copyPieces{out}, columns, &format.Request{Options: f.options, Values: env.Values, Interrupt: env.Values.Interrupt})
	if err != nil {
		return err
	}
	if err := q.Run(w.Write); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return out.CopyDone()
}
