// Package extscript implements CREATE EXTENSION and ALTER EXTENSION UPDATE: it runs an extension's scripts and records its member
// objects.
package extscript

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/format"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	ExtensionSession ext.Session

	DDL func(ctx context.Context, w catalog.Writer) *ddl.Executor
	// RunScript runs statements under temporary settings (name=value), as another role unless that is nil.
	RunScript func(ctx context.Context, sql string, list []parser.Statement, settings []string, as *desc.Role) error
}

// Installer installs and updates extensions for one session.
type Installer struct {
	env     *Env
	running *script // or nil
}

// New returns the Installer of a session.
func New(env *Env) Installer { return Installer{env: env} }

// Name returns the extension whose script is running, or "".
func (in *Installer) Name() string {
	if in.running == nil {
		return ""
	}
	return in.running.Name
}

// RunsServerScript reports whether a script is running that comes from the server's files, rather than from a user through pg_tle.
func (in *Installer) RunsServerScript() bool { return in.running != nil && !in.running.stored }

// Observe makes the objects that x creates members of the extension whose script is running, if any.
func (in *Installer) Observe(x *ddl.Executor) *ddl.Executor {
	run := in.running
	x.Made = func(id desc.ID) bool { return run != nil && slices.Contains(run.created, id) }
	if run != nil {
		x.Writer, x.Extension = collector{x.Writer, run}, run.OID
	}
	return x
}

// Scripts run as ordinary statements in the caller's transaction. The objects that they create become members of the extension.

// script is a running extension script.
type script struct {
	*desc.Extension
	created []desc.ID
	stored  bool // in the database
}

// collector records the objects that a script creates.
type collector struct {
	catalog.Writer
	to *script
}

func (c collector) Put(ctx context.Context, o desc.Object) error {
	if id := o.ID(); isDirectMember(o) && c.Snapshot().Get(id.Class, id.OID) == nil {
		c.to.created = append(c.to.created, id)
	}
	return c.Writer.Put(ctx, o)
}

// isDirectMember reports whether an object is an extension member itself, rather than through its table.
func isDirectMember(o desc.Object) bool {
	switch o := o.(type) {
	case *desc.Relation:
		return o.Index == nil
	case *desc.StatisticsObject:
		return false
	case *desc.Type, *desc.Function, *desc.Operator, *desc.Cast, *desc.OperatorClass, *desc.OperatorFamily, *desc.Schema, *desc.EventTrigger, desc.PlacedObject,
		*desc.ForeignWrapper, *desc.ForeignServer, *desc.AccessMethod:
		return true
	}
	return false
}

// controlPath returns where extensions are looked for.
func (in *Installer) controlPath() ext.Path {
	return ext.ParsePath(setting.ExtensionControlPath.In(in.env))
}

// find reads the control file of an extension on that path, or else of one that is stored in the database or in a package.
func (in *Installer) find(name string) (*ext.Control, error) {
	snapshot, err := in.env.Catalog()
	if err != nil {
		return nil, err
	}
	c, err := append(in.controlPath(), ext.StoredPath(snapshot)...).Find(name)
	if pgerr.Is(err, pgerr.FeatureNotSupported) {
		return in.findPackaged(name)
	}
	return c, err
}

// Create runs CREATE EXTENSION.
func (in *Installer) Create(ctx context.Context, w catalog.Writer, u *logical.CreateExtension) error {
	if w.Snapshot().Find(desc.Lookup{Class: desc.ClassExtension, Name: u.Name}) != nil {
		if u.IfNotExists {
			e := pgerr.Newf(pgerr.DuplicateObject, "extension \"%s\" already exists, skipping", u.Name)
			e.Severity = "NOTICE"
			in.env.Notice(e)
			return nil
		}
		return pgerr.Newf(pgerr.DuplicateObject, "extension \"%s\" already exists", u.Name)
	}
	if in.running != nil {
		return pgerr.New(pgerr.FeatureNotSupported, "nested CREATE EXTENSION is not supported")
	}
	return in.install(ctx, w, u, nil)
}

