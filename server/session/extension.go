package session

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/setting"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// An extension is what its scripts make. They run as other statements do, in the transaction of the one that asks for them;
// only, what they make is noted and becomes the extension's own.

// script is that of an extension under way.
type script struct {
	*desc.Extension
	made []desc.ID
}

// collector notes what a script makes.
type collector struct {
	catalog.Writer
	to *script
}

func (c collector) Put(ctx context.Context, o desc.Object) error {
	if id := o.ID(); ownMember(o) && c.Snapshot().Get(id.Class, id.OID) == nil {
		c.to.made = append(c.to.made, id)
	}
	return c.Writer.Put(ctx, o)
}

// ownMember tells the objects that belong to an extension by themselves, and not by their table, say.
func ownMember(o desc.Object) bool {
	switch o := o.(type) {
	case *desc.Relation:
		return o.Index == nil
	case *desc.StatisticsObject:
		return false
	case *desc.Type, *desc.Function, *desc.Operator, *desc.Cast, *desc.OperatorClass, *desc.OperatorFamily, *desc.Schema, *desc.EventTrigger, desc.PlacedObject:
		return true
	}
	return false
}

// extensions are where extensions are looked for.
func (s *Session) extensions() ext.Path { return ext.ParsePath(knob.ExtensionControlPath.In(s)) }

func (s *Session) createExtension(ctx context.Context, w catalog.Writer, u *logical.CreateExtension) error {
	if w.Snapshot().Find(desc.Lookup{Class: desc.ClassExtension, Name: u.Name}) != nil {
		if u.IfNotExists {
			e := pgerr.Newf(pgerr.DuplicateObject, "extension \"%s\" already exists, skipping", u.Name)
			e.Severity = "NOTICE"
			s.notice(e)
			return nil
		}
		return pgerr.Newf(pgerr.DuplicateObject, "extension \"%s\" already exists", u.Name)
	}
	if s.script != nil {
		return pgerr.New(pgerr.FeatureNotSupported, "nested CREATE EXTENSION is not supported")
	}
	return s.install(ctx, w, u, nil)
}

// install makes an extension; parents are those for which it is made.
func (s *Session) install(ctx context.Context, w catalog.Writer, u *logical.CreateExtension, parents []string) error {
	if u.Name == "plpgsql" { // it was dropped
		return s.ddl(ctx, w).AddExtension(&desc.Extension{OID: system.PLpgSQL, Name: u.Name, Owner: s.user.OID, Schema: types.PgCatalog, Version: "1.0"}, "")
	}
	c, err := s.extensions().Find(u.Name)
	// PostgreSQL's own files may be on the path, but their library cannot be loaded.
	if own := system.AvailableExtension(u.Name); own != nil && (err != nil || c.Module != "") {
		if u.Version != "" && u.Version != own.Version {
			return pgerr.Newf(pgerr.InvalidParameterValue, "extension \"%s\" has no installation script nor update path for version \"%s\"", u.Name, u.Version)
		}
		schema, err := s.homeOf(ctx, w, u.Schema, "")
		if err != nil {
			return err
		}
		return s.ddl(ctx, w).AddOwn(schema, own)
	}
	if err != nil {
		return err
	}
	version := u.Version
	if version == "" {
		version = c.Default
	}
	if version == "" {
		return pgerr.New(pgerr.InvalidParameterValue, "version to install must be specified")
	}
	steps, err := c.Installation(version)
	if err != nil {
		return err
	}
	if c, err = c.Of(steps[0]); err != nil {
		return err
	}
	if c.Schema != "" && u.Schema != "" && c.Schema != u.Schema {
		return pgerr.Newf(pgerr.FeatureNotSupported, "extension \"%s\" must be installed in schema \"%s\"", c.Name, c.Schema)
	}
	schema, err := s.homeOf(ctx, w, u.Schema, c.Schema)
	if err != nil {
		return err
	}
	requires, err := s.required(ctx, w, c, u, append(parents, u.Name))
	if err != nil {
		return err
	}
	super, err := s.mayInstall(w.Snapshot(), c, "create")
	if err != nil {
		return err
	}
	e := &desc.Extension{Name: u.Name, Owner: s.user.OID, Schema: schema, Version: steps[0], Settled: !c.Relocatable, Requires: requires}
	if err := s.ddl(ctx, w).AddExtension(e, c.Comment); err != nil {
		return err
	}
	if err := s.runScript(ctx, w, c, e, "", steps[0], super); err != nil {
		return err
	}
	return s.updateExtension(ctx, w, c, e.OID, steps[1:])
}

