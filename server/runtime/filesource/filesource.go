// Package filesource binds and opens the table functions that read files, URLs and extensions' rows, with the current role's rights.
package filesource

import (
	"encoding/json"
	"net/http"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/privilege"
	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/ext/filestore"
	ingest "datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/remote"
	"datapunk/internal/pgerr"
	"datapunk/internal/s3"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/server/command/copydata"
	"datapunk/server/extension/exthost"
	"datapunk/server/runtime/serverfile"
	"datapunk/sql/bind"
	"datapunk/sql/conceal"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/parser"
	"datapunk/sql/readonly"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/array"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	TempFiles        *spill.Directory
	Host             ext.Host
	ExtensionSession ext.Session

	// MarkMomentary keeps the statement that is being bound out of the plan cache.
	MarkMomentary func()
}

// readers is bind.Files, for a statement whose parameters have values, or have none yet.
type readers struct {
	env      *Env
	snapshot catalog.Snapshot
	values   func() ([]*vector.Vector, error) // of the parameters, or nil
}

// Readers returns the file functions for a binder. values returns those of the statement's parameters, and may be nil.
func Readers(env *Env, snapshot catalog.Snapshot, values func() ([]*vector.Vector, error)) bind.Files {
	return readers{env, snapshot, values}
}

func (r readers) Reads(function string) bool {
	return ingest.Reader(function) != nil || exthost.ViewOf(function) != nil || ext.FindTableFunction(function) != nil
}

// Arity implements bind.Files.
func (readers) Arity(function string) (least, most int, ok bool) {
	if f := ext.FindTableFunction(function); f != nil {
		return f.MinArgs, f.MaxArgs, true
	}
	return 0, 0, false
}

// Find puts in the columns that the files of a call have now.
func (r readers) Find(x *expr.FileRows) (int, error) {
	var params []*vector.Vector
	if r.values != nil {
		var err error
		if params, err = r.values(); err != nil {
			return 0, err
		}
	}
	known := true
	for _, a := range x.Args {
		expr.Walk(a, func(e expr.Expr) bool {
			switch e := e.(type) {
			case *expr.Column, *expr.Subquery:
				known = false
			case *expr.Param:
				known = known && e.N <= len(params)
			}
			return known
		})
	}
	if !known {
		return 0, pgerr.Newf(pgerr.IndeterminateDatatype, "the columns of function %s depend on files that are not known yet", x.Function).
			WithHint("Name them behind the alias, as in FROM %s($1) AS t(id bigint, name text).", x.Function)
	}
	env := r.env.Eval
	env.Functions = r.env.Functions(r.snapshot)
	values := make([]*vector.Vector, len(x.Args))
	for i, a := range x.Args {
		compiled, err := eval.Compile(a, nil, &eval.Env{Env: &env, Params: params})
		if err != nil {
			return 0, err
		}
		if values[i], err = compiled.Value(); err != nil {
			return 0, err
		}
	}
	table, err := Open(r.env, env.Interrupt, x, values)
	if err != nil {
		return 0, err
	}
	defer table.Close()
	for _, c := range table.Columns() {
		x.Columns = append(x.Columns, types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod})
	}
	x.Rows = table.Rows()
	r.env.MarkMomentary() // the columns are those of this moment
	keys, notices := ingest.Findings(table)
	for _, e := range notices {
		r.Notice(e)
	}
	return keys, nil
}

// Notice implements bind.Files.
func (r readers) Notice(e *pgerr.Error) {
	e.Severity = "NOTICE"
	r.env.Notice(e)
}