// install creates an extension. parents are the extensions that require it.
func (in *Installer) install(ctx context.Context, w catalog.Writer, u *logical.CreateExtension, parents []string) error {
	if u.Name == "plpgsql" { // it was dropped
		return in.env.DDL(ctx, w).AddExtension(&desc.Extension{OID: system.PLpgSQL, Name: u.Name, Owner: in.env.User.OID, Schema: types.PgCatalog, Version: "1.0"}, "")
	}
	c, err := in.find(u.Name)
	if err == nil && c.Module != "" && ext.Find(u.Name) != nil && len(c.Versions()) == 0 { // a control file without scripts
		c, err = ext.ParsePath("$system").Find(u.Name)
	}
	// PostgreSQL's own files may be on the path, but their library cannot be loaded.
	if own := system.AvailableExtension(u.Name); own != nil && (err != nil || c.Module != "") {
		if u.Version != "" && u.Version != own.Version {
			return pgerr.Newf(pgerr.InvalidParameterValue, "extension \"%s\" has no installation script nor update path for version \"%s\"", u.Name, u.Version)
		}
		schema, err := in.targetSchema(ctx, w, u.Schema, &ext.Control{})
		if err != nil {
			return err
		}
		return in.env.DDL(ctx, w).AddBuiltinExtension(schema, own)
	}
	if err != nil {
		return err
	}
	version := u.Version
	if version == "" {
		version = in.defaultVersion(c)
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
	schema, err := in.targetSchema(ctx, w, u.Schema, c)
	if err != nil {
		return err
	}
	requires, err := in.required(ctx, w, c, u, append(parents, u.Name))
	if err != nil {
		return err
	}
	super, err := in.mayInstall(w.Snapshot(), c, "create")
	if err != nil {
		return err
	}
	e := &desc.Extension{Name: u.Name, Owner: in.env.User.OID, Schema: schema, Version: steps[0], Settled: !c.Relocatable, Requires: requires,
		NoRelocate: c.NoRelocate, NoDefaultGrants: true}
	if object.OnDemand(u.Name) && super {
		e.Owner = desc.Superuser
	}
	if err := in.env.DDL(ctx, w).AddExtension(e, c.Comment); err != nil {
		return err
	}
	if err := in.runScript(ctx, w, c, e, "", steps[0], super); err != nil {
		return err
	}
	if err := in.updateExtension(ctx, w, c, e.OID, steps[1:]); err != nil {
		return err
	}
	return in.migrate(ctx, w, e.OID, true)
}

// targetSchema finds the schema for an extension's objects: the one given, or that of the control file, which is created if need be,
// or the first of the search path.
func (in *Installer) targetSchema(ctx context.Context, w catalog.Writer, given string, c *ext.Control) (types.OID, error) {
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
	if fixed := c.Schema; fixed != "" {
		if oid := find(fixed); oid != 0 {
			return oid, nil
		}
		if err := in.env.DDL(ctx, w).Run(&logical.CreateSchema{Name: fixed, Owner: in.env.User.OID}); err != nil {
			return 0, err
		}
		if e := ext.Find(c.Name); e != nil && e.InternalSchema {
			schema := *w.Snapshot().Schema(find(fixed))
			schema.Grants = nil // no default privileges
			return schema.OID, w.Put(ctx, &schema)
		}
		return find(fixed), nil
	}
	for _, oid := range in.env.SearchPath(w.Snapshot(), false) {
		if oid != in.env.TempSchema(w.Snapshot().Schema) {
			return oid, nil
		}
	}
	return 0, pgerr.New(pgerr.InvalidSchemaName, "no schema has been selected to create in")
}

// required finds the extensions that another requires, or creates them with CASCADE.
func (in *Installer) required(ctx context.Context, w catalog.Writer, c *ext.Control, u *logical.CreateExtension, parents []string) ([]types.OID, error) {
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
			in.env.Notice(e)
			if err := in.install(ctx, w, &logical.CreateExtension{Name: name, Schema: u.Schema, Cascade: true}, parents); err != nil {
				return nil, err
			}
		}
		list = append(list, w.Snapshot().Find(named).ID().OID)
	}
	return list, nil
}

// mayInstall checks the privilege to run an extension's scripts. super is set if a trusted extension has to run as the bootstrap
// superuser.
func (in *Installer) mayInstall(snapshot catalog.Snapshot, c *ext.Control, verb string) (super bool, err error) {
	if !c.Superuser || in.env.Superuser() {
		return false, nil
	}
	database, _ := snapshot.Get(desc.ClassDatabase, in.env.Database.OID).(*desc.Database)
	if (c.Trusted || object.OnDemand(c.Name)) && privilege.Database(database).Allows(snapshot, in.env.User.OID, desc.Create) == nil {
		return true, nil
	}
	e := pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to %s extension \"%s\"", verb, c.Name)
	if c.Trusted {
		return false, e.WithHint("Must have CREATE privilege on current database to %s this extension.", verb)
	}
	return false, e.WithHint("Must be superuser to %s this extension.", verb)
}

