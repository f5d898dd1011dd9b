package copydata

import (
	"context"
	"io"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/executor/copyio"
	"datapunk/executor/spill"
	"datapunk/executor/tally"
	ingest "datapunk/ingest/files"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/server/pgwire/client"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Env is what a COPY uses of its session.
type Env struct {
	Client   client.Results
	Values   *format.Context
	Encoding *charset.Set
	Files    ingest.Store
	Space    func() *spill.Space
	Progress *tally.Progress
	Now      func() datetime.Timestamp
	Notice   func(*pgerr.Error)
	// AppendJSON appends a value as to_json converts it.
	AppendJSON func(dst []byte, v *vector.Vector, row int) ([]byte, error)
	// Rewrite is copyio.Target.Rewrite.
	Rewrite func(t *types.Type, text string) string
}

// Input is the rows of a COPY FROM (plan.Rows).
type Input struct {
	// Inserted, if not nil, returns the number of rows that have passed the statement's WHERE clause.
	Inserted func() int64

	rows interface {
		Next(max int) (*vector.Batch, error)
		Total() int
		Close()
	}
	lines    *copyio.Rows      // the same, if they are in one of PostgreSQL's formats
	program  *copyio.Program   // that writes them, or nil
	stdin    client.CopySource // that sends them, or nil
	rejects  *copyio.Rejects
	triggers bool
	copying  *copying
	given    int64
	before   int64 // the number of rows returned before the last batch
	skipped  int64 // passed to a hook
	closers  []func()
}

// From opens the client, the file or the program for the rows of some columns of a table.
func (f *Copy) From(ctx context.Context, env *Env, table *desc.Relation, cols []logical.Col) (*Input, error) {
	in := &Input{triggers: len(table.Triggers) > 0}
	if err := in.open(ctx, f, env, table, cols); err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

func (in *Input) open(ctx context.Context, f *Copy, env *Env, table *desc.Relation, cols []logical.Col) (err error) {
	var flags []logical.Col
	if i := slices.IndexFunc(cols, func(c logical.Col) bool { return c.Hidden }); i >= 0 {
		cols, flags = cols[:i], cols[i:]
	}
	if f.OnError.Ignore {
		in.rejects = &copyio.Rejects{OnError: f.OnError, Context: ctx, Notice: env.Notice}
	}
	var source client.CopySource // nil for a file that its format opens itself
	switch n := f.statement; {
	case n.IsProgram:
		if in.program, err = copyio.Start(ctx, n.Filename, "", true); err != nil {
			return err
		}
		source, in.closers = in.program, append(in.closers, in.program.Close)
	case n.Filename == "":
		if source, err = env.Client.CopyIn(len(cols), f.Binary); err != nil {
			return err
		}
		in.stdin = source
	case f.form == nil && ingest.NeedsStream(n.Filename):
		stream, err := ingest.OpenStream(env.Files, n.Filename)
		if err != nil {
			return err
		}
		source, in.closers = stream, append(in.closers, func() { stream.Close() })
	case f.form == nil:
		file, err := copyio.Open(n.Filename)
		if err != nil {
			return err
		}
		source, in.closers = file, append(in.closers, func() { file.Close() })
	}
	var end func()
	in.copying, end = f.begin(env.Progress, table.OID)
	if in.closers = append(in.closers, end); source != nil {
		source = countedSource{source, in.copying}
	}
	if f.form == nil {
		target := copyio.Target{Table: table.Name, Columns: cols, Single: in.triggers, DefaultFlags: flags, Rejects: in.rejects, Rewrite: env.Rewrite}
		if f.hooked != nil {
			target.Tolerant = &copyio.Tolerant{Source: f.Source(), Reject: f.hooked.reject}
		}
		in.lines = copyio.NewRows(source, target, f.CopyFormat, env.Values, env.Encoding, env.Now)
		in.rows, in.closers = in.lines, append(in.closers, in.lines.Close)
		return nil
	}
	rows, err := f.openForm(env, source, cols)
	if err != nil {
		return err
	}
	in.rows, in.closers = rows, append(in.closers, rows.Close)
	return in.Finish() // all is received
}

// Next gives up to max rows. Those before are done with, and count as progress.
func (in *Input) Next(max int) (*vector.Batch, error) {
	in.copying.progress.Note(in.copying.relation, func(w *tally.Work) {
		w.Skipped = in.skipped + in.rejects.Count()
		if w.Rows = in.given; in.Inserted != nil {
			w.Rows = in.Inserted()
			w.Excluded = in.given - w.Rows
		}
	})
	b, err := in.rows.Next(max)
	if b != nil {
		in.before, in.given = in.given, in.given+int64(b.Rows())
	} else if err == nil && in.lines != nil && in.stdin != nil {
		err = drain(in.stdin)
	}
	return b, err
}

// drain discards what follows the end marker. The client may still fail the COPY, and expects no answer before it has finished.
func drain(source client.CopySource) error {
	for {
		if _, err := source.Next(); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// Total returns the number of rows read.
func (in *Input) Total() int { return in.rows.Total() }

// Context returns the error context that names the current line, for triggers. It is nil if there are no triggers or no lines.
func (in *Input) Context() *copyio.Rows {
	if !in.triggers {
		return nil
	}
	return in.lines
}

// Position returns the line of a row of the last batch, or its number if the format has no lines.
func (in *Input) Position(row int) int64 {
	if in.lines == nil {
		return in.before + int64(row)
	}
	return int64(in.lines.Line(row))
}

// Where returns the context of a unique violation at a Position.
func (in *Input) Where(position int64) string {
	if in.lines == nil {
		return ""
	}
	return in.lines.WhereLine(int(position))
}

// Locate adds its line to the error that came of a row of the last batch.
func (in *Input) Locate(e *pgerr.Error, row int) *pgerr.Error {
	if in.lines == nil {
		return e
	}
	if where := in.lines.WhereOf(row, e.Code); where != "" && (e.Where == "" || in.triggers && !strings.Contains(e.Where, "COPY ")) {
		e.WithWhere("%s", where)
	}
	return e
}

// Finish reports skipped rows, waits for the program, if there is one, and reports whether it has failed.
func (in *Input) Finish() error {
	in.rejects.Report()
	program := in.program
	if in.program = nil; program == nil {
		return nil
	}
	return program.Finish()
}

// Close closes what From has opened.
func (in *Input) Close() {
	for i := len(in.closers) - 1; i >= 0; i-- {
		in.closers[i]()
	}
}

// Query is the source of a COPY TO.
type Query struct {
	Relation types.OID // 0 if the statement has a query of its own
	Columns  []client.Column
	// Run passes all rows to out, and Rows returns the number passed so far.
	Run  func(out func(*vector.Batch) error) error
	Rows func() int64
}

// To writes a query's rows to the client, the file or the program.
func (f *Copy) To(ctx context.Context, env *Env, q Query) error {
	var out Sink = env.Client
	switch n := f.statement; {
	case n.IsProgram:
		program, err := copyio.Start(ctx, n.Filename, "", false)
		if err != nil {
			return err
		}
		defer program.Close()
		out = program
	case f.auto || isURL(n):
		target, err := createTarget(env.Files, n.Filename)
		if err != nil {
			return err
		}
		defer target.Close()
		out = target
	case n.Filename != "":
		file, err := copyio.Create(n.Filename)
		if err != nil {
			return err
		}
		defer file.Close()
		out = file
	default:
		if err := env.Client.CopyOut(len(q.Columns), f.Binary); err != nil {
			return err
		}
	}
	progress, end := f.begin(env.Progress, q.Relation)
	defer end()
	out = &countedSink{Sink: out, copying: progress, rows: q.Rows}
	if f.form == ingest.Formats[jsonFormat] {
		return writeJSON(env, q, out)
	} else if f.form == ingest.Formats["parquet"] {
		q = refuseLosses(env, q)
	}
	if f.form != nil {
		return f.writeForm(env, q, out)
	}
	names := sliceutil.Map(q.Columns, func(c client.Column) string { return c.Name })
	w, err := NewWriter(out, &f.CopyFormat, env.Values, names)
	if err != nil {
		return err
	}
	if err := q.Run(w.Write); err != nil {
		return err
	}
	return w.Finish()
}