// homeOf finds the schema for an extension's objects: the one given, or that of the control file, which is made if need be,
// or the first of the search path.
func (s *Session) homeOf(ctx context.Context, w catalog.Writer, given, fixed string) (types.OID, error) {
	find := func(name string) types.OID {
		if o := w.Snapshot().Find(desc.Lookup{Class: desc.ClassSchema, Name: name}); o != nil {
			return o.ID().OID
		}
		return 0
	}
	if given != "" {
		if oid := find(given); oid != 0 {
			return oid, nil
		}
		return 0, pgerr.Newf(pgerr.InvalidSchemaName, "schema \"%s\" does not exist", given)
	}
	if fixed != "" {
		if oid := find(fixed); oid != 0 {
			return oid, nil
		}
		if err := s.ddl(ctx, w).Run(&logical.CreateSchema{Name: fixed, Owner: s.user.OID}); err != nil {
			return 0, err
		}
		return find(fixed), nil
	}
	for _, oid := range s.searchPath(w.Snapshot(), false) {
		if oid != s.temporary(w.Snapshot().Schema) {
			return oid, nil
		}
	}
	return 0, pgerr.New(pgerr.InvalidSchemaName, "no schema has been selected to create in")
}

// required finds the extensions that another requires, or makes them with CASCADE.
func (s *Session) required(ctx context.Context, w catalog.Writer, c *ext.Control, u *logical.CreateExtension, parents []string) ([]types.OID, error) {
	var list []types.OID
	for _, name := range c.Requires {
		named := desc.Lookup{Class: desc.ClassExtension, Name: name}
		if w.Snapshot().Find(named) == nil {
			switch {
			case !u.Cascade:
				return nil, pgerr.Newf(pgerr.UndefinedObject, "required extension \"%s\" is not installed", name).
					WithHint("Use CREATE EXTENSION ... CASCADE to install required extensions too.")
			case slices.Contains(parents, name):
				return nil, pgerr.Newf(pgerr.InvalidRecursion, "cyclic dependency detected between extensions \"%s\" and \"%s\"", name, c.Name)
			}
			e := pgerr.Newf(pgerr.SuccessfulCompletion, "installing required extension \"%s\"", name)
			e.Severity = "NOTICE"
			s.notice(e)
			if err := s.install(ctx, w, &logical.CreateExtension{Name: name, Schema: u.Schema, Cascade: true}, parents); err != nil {
				return nil, err
			}
		}
		list = append(list, w.Snapshot().Find(named).ID().OID)
	}
	return list, nil
}

// mayInstall checks that the user may run an extension's scripts; super: as a superuser, since it is trusted.
func (s *Session) mayInstall(snapshot catalog.Snapshot, c *ext.Control, verb string) (super bool, err error) {
	if !c.Superuser || s.superuser() {
		return false, nil
	}
	database, _ := snapshot.Get(desc.ClassDatabase, s.database.OID).(*desc.Database)
	if c.Trusted && privilege.Database(database).Allows(snapshot, s.user.OID, desc.Create) == nil {
		return true, nil
	}
	e := pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to %s extension \"%s\"", verb, c.Name)
	if c.Trusted {
		return false, e.WithHint("Must have CREATE privilege on current database to %s this extension.", verb)
	}
	return false, e.WithHint("Must be superuser to %s this extension.", verb)
}

// alterExtension makes another version of an extension.
func (s *Session) alterExtension(ctx context.Context, w catalog.Writer, u *logical.UpdateExtension) error {
	e, _ := w.Snapshot().Find(desc.Lookup{Class: desc.ClassExtension, Name: u.Name}).(*desc.Extension)
	if e == nil {
		return ddl.ErrChanged
	}
	if s.script != nil {
		return pgerr.New(pgerr.FeatureNotSupported, "nested ALTER EXTENSION is not supported")
	}
	if !privilege.Inherits(w.Snapshot(), s.user.OID, e.Owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of extension %s", e.Name)
	}
	to := u.Version
	c, err := s.extensions().Find(u.Name)
	if own := system.AvailableExtension(u.Name); own != nil || u.Name == "plpgsql" {
		c, err = &ext.Control{Name: u.Name, Default: e.Version}, nil // of these there is one version
	}
	if err != nil {
		return err
	}
	if to == "" {
		to = c.Default
	}
	if to == e.Version {
		n := pgerr.Newf(pgerr.SuccessfulCompletion, "version \"%s\" of extension \"%s\" is already installed", to, e.Name)
		n.Severity = "NOTICE"
		s.notice(n)
		return nil
	}
	steps := c.Update(e.Version, to)
	if steps == nil {
		return pgerr.Newf(pgerr.InvalidParameterValue, "extension \"%s\" has no update path from version \"%s\" to version \"%s\"", e.Name, e.Version, to)
	}
	return s.updateExtension(ctx, w, c, e.OID, steps)
}