// Update runs ALTER EXTENSION UPDATE.
func (in *Installer) Update(ctx context.Context, w catalog.Writer, u *logical.UpdateExtension) error {
	e, _ := w.Snapshot().Find(desc.Lookup{Class: desc.ClassExtension, Name: u.Name}).(*desc.Extension)
	if e == nil {
		return ddl.ErrChanged
	}
	if in.running != nil {
		return pgerr.New(pgerr.FeatureNotSupported, "nested ALTER EXTENSION is not supported")
	}
	if !privilege.Inherits(w.Snapshot(), in.env.User.OID, e.Owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of extension %s", e.Name)
	}
	to := u.Version
	c, err := in.find(u.Name)
	if own := system.AvailableExtension(u.Name); own != nil || u.Name == "plpgsql" {
		c, err = &ext.Control{Name: u.Name, Default: e.Version}, nil // of these there is one version
	}
	if err != nil {
		return err
	}
	if to == "" {
		to = in.defaultVersion(c)
	}
	if to == e.Version {
		n := pgerr.Newf(pgerr.SuccessfulCompletion, "version \"%s\" of extension \"%s\" is already installed", to, e.Name)
		n.Severity = "NOTICE"
		in.env.Notice(n)
		return nil
	}
	steps := c.Update(e.Version, to)
	if steps == nil {
		return pgerr.Newf(pgerr.InvalidParameterValue, "extension \"%s\" has no update path from version \"%s\" to version \"%s\"", e.Name, e.Version, to)
	}
	return in.updateExtension(ctx, w, c, e.OID, steps)
}

// updateExtension runs the scripts that lead from version to version.
func (in *Installer) updateExtension(ctx context.Context, w catalog.Writer, c *ext.Control, oid types.OID, steps []string) error {
	for _, to := range steps {
		of, err := c.Of(to)
		if err != nil {
			return err
		}
		requires, err := in.required(ctx, w, of, &logical.CreateExtension{}, nil)
		if err != nil {
			return err
		}
		super, err := in.mayInstall(w.Snapshot(), of, "update")
		if err != nil {
			return err
		}
		from := ""
		if err := in.env.DDL(ctx, w).ChangeExtension(oid, func(e *desc.Extension) error {
			from, e.Version, e.Settled, e.Requires = e.Version, to, !of.Relocatable, requires
			e.NoRelocate = of.NoRelocate
			return nil
		}); err != nil {
			return err
		}
		e := w.Snapshot().Get(desc.ClassExtension, oid).(*desc.Extension)
		if err := in.runScript(ctx, w, of, e, from, to, super); err != nil {
			return err
		}
	}
	return nil
}

var echo = regexp.MustCompile(`(?m)^\\echo.*$`)

var marker = regexp.MustCompile(`@ext[\w:-]+@`)

