package file_fdw

import (
	"cmp"
	"context"
	"io"
	"slices"

	"datapunk/executor/copyio"
	"datapunk/ext"
	ingest "datapunk/ingest/files"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/charset"
	"datapunk/types/vector"
)

// scan is one pass over a file or the output of a program.
type scan struct {
	env  *function.Env
	file interface {
		copyio.Source
		io.Closer
	} // either this or program is set
	program *copyio.Program
	source  copyio.Source
	kill    context.CancelFunc
	rows    *copyio.Rows
	fieldOf []int            // the field of each requested column; -1 for a generated one, which the file lacks
	fields  []*vector.Vector // the destination of each field, nil if it is not needed
	rejects *copyio.Rejects  // or nil
	done    bool
}

// Scan ignores conditions in the formats of PostgreSQL, since every line has to be parsed anyway.
func (wrapper) Scan(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	if usesReader(allOptions(r.Table)) {
		return scanReader(env, r)
	}
	options, err := copyOptions(r.Table)
	if err != nil {
		return nil, err
	}
	target := copyio.Target{Table: r.Table.Name, Default: r.Default}
	if options.OnError.Ignore {
		target.Rejects = &copyio.Rejects{OnError: options.OnError, Notice: func(e *ext.Error) {
			if session, err := ext.SessionOf(env); err == nil {
				session.Notice(e)
			}
		}}
	}
	var names []string
	for _, c := range r.Table.Columns {
		if !c.Generated {
			target.Columns = append(target.Columns, logical.Col{Name: c.Name, Number: c.Number, Type: c.Type, Mod: c.Mod})
			names = append(names, c.Name)
		}
	}
	if err := options.Resolve(names, nil); err != nil {
		return nil, err
	}
	s := &scan{env: env, rejects: target.Rejects, fields: make([]*vector.Vector, len(names))}
	s.fieldOf = sliceutil.Map(r.Columns, func(i int) int { return slices.Index(names, r.Table.Columns[i].Name) })
	if err := s.open(r, sourceOf(r.Table)); err != nil {
		return nil, err
	}
	encoding := cmp.Or(options.Encoding, charset.Find(setting.ClientEncoding.In(env.Settings)), charset.UTF8)
	s.rows = copyio.NewRows(s.source, target, options.CopyFormat, env.Format, encoding, nil)
	return s, nil
}

func (s *scan) open(r fdw.Request, from source) (err error) {
	// The program of a cursor outlives the statement that starts it.
	var ctx context.Context
	ctx, s.kill = context.WithCancel(context.WithoutCancel(s.env.Context))
	if from.program {
		s.program, err = copyio.Start(ctx, from.name, setting.DataDirectory.In(s.env.Settings), true)
		s.source = s.program
	} else if name := from.path(s.env); ingest.NeedsStream(name) {
		s.file, err = openStream(s.env, r, name)
		s.source = s.file
	} else {
		s.file, err = copyio.Open(name)
		s.source = s.file
	}
	if err != nil {
		s.kill()
	}
	return err
}

func (s *scan) Next(out []*vector.Vector, max int) (int, error) {
	if s.done {
		return 0, nil
	}
	for i, field := range s.fieldOf {
		if field >= 0 {
			s.fields[field] = out[i]
		}
	}
	ctx := s.env.Context
	if s.rejects != nil {
		s.rejects.Context = ctx
	}
	stop := context.AfterFunc(ctx, func() {
		s.kill()
		s.source.Interrupt(true)
	})
	n, err := s.rows.Fill(s.fields, max)
	if err == io.EOF {
		s.rejects.Report()
		s.done, err = true, s.finish()
	}
	if !stop() {
		return 0, context.Cause(ctx)
	}
	for i, field := range s.fieldOf {
		for row := 0; field < 0 && row < n; row++ {
			out[i].SetNull(row)
		}
	}
	return n, err
}

// finish checks the exit status of a program. It discards output after an end-of-data marker, on which the program could block.
func (s *scan) finish() error {
	for s.program != nil {
		if _, err := s.program.Next(); err != nil {
			return s.program.Finish()
		}
	}
	return nil
}

func (s *scan) Close() {
	if s.program != nil {
		s.program.Close()
	} else {
		s.file.Close()
	}
	s.kill()
}