// updateExtension runs the scripts that lead from version to version.
func (s *Session) updateExtension(ctx context.Context, w catalog.Writer, c *ext.Control, oid types.OID, steps []string) error {
	for _, to := range steps {
		of, err := c.Of(to)
		if err != nil {
			return err
		}
		requires, err := s.required(ctx, w, of, &logical.CreateExtension{}, nil)
		if err != nil {
			return err
		}
		super, err := s.mayInstall(w.Snapshot(), of, "update")
		if err != nil {
			return err
		}
		from := ""
		if err := s.ddl(ctx, w).ChangeExtension(oid, func(e *desc.Extension) error {
			from, e.Version, e.Settled, e.Requires = e.Version, to, !of.Relocatable, requires
			return nil
		}); err != nil {
			return err
		}
		e := w.Snapshot().Get(desc.ClassExtension, oid).(*desc.Extension)
		if err := s.runScript(ctx, w, of, e, from, to, super); err != nil {
			return err
		}
	}
	return nil
}

var echo = regexp.MustCompile(`(?m)^\\echo.*$`)

// runScript runs the script of an extension that makes a version of it, and gives the extension what came of it.
func (s *Session) runScript(ctx context.Context, w catalog.Writer, c *ext.Control, e *desc.Extension, from, to string, super bool) error {
	text, err := c.Script(from, to)
	if err != nil {
		return err
	}
	text = echo.ReplaceAllString(text, "")
	text = strings.ReplaceAll(text, "@extowner@", format.QuoteIdent(s.user.Name))
	home := format.QuoteIdent(w.Snapshot().Schema(e.Schema).Name)
	if !c.Relocatable {
		text = strings.ReplaceAll(text, "@extschema@", home)
	}
	if c.Module != "" {
		text = strings.ReplaceAll(text, "MODULE_PATHNAME", c.Module)
	}
	statements, err := parser.Parse(text)
	if err != nil {
		return err
	}
	path := home
	for _, oid := range e.Requires {
		other := w.Snapshot().Get(desc.ClassExtension, oid).(*desc.Extension)
		if name := format.QuoteIdent(w.Snapshot().Schema(other.Schema).Name); other.Schema != types.PgCatalog && !strings.Contains(path, name) {
			path += ", " + name
		}
	}
	settings := []string{"check_function_bodies=off", "search_path=" + path + ", pg_temp"}
	if loudness(knob.ClientMinMessages.In(s)) < loudness("warning") {
		settings = append(settings, "client_min_messages=warning")
	}
	user, acting, around := s.user, s.acting, s.env.Context
	defer func() { s.user, s.acting, s.script, s.env.Context = user, acting, nil, around }()
	for _, setting := range settings {
		restore, err := s.override(setting)
		if err != nil {
			return err
		}
		defer restore()
	}
	if super {
		if s.user = w.Snapshot().Role(desc.Superuser); s.acting == "" {
			s.acting = asDefiner
		}
	}
	run := &script{Extension: e}
	s.script, s.env.Context = run, ctx
	for i := range statements {
		if err := s.runPart(text, &statements[i]); err != nil {
			return err
		}
	}
	s.script = nil
	return s.ddl(ctx, w).ChangeExtension(e.OID, func(e *desc.Extension) error {
		e.Members = slices.DeleteFunc(append(e.Members, run.made...), func(id desc.ID) bool { return w.Snapshot().Get(id.Class, id.OID) == nil })
		e.Tables = slices.DeleteFunc(e.Tables, func(t desc.DumpedTable) bool { return w.Snapshot().Relation(t.Relation) == nil })
		return nil
	})
}