const quotingCharacters = `"$'\`

// breaksQuoting reports whether the name that replaces a marker could end a literal of the script (CVE-2023-39417).
func breaksQuoting(script, marker, name string) bool {
	return strings.Contains(script, marker) && strings.ContainsAny(name, quotingCharacters)
}

func invalidCharacter(where string) error {
	return pgerr.Newf(pgerr.InvalidTextRepresentation, `invalid character in extension %s: must not contain any of "%s"`, where, quotingCharacters)
}

// runScript runs one install or update script and adds the objects that it creates to the extension.
func (in *Installer) runScript(ctx context.Context, w catalog.Writer, c *ext.Control, e *desc.Extension, from, to string, super bool) error {
	text, err := c.Script(from, to)
	if err != nil {
		return err
	}
	return in.runText(ctx, w, c, e, text, super)
}

func (in *Installer) runText(ctx context.Context, w catalog.Writer, c *ext.Control, e *desc.Extension, text string, super bool) error {
	text = echo.ReplaceAllString(text, "")
	if breaksQuoting(text, "@extowner@", in.env.User.Name) {
		return invalidCharacter("owner")
	}
	text = strings.ReplaceAll(text, "@extowner@", format.QuoteIdent(in.env.User.Name))
	home := format.QuoteIdent(w.Snapshot().Schema(e.Schema).Name)
	if !c.Relocatable {
		if breaksQuoting(text, "@extschema@", w.Snapshot().Schema(e.Schema).Name) {
			return invalidCharacter(`"` + e.Name + `" schema`)
		}
		text = strings.ReplaceAll(text, "@extschema@", home)
	}
	for _, oid := range e.Requires {
		other := w.Snapshot().Get(desc.ClassExtension, oid).(*desc.Extension)
		marker, schema := "@extschema:"+other.Name+"@", w.Snapshot().Schema(other.Schema).Name
		if breaksQuoting(text, marker, schema) {
			return invalidCharacter(`"` + other.Name + `" schema`)
		}
		text = strings.ReplaceAll(text, marker, format.QuoteIdent(schema))
	}
	if c.Module != "" {
		text = strings.ReplaceAll(text, "MODULE_PATHNAME", c.Module)
	}
	statements, err := parser.Parse(text)
	if err != nil {
		return err
	}
	path := []string{home}
	for _, oid := range e.Requires {
		other := w.Snapshot().Get(desc.ClassExtension, oid).(*desc.Extension)
		if name := format.QuoteIdent(w.Snapshot().Schema(other.Schema).Name); other.Schema != types.PgCatalog && !slices.Contains(path, name) {
			path = append(path, name)
		}
	}
	settings := []string{"check_function_bodies=off", "search_path=" + strings.Join(path, ", ") + ", pg_temp"}
	if level := setting.ClientMinMessages.In(in.env); level != "warning" && level != "error" {
		settings = append(settings, "client_min_messages=warning")
	}
	var as *desc.Role
	if super {
		as = w.Snapshot().Role(desc.Superuser)
	}
	run := &script{Extension: e, stored: !ext.Bundled(e.Name) && system.StoredFiles(w.Snapshot())[e.Name] != nil}
	in.running = run
	defer func() { in.running = nil }()
	if err := in.env.RunScript(ctx, text, statements, settings, as); err != nil {
		return err
	}
	in.running = nil
	return in.env.DDL(ctx, w).ChangeExtension(e.OID, func(e *desc.Extension) error {
		e.Members = slices.DeleteFunc(append(e.Members, run.created...), func(id desc.ID) bool { return w.Snapshot().Get(id.Class, id.OID) == nil })
		e.Tables = slices.DeleteFunc(e.Tables, func(t desc.DumpedTable) bool { return w.Snapshot().Relation(t.Relation) == nil })
		return nil
	})
}

// DumpTable implements pg_extension_config_dump.
func (in *Installer) DumpTable(table types.OID, condition string) error {
	const name = "pg_extension_config_dump"
	if in.running == nil {
		return pgerr.Newf(pgerr.FeatureNotSupported, "%s() can only be called from an SQL script executed by CREATE EXTENSION", name)
	}
	w, err := in.env.CatalogWriter()
	if err != nil {
		return err
	}
	r := w.Snapshot().Relation(table)
	if r == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "OID %d does not refer to a table", table)
	}
	if e := system.ExtensionOf(w.Snapshot(), r.ID()); !slices.Contains(in.running.created, r.ID()) && (e == nil || e.OID != in.running.OID) {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" is not a member of the extension being created", r.Name)
	}
	return in.env.DDL(in.env.Context(), w).ChangeExtension(in.running.OID, func(e *desc.Extension) error {
		e.Tables = slices.DeleteFunc(e.Tables, func(t desc.DumpedTable) bool { return t.Relation == table })
		e.Tables = append(e.Tables, desc.DumpedTable{Relation: table, Condition: condition})
		return nil
	})
}

// Available returns the rows of the functions about extensions that could be installed.
func (in *Installer) Available(source string) [][]any {
	versions := source == "pg_available_extension_versions"
	rows := [][]any{{"plpgsql", "1.0", "PL/pgSQL procedural language"}}
	if versions {
		rows = [][]any{{"plpgsql", "1.0", true, true, false, "pg_catalog", nil, "PL/pgSQL procedural language"}}
	}
	for _, c := range in.offered() {
		if !versions {
			rows = append(rows, []any{c.Name, ext.NullIf(in.defaultVersion(c), ""), ext.NullIf(c.Comment, "")})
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
			rows = append(rows, []any{c.Name, v, of.Superuser, of.Trusted, of.Relocatable, ext.NullIf(of.Schema, ""), requires, ext.NullIf(of.Comment, "")})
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

// UpdatePaths returns the rows of pg_extension_update_paths.
func (in *Installer) UpdatePaths(name string) ([][]any, error) {
	if name == "plpgsql" || system.AvailableExtension(name) != nil {
		return nil, nil // there is one version
	}
	c, err := in.find(name)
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
