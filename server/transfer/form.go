package transfer

import (
	"io"
	"maps"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/spill"
	ingest "datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/server/client"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// formOptions are those of a COPY in one of the formats that are not PostgreSQL's own, nil for all others.
func formOptions(sql string, options []*pg.Node, from bool) (*Copy, error) {
	f := &Copy{options: format.Options{}}
	for _, o := range options {
		if d := o.GetDefElem(); d.Defname == "format" {
			if name := parser.ConstText(d.Arg); name != "csv" && ingest.Formats[name] != nil {
				f.formName, f.form = name, ingest.Formats[name]
			}
		}
	}
	if f.form == nil {
		return nil, nil
	}
	if !from && f.formName == jsonFormat {
		if len(options) > 1 {
			return nil, pgerr.New(pgerr.SyntaxError, "COPY TO with format json takes no other options")
		}
		return f, nil
	}
	known := f.form.Options()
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
	f.Binary = true // to the client, who is to send and keep the bytes as they are
	return f, f.options.Check("COPY format "+f.formName, known)
}

// received has the one file of a COPY: one of the server, or what a client or a program sends (ingest.Store).
type received struct {
	ingest.Store
	sent *spill.File // or nil
}

// List gives the name as it is.
func (r received) List(name string) ([]string, error) { return []string{name}, nil }

func (r received) Open(name string) (*format.File, error) {
	if r.sent == nil {
		return r.Store.Open(name)
	}
	return &format.File{ReaderAt: r.sent, Closer: r.sent, Name: name, Size: r.sent.Size()}, nil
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
	from, name := received{Store: env.Files}, f.statement.Filename
	if source != nil {
		var err error
		if from.sent, err = receive(env.Space(), source); err != nil {
			return nil, err
		}
		if name == "" {
			name = "stdin"
		}
	}
	r := format.Request{Options: maps.Clone(f.options), Values: env.Values, Interrupt: env.Values.Interrupt}
	r.Options["hive_partitioning"] = "false" // COPY loads what is in the file, whose name may be a command
	if f.hooked != nil {
		r.Reject = f.hooked.reject
	}
	out := &formRows{batch: vector.NewBatch(nil, 0)}
	for i, c := range cols {
		r.Columns = append(r.Columns, format.Column{Name: c.Name, Type: c.Type, Mod: c.Mod})
		out.columns, out.batch.Cols = append(out.columns, i), append(out.batch.Cols, vector.New(c.Type, 1))
	}
	table, err := ingest.Open(from, "read_"+f.formName, []string{name}, r)
	if err != nil && from.sent != nil {
		from.sent.Close()
	}
	if err != nil {
		return nil, err
	}
	out.table = table
	return out, nil
}

// formRows are the rows of a file, for an INSERT (plan.Rows).
type formRows struct {
	table   format.Table
	columns []int
	part    int // the next one
	rows    format.Rows
	batch   *vector.Batch
	total   int
}

// Next reads up to max rows.
func (r *formRows) Next(max int) (*vector.Batch, error) {
	for {
		if r.rows == nil {
			if r.part == r.table.Parts() {
				return nil, nil
			}
			rows, err := r.table.Read(r.part, r.columns, nil)
			if err != nil {
				return nil, err
			}
			r.rows = rows
			r.part++
		}
		for _, c := range r.batch.Cols {
			c.Init(c.Type, max)
		}
		n, err := r.rows.Next(r.batch.Cols, max)
		if err != nil {
			return nil, err
		}
		if n > 0 {
			r.batch.N = n
			r.total += n
			return r.batch, nil
		}
		r.rows.Close()
		r.rows = nil
	}
}

func (r *formRows) Total() int { return r.total }

func (r *formRows) Close() {
	if r.rows != nil {
		r.rows.Close()
	}
	r.table.Close()
}

// copyPieces is a sink for who writes bytes (io.Writer).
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
