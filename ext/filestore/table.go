package filestore

import (
	"cmp"
	"net/http"
	"slices"

	"datapunk/ext"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/remote"
	"datapunk/internal/pgerr"
	"datapunk/internal/s3"
	"datapunk/internal/setting"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// ForScan returns the store of a foreign table. Access to local files is checked when the table is defined, HTTP is used as the
// server's owner, and S3 as the role whose user mapping applies.
func ForScan(env *function.Env, r fdw.Request) (*remote.Store, ext.Host, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, nil, err
	}
	own, err := s.Files(env.Context)
	if err != nil {
		return nil, nil, err
	}
	host, disk := s.Host(), files.Disk{Dir: setting.DataDirectory.In(env.Settings), Interrupt: env.Interrupt, Spooler: own.(*remote.Store).Spooler}
	return &remote.Store{Spooler: disk.Spooler, Interrupt: env.Interrupt,
		Local: func() (files.Store, error) { return disk, nil },
		HTTP:  func() (*http.Client, error) { return host.HTTPClient(r.Table.Server.Owner) },
		S3:    func(url string) (*s3.Endpoint, error) { return FindEndpoint(host, snapshot, r.User, url) },
	}, host, nil
}

// Table is a foreign table that is read as by a function read_FORMAT.
type Table struct {
	Pattern  string
	function string
	options  format.Options
}

// ParseTable checks the options of such a table.
func ParseTable(options fdw.Options) (*Table, error) {
	o := format.Options{}
	for _, option := range options {
		o[option.Name] = option.Value
	}
	name := cmp.Or(o["format"], "auto")
	t, f := &Table{o["filename"], "read_" + name, o}, files.Reader("read_"+name)
	if f == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "format \"%s\" not recognized", name)
	}
	if err := o.Check("format "+name, append(files.OptionsOf(f), "format", "filename_column")); err != nil {
		e := pgerr.Of(err)
		e.Code = pgerr.FdwInvalidOptionName
		return nil, e
	}
	if t.Pattern == "" {
		return nil, pgerr.New(pgerr.FdwDynamicParameterValueNeeded, "option \"filename\" is required")
	}
	o["filename"] = cmp.Or(o["filename_column"], "false")
	delete(o, "filename_column")
	delete(o, "format")
	return t, nil
}

// Scan reads the requested columns, which are found by name.
func (t *Table) Scan(env *function.Env, store files.Store, r fdw.Request) (fdw.Rows, error) {
	request := format.Request{Columns: []format.Column{}, Options: t.options, Values: env.Format, Interrupt: env.Interrupt}
	for _, c := range r.Table.Columns {
		if len(c.Options) > 0 {
			return nil, pgerr.Unsupported("column option %s with this format", c.Options[0].Name)
		}
		request.Columns = append(request.Columns, format.Column{Name: c.Name, Type: c.Type, Mod: c.Mod})
	}
	table, err := files.Open(store, t.function, []string{t.Pattern}, request)
	if err != nil {
		return nil, err
	}
	s := &files.Scanner{Table: table, Columns: slices.Clone(r.Columns)}
	for _, c := range r.Conditions {
		s.Conditions = append(s.Conditions, format.Condition{Column: c.Column, Op: c.Op, Value: c.Value})
	}
	return s, nil
}