// Open opens the files that a call reads.
func Open(env *Env, interrupt func() error, x *expr.FileRows, values []*vector.Vector) (format.Table, error) {
	if view := exthost.ViewOf(x.Function); view != nil {
		return exthost.OpenView(view, env.ExtensionSession, env.Format()), nil
	}
	if env.DryRun {
		return nil, dryrun.Skip("read files")
	}
	if f := ext.FindTableFunction(x.Function); f != nil {
		return exthost.OpenFunction(f, env.ExtensionSession, ext.RowOf(env.Format(), values, 0), x.Columns)
	}
	snapshot, err := env.Catalog()
	if err != nil {
		return nil, err
	}
	store := Store(env, snapshot, x.Function, interrupt)
	patterns, err := texts(values[0])
	if err != nil {
		return nil, err
	}
	r := format.Request{Options: format.Options{}, Values: env.Format(), Found: x.Found, Interrupt: interrupt, Exact: true}
	r.Columns = sliceutil.Map(x.Columns, func(c types.Field) format.Column { return format.Column{Name: c.Name, Type: c.Type, Mod: c.Mod} })
	for i, name := range x.Options {
		v := values[i+1]
		if v.Null(0) {
			return nil, pgerr.Newf(pgerr.NullValueNotAllowed, "option \"%s\" must not be null", name)
		}
		value, err := pgformat.Text(nil, env.Format(), v, 0)
		if err != nil {
			return nil, err
		}
		switch name {
		case "columns":
			if r.Found = false; r.Columns == nil {
				r.Columns, err = typed(env, snapshot, name, value)
				for i, name := range format.UniqueNames(format.Names(r.Columns)) {
					r.Columns[i].Name = name
				}
			}
		case "types", "hive_types":
			var list []format.Column
			list, err = typed(env, snapshot, name, value)
			r.Types = append(r.Types, list...)
		default:
			r.Options[name] = string(value)
		}
		if err != nil {
			return nil, err
		}
	}
	return ingest.Open(store, x.Function, patterns, r)
}

// Store returns the files and URLs that the current role may use. It does not refer to the session. reader is for the error.
func Store(env *Env, snapshot catalog.Snapshot, reader string, interrupt func() error) ingest.Store {
	if readonly.On(&env.Eval) {
		return refusedStore{}
	}
	role, host := env.User.OID, env.Host
	spooler := copydata.Spooler(&spill.Space{Files: &spill.Files{Directory: env.TempFiles, Limit: setting.TempFileLimit.In(env) << 10}})
	disk := ingest.Disk{Dir: setting.DataDirectory.In(env), Interrupt: interrupt, Spooler: spooler}
	mayRead := privilege.Inherits(snapshot, role, serverfile.ReadRole)
	return &remote.Store{Spooler: spooler, Interrupt: interrupt,
		HTTP: func() (*http.Client, error) { return host.HTTPClient(role) },
		S3:   func(url string) (*s3.Endpoint, error) { return filestore.FindEndpoint(host, snapshot, role, url) },
		Local: func() (ingest.Store, error) {
			if env.ConcealsSecrets() {
				return nil, conceal.Refusal("the server's files")
			} else if mayRead {
				return disk, nil
			}
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be superuser or have privileges of the %s role to read a file with %s",
				"pg_read_server_files", reader).WithHint("Anyone can COPY from stdin. psql's \\copy command also works for anyone.")
		}}
}

// refusedStore is the store of a read-only session, which reads nothing outside the database.
type refusedStore struct{}

func (refusedStore) List(string) ([]string, error) {
	return nil, readonly.Refusal("read a file or URL")
}
func (refusedStore) Open(string) (*format.File, error) {
	return nil, readonly.Refusal("read a file or URL")
}

// texts are the values of a text or an array of texts.
func texts(v *vector.Vector) ([]string, error) {
	if v.Null(0) {
		return nil, pgerr.New(pgerr.NullValueNotAllowed, "the name of a file must not be null")
	}
	if !v.Type.Root().IsArray() {
		return []string{v.String(0)}, nil
	}
	a, err := array.Decode(v.Bytes(0), v.Type.Root().Elem)
	if err != nil {
		return nil, err
	}
	var out []string
	for i := range a.N {
		if a.Elems.Null(i) {
			return nil, pgerr.New(pgerr.NullValueNotAllowed, "the name of a file must not be null")
		}
		out = append(out, a.Elems.String(i))
	}
	return out, nil
}

// typed reads names of columns and their types: {"id": "bigint", "name": "text"}.
func typed(env *Env, snapshot catalog.Snapshot, option string, value []byte) ([]format.Column, error) {
	wrong := func() error {
		return pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" must be an object with the types of columns", option).
			WithHint("Such as %s => '{\"id\": \"bigint\", \"name\": \"text\"}'.", option)
	}
	d := json.NewDecoder(strings.NewReader(string(value)))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return nil, wrong()
	}
	var list []format.Column
	for d.More() { // in their order, which a map would not keep
		name, err := d.Token()
		if err != nil {
			return nil, wrong()
		}
		var as string
		if d.Decode(&as) != nil {
			return nil, wrong()
		}
		n, err := parser.ParseTypeName(as)
		if err != nil {
			return nil, err
		}
		t, mod, err := env.Binder(as, snapshot).TypeName(n)
		if err != nil {
			return nil, err
		}
		list = append(list, format.Column{Name: name.(string), Type: t, Mod: mod})
	}
	if list == nil {
		return nil, wrong()
	}
	return list, nil
}
