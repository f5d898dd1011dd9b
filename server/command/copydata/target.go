package copydata

import (
	"io"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/copyio"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/sql/parser"
)

// resolveAuto returns the statement with the options that the format auto implies, and whether it has that format. It is the default
// for URLs.
func resolveAuto(n *pg.CopyStmt) (_ *pg.CopyStmt, auto bool, err error) {
	options := slices.Clone(n.Options)
	find := func(name string) int {
		return slices.IndexFunc(options, func(o *pg.Node) bool { return o.GetDefElem().Defname == name })
	}
	if i := find("format"); i >= 0 && parser.ConstText(options[i].GetDefElem().Arg) == "auto" {
		options = slices.Delete(options, i, i+1)
	} else if i >= 0 || !isURL(n) {
		return n, false, nil
	}
	implied, filename := format.Options{"format": "auto"}, n.Filename
	if n.IsProgram {
		filename = ""
	}
	if !n.IsFrom {
		if implied, err = files.CopyToOptions(filename); err != nil {
			return nil, false, err
		}
	}
	for name, value := range implied {
		if find(name) < 0 {
			options = append(options, pg.MakeSimpleDefElemNode(name, pg.MakeStrNode(value), -1))
		}
	}
	return &pg.CopyStmt{Relation: n.Relation, Query: n.Query, Attlist: n.Attlist, IsFrom: n.IsFrom, IsProgram: n.IsProgram,
		Filename: n.Filename, Options: options, WhereClause: n.WhereClause}, true, nil
}

func isURL(n *pg.CopyStmt) bool { return !n.IsProgram && files.Scheme(n.Filename) != "" }

// target is a Sink for an object or a file, which is compressed as its name suggests.
type target struct {
	files.Upload
	compressor io.WriteCloser
}

// localUpload writes a file of the server in place, as COPY does.
type localUpload struct{ *copyio.OutFile }

func (u localUpload) Write(b []byte) (int, error) { return len(b), u.CopyData(b) }
func (u localUpload) Commit() error               { return u.CopyDone() }

func createTarget(store files.Store, name string) (t *target, err error) {
	if _, err := format.Compress(io.Discard, name); err != nil { // before the file is truncated
		return nil, err
	}
	if t = new(target); files.Scheme(name) != "" {
		t.Upload, err = files.Create(store, name)
	} else {
		var file *copyio.OutFile
		file, err = copyio.Create(name)
		t.Upload = localUpload{file}
	}
	if err != nil {
		return nil, err
	}
	if t.compressor, err = format.Compress(t.Upload, name); err != nil {
		t.Close()
	}
	return t, err
}

func (t *target) CopyData(b []byte) error {
	_, err := t.compressor.Write(b)
	return err
}

func (t *target) CopyDone() error {
	if err := t.compressor.Close(); err != nil {
		return err
	}
	return t.Commit()
}
