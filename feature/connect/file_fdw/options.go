package file_fdw

import (
	"path/filepath"
	"slices"
	"strings"

	"datapunk/executor/copyio"
	ingest "datapunk/ingest/files"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

var validOptions = map[fdw.Object][]string{
	fdw.OfTable:  {"filename", "program", "format", "header", "delimiter", "quote", "escape", "null", "encoding"},
	fdw.OfColumn: {"force_not_null", "force_null"},
}

// newerOptions are the table options of PostgreSQL 16 and later, which the hint of PostgreSQL 15 does not list.
var newerOptions = []string{"default", "on_error", "log_verbosity", "reject_limit"}

// sourceRoles maps the options that name a source to the role needed to set them.
var sourceRoles = map[string]string{"filename": "pg_read_server_files", "program": "pg_execute_server_program"}

// Validate sees all options after any change, so altering any option of a table needs the role for its source.
func (wrapper) Validate(env *function.Env, object fdw.Object, options fdw.Options) error {
	if object == fdw.OfTable && usesReader(options) {
		return validateReader(env, options)
	}
	hasSource := false
	for _, o := range options {
		var err error
		switch {
		case object == fdw.OfTable && slices.Contains(newerOptions, o.Name):
		case !slices.Contains(validOptions[object], o.Name):
			err = invalidOption(o.Name, validOptions[object])
		case object == fdw.OfColumn:
			_, err = boolOption(options, o.Name)
		case sourceRoles[o.Name] == "":
		case hasSource:
			err = pgerr.New(pgerr.SyntaxError, "conflicting or redundant options")
		default:
			hasSource, err = true, checkSource(env, o)
		}
		if err != nil {
			return err
		}
	}
	if object != fdw.OfTable {
		return nil
	}
	_, err := copyOptions(&fdw.Table{Options: options})
	return err
}

func invalidOption(name string, valid []string) error {
	e := pgerr.Newf(pgerr.FdwInvalidOptionName, "invalid option \"%s\"", name)
	if valid == nil {
		return e.WithHint("There are no valid options in this context.")
	}
	return e.WithHint("Valid options in this context are: %s", strings.Join(valid, ", "))
}

func checkSourceRole(names function.Names, option string) error {
	role, _ := names.RoleOID(sourceRoles[option])
	if has, _, err := names.Has(names.CurrentUserOID(), "role", role, 0, "USAGE"); has || err != nil {
		return err
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege,
		"only superuser or a role with privileges of the %s role may specify the %s option of a file_fdw foreign table", sourceRoles[option], option)
}

func boolOption(options fdw.Options, name string) (bool, error) {
	value, set := options.Get(name)
	switch value = strings.ToLower(value); {
	case value == "true" || value == "on":
		return true, nil
	case value == "false" || value == "off" || !set:
		return false, nil
	}
	return false, pgerr.Newf(pgerr.SyntaxError, "%s requires a Boolean value", name)
}

// allOptions includes those of the wrapper and server, which can have some only if the wrapper has no validator.
func allOptions(t *fdw.Table) fdw.Options {
	return slices.Concat(t.WrapperOptions, t.ServerOptions, t.Options)
}

// copyOptions translates the options of a table and its columns to those of COPY FROM.
func copyOptions(t *fdw.Table) (*copyio.Options, error) {
	var list []copyio.Option
	hasSource := false
	for _, o := range allOptions(t) {
		if sourceRoles[o.Name] != "" && !hasSource {
			hasSource = true
		} else {
			list = append(list, copyio.Option{Name: o.Name, Value: o.Value})
		}
	}
	for _, name := range validOptions[fdw.OfColumn] {
		option := copyio.Option{Name: name}
		for _, c := range t.Columns {
			if on, err := boolOption(c.Options, name); err != nil {
				return nil, err
			} else if on {
				option.Columns = append(option.Columns, c.Name)
			}
		}
		if option.Columns != nil {
			list = append(list, option)
		}
	}
	options, err := copyio.ReadOptions(list)
	if err == nil && !hasSource {
		return nil, pgerr.New(pgerr.FdwDynamicParameterValueNeeded, "either filename or program is required for file_fdw foreign tables")
	}
	return options, err
}

// source is a file name or a shell command.
type source struct {
	name    string
	program bool
}

func sourceOf(t *fdw.Table) source {
	for _, o := range allOptions(t) {
		if sourceRoles[o.Name] != "" {
			return source{o.Value, o.Name == "program"}
		}
	}
	return source{}
}

// path resolves a relative file name against the data directory.
func (s source) path(env *function.Env) string {
	if s.name == "" || filepath.IsAbs(s.name) || ingest.Scheme(s.name) != "" {
		return s.name
	}
	return filepath.Join(setting.DataDirectory.In(env.Settings), s.name)
}