// runPart runs a statement of a script, whose rows nobody gets.
func (s *Session) runPart(text string, st *parser.Statement) error {
	r, err := (&inner{s: s, p: &Prepared{sql: text, statement: st}}).Start(nil)
	if err != nil {
		return err
	}
	_, err = r.Fetch(0, func(*vector.Batch) error { return nil })
	return r.Close(err)
}

// DumpTable is pg_extension_config_dump.
func (x state) DumpTable(table types.OID, condition string) error {
	s := x.s
	const name = "pg_extension_config_dump"
	if s.script == nil {
		return pgerr.Newf(pgerr.FeatureNotSupported, "%s() can only be called from an SQL script executed by CREATE EXTENSION", name)
	}
	w, err := s.changes()
	if err != nil {
		return err
	}
	r := w.Snapshot().Relation(table)
	if r == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "OID %d does not refer to a table", table)
	}
	if e := system.ExtensionOf(w.Snapshot(), r.ID()); !slices.Contains(s.script.made, r.ID()) && (e == nil || e.OID != s.script.OID) {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" is not a member of the extension being created", r.Name)
	}
	return s.ddl(s.env.Context, w).ChangeExtension(s.script.OID, func(e *desc.Extension) error {
		e.Tables = slices.DeleteFunc(e.Tables, func(t desc.DumpedTable) bool { return t.Relation == table })
		e.Tables = append(e.Tables, desc.DumpedTable{Relation: table, Condition: condition})
		return nil
	})
}

// availableExtensions are the rows of the functions about extensions that could be installed.
func (s *Session) availableExtensions(source string) [][]any {
	versions := source == "pg_available_extension_versions"
	rows := [][]any{{"plpgsql", "1.0", "PL/pgSQL procedural language"}}
	if versions {
		rows = [][]any{{"plpgsql", "1.0", true, true, false, "pg_catalog", nil, "PL/pgSQL procedural language"}}
	}
	for _, c := range s.extensions().All() {
		if !versions {
			rows = append(rows, []any{c.Name, orNothing(c.Default), orNothing(c.Comment)})
			continue
		}
		for _, v := range c.Versions() {
			of, err := c.Of(v)
			if err != nil || !c.Installable(v) {
				continue
			}
			var requires any
			if len(of.Requires) > 0 {
				requires = of.Requires
			}
			rows = append(rows, []any{c.Name, v, of.Superuser, of.Trusted, of.Relocatable, orNothing(of.Schema), requires, orNothing(of.Comment)})
		}
	}
	for _, e := range system.Extensions {
		if slices.ContainsFunc(rows, func(row []any) bool { return row[0] == e.Name }) {
			continue
		}
		if versions {
			rows = append(rows, []any{e.Name, e.Version, true, true, true, nil, nil, e.Comment})
		} else {
			rows = append(rows, []any{e.Name, e.Version, e.Comment})
		}
	}
	return rows
}

// updatePaths are the rows of pg_extension_update_paths.
func (s *Session) updatePaths(name string) ([][]any, error) {
	if name == "plpgsql" || system.AvailableExtension(name) != nil {
		return nil, nil // there is one version
	}
	c, err := s.extensions().Find(name)
	if err != nil {
		return nil, err
	}
	var rows [][]any
	for _, from := range c.Versions() {
		for _, to := range c.Versions() {
			if from == to {
				continue
			}
			var path any
			if steps := c.Update(from, to); steps != nil {
				path = strings.Join(append([]string{from}, steps...), "--")
			}
			rows = append(rows, []any{from, to, path})
		}
	}
	return rows, nil
}

// installed tells whether the database has an extension.
func (s *Session) installed(extension string) bool {
	snapshot, err := s.snapshot()
	return err == nil && snapshot.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) != nil
}

// DefineSettings makes the settings of all extensions known, once, before any session begins.
var DefineSettings = sync.OnceFunc(func() {
	var list []setting.Setting
	about := map[string]setting.Description{}
	for _, s := range ext.Settings() {
		of, _, _ := strings.Cut(s.Name, ".")
		list = append(list, setting.Setting{Name: s.Name, Kind: setting.KindNamed(s.Kind), Default: s.Default, Min: s.Min, Max: s.Max, Options: s.Options,
			Context: setting.Context(cmp.Or(s.Context, string(setting.User))), Extension: of})
		about[s.Name] = setting.Description{Category: "Customized Options", Short: s.About, Extra: s.More}
	}
	setting.Define(list, about)
})
