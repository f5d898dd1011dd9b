package pg_tle

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// stored is an extension that is being changed, as it was before the change. It may have no files.
type stored struct {
	s       ext.Session
	catalog catalog.Snapshot
	name    string
	files   []string
}

// apply checks the caller's privileges, locks the extension that args[0] names, and runs an action as pgtle_admin.
func apply(s ext.Session, args ext.Row, required int, act action) (err error) {
	e := &stored{s: s, name: args.Text(0)}
	if e.catalog, err = s.Catalog(); err != nil {
		return err
	}
	admin, ok := s.Env().Names.RoleOID("pgtle_admin")
	if !ok || !privilege.Inherits(e.catalog, s.User().OID, admin) {
		return pgerr.New(pgerr.InsufficientPrivilege, `must have the privileges of role "pgtle_admin" to manage stored extensions`)
	}
	if at := slices.Index(args[:required], nil); at >= 0 {
		return pgerr.Newf(pgerr.NullValueNotAllowed, "argument %d must not be null", at+1)
	}
	if err := checkName("extension", e.name); err != nil {
		return err
	}
	if _, err := s.System("SELECT pg_advisory_xact_lock($1::int, hashtext($2))", desc.ClassExtension, e.name); err != nil {
		return err
	}
	if e.catalog, err = s.Catalog(); err != nil {
		return err
	}
	for _, f := range system.StoredFiles(e.catalog)[e.name] {
		e.files = append(e.files, f.Name)
	}
	if s.Superuser() { // after pg_restore --no-owner, pgtle_admin does not own the files
		for _, file := range e.files {
			if err := e.run("ALTER FUNCTION %s OWNER TO pgtle_admin", file); err != nil {
				return err
			}
		}
	}
	return s.As(admin, func() error { return act(e, args[1:]) })
}

// checkName checks a part of a file's name.
func checkName(kind, name string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@.+-"
	if strings.Trim(name, allowed) != "" || strings.Contains("-"+name+"-", "--") {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid %s name: %q", kind, name).
			WithDetail(`Names consist of letters, digits and "_@.+", with single hyphens between them.`)
	}
	return nil
}

// scriptName returns the file that installs a version, or that updates one to another.
func (e *stored) scriptName(versions ext.Row) (string, error) {
	file := e.name
	for i := range versions {
		if err := checkName("extension version", versions.Text(i)); err != nil {
			return "", err
		}
		file += "--" + versions.Text(i)
	}
	return file + ".sql", nil
}

// run runs a statement whose first placeholder is the function of a file.
func (e *stored) run(statement, file string, more ...any) error {
	tle := e.catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: "pg_tle"}).(*desc.Extension)
	function := ext.QuoteName(e.catalog.Schema(tle.Schema).Name) + "." + ext.QuoteName(file) + "()"
	_, err := e.s.Run(ext.Query{SQL: fmt.Sprintf(statement, append([]any{function}, more...)...)})
	return err
}

func (e *stored) write(file, text string) error {
	if len(file) > 63 {
		return pgerr.Newf(pgerr.NameTooLong, "file name %q is longer than 63 bytes", file)
	}
	if strings.Contains(text+"$", ext.StoredQuote) {
		return pgerr.Newf(pgerr.InvalidParameterValue, "an extension must not contain %s", ext.StoredQuote)
	}
	return e.run("CREATE OR REPLACE FUNCTION %s RETURNS text LANGUAGE sql AS %s", file, ext.QuoteLiteral("SELECT "+ext.StoredQuote+text+ext.StoredQuote))
}

func (e *stored) control() (*ext.Control, error) {
	if e.files == nil {
		return nil, pgerr.Newf(pgerr.NoDataFound, "extension %q is not installed", e.name)
	}
	return ext.StoredPath(e.catalog).Find(e.name)
}

func (e *stored) writeControl(c *ext.Control) error {
	escape := strings.NewReplacer(`'`, `''`, `\`, `\\`, "\n", " ").Replace
	text := fmt.Sprintf("default_version = '%s'\ncomment = '%s'\nrelocatable = false\nsuperuser = false\ntrusted = false\nrequires = '%s'\n",
		escape(c.Default), escape(c.Comment), escape(strings.Join(c.Requires, ",")))
	if c.Schema != "" {
		text += "schema = '" + escape(c.Schema) + "'\n"
	}
	return e.write(e.name+".control", text)
}

// remove drops files, unless a dump of the database could then not be restored.
func (e *stored) remove(files ...string) error {
	for _, file := range files {
		if err := e.run("DROP FUNCTION %s", file); err != nil {
			return err
		}
	}
	after, err := e.s.Catalog()
	if err != nil {
		return err
	}
	created, ok := after.Find(desc.Lookup{Class: desc.ClassExtension, Name: e.name}).(*desc.Extension)
	if !ok || ext.Bundled(e.name) {
		return nil
	}
	if c, err := ext.StoredPath(after).Find(e.name); err != nil || !c.Installable(created.Version) || !c.Installable(c.Default) {
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot uninstall scripts that extension %q needs", e.name).WithHint("Use DROP EXTENSION first.")
	}
	return nil
}
