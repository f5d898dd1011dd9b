package object

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/sql/mention"
	"datapunk/types"
)

const library = "datapunk_objects"

func init() {
	text := func(name, comment string) ext.Parameter {
		return ext.Parameter{Name: name, Type: types.Text, Required: true, Comment: comment}
	}
	kind, name := text("kind", "As in datapunk.objects."), text("name", "As in datapunk.objects.")
	grant := []ext.Parameter{kind, name, text("privilege", "SELECT to see and dump it, or USAGE to run, pause and resume it."), text("grantee", "A role, or public.")}
	ext.Register(ext.Extension{Name: library, Views: []ext.View{objectsView, kindsView, parametersView}, Health: orphans, Utility: restoreLabels,
		Functions: function.Table{"dump_objects": {Set: startDump}, "restore_objects": ext.Trigger(restoreBatch)},
		Settings: []ext.Setting{{Name: FollowNames, Kind: "bool", Default: "on",
			About: "Lets the names in alerts, workflows and other objects follow renames, and restrict drops."}},
		BuiltinFunctions: []ext.BuiltinFunction{
			{OID: 15934, Name: "define_object", Grantee: ext.Public, Impl: ext.Function(define),
				Comment: "Creates or changes an object from its printed definition. It is for the database's owner.",
				Parameters: []ext.Parameter{kind, {Name: "properties", Type: types.JSONB, Required: true, Comment: "An object of strings."},
					{Name: "parts", Type: types.JSONB, Comment: "Steps, grants and the like."}}},
			{OID: 15935, Name: "drop_object", Grantee: ext.Public, Impl: ext.Function(drop), Comment: "Drops an object, but none of its tables.",
				Parameters: []ext.Parameter{kind, name}},
			{OID: 15936, Name: "alter_object_owner", Grantee: ext.Public, Impl: ext.Function(alterOwner), Comment: "Gives an object to another role.",
				Parameters: []ext.Parameter{kind, name, text("owner", "A role that the caller can become.")}},
			{OID: 15937, Name: "grant_object", Grantee: ext.Public, Parameters: grant, Comment: "Grants a privilege on an object.",
				Impl: ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setGrant(s, args, true) })},
			{OID: 15938, Name: "revoke_object", Grantee: ext.Public, Parameters: grant, Comment: "Revokes a privilege on an object.",
				Impl: ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setGrant(s, args, false) })},
			{OID: 15896, Name: "pause_object", Grantee: ext.Public, Parameters: []ext.Parameter{kind, name}, Comment: "Stops what an object does in the background.",
				Impl: ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setPaused(s, args, true) })},
			{OID: 15897, Name: "resume_object", Grantee: ext.Public, Parameters: []ext.Parameter{kind, name}, Comment: "Continues a paused object.",
				Impl: ext.Function(func(s ext.Session, args ext.Row) (any, error) { return nil, setPaused(s, args, false) })},
		}})
}

var objectsView = ext.View{OID: 15930, Name: "objects", Grantee: ext.Public, Rows: objectRows,
	Comment: "The pipelines, policies, jobs and other objects of features that the current role owns or has a privilege on.",
	Columns: []ext.Column{
		{Name: "kind", Type: types.Text, Comment: "Such as pipeline or retention policy."},
		{Name: "name", Type: types.Text, Comment: "Unique within the kind. A policy has the name of its table."},
		{Name: "owner", Type: types.Text, Comment: "The role that it runs as. Null if that was dropped."},
		{Name: "privileges", Type: types.BuiltinNamed("_text"), Comment: "Grants, as role=privilege."},
		{Name: "depends_on", Type: types.BuiltinNamed("_text"), Comment: "The relations, columns, routines and other objects that it refers to."},
		{Name: "definition", Type: types.Text, Comment: "The statement that creates it."},
		{Name: "state", Type: types.Text, Comment: "active, idle, paused, failing, firing, or stalled if its job may not run. Null if it does nothing in the background."},
		{Name: "job_id", Type: types.Int8, Comment: "As in datapunk.jobs, among those of the kind's extension. Null if it can have no job of its own."}}}

func objectRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	src, err := Current(s)
	if err != nil {
		return nil, err
	} else if src.View, err = s.Store().View(s.Context()); err != nil {
		return nil, err
	}
	defer src.View.Close()
	all, err := src.List()
	if err != nil {
		return nil, err
	}
	states := newStates(src)
	for _, o := range all {
		var row ext.Row
		if o.Visible(s) {
			row = src.rowOf(o)
		} else if o.granted(s.User().OID, usagePrivilege) {
			row = append(src.rowOf(o)[:4], nil, nil)
		} else {
			continue
		}
		state, err := states.of(o)
		if err != nil {
			return nil, err
		}
		rows = append(rows, append(row, ext.NullIf(state, ""), o.jobID()))
	}
	queried, err := src.queriedRows()
	rows = append(rows, queried...)
	slices.SortStableFunc(rows, func(a, b ext.Row) int {
		return cmp.Or(cmp.Compare(a.Text(0), b.Text(0)), cmp.Compare(a.Text(1), b.Text(1)))
	})
	return rows, err
}

func (src Source) roleName(role types.OID) any {
	return ext.NullIf(mention.NameOf(src.Catalog, desc.ID{Class: desc.ClassRole, OID: role}).Name, "")
}

func (src Source) rowOf(o *Object) ext.Row {
	var grants, uses []string
	for _, r := range o.grants() {
		if grantee, named := r.withNames(r.values, src.Catalog)["grantee"]; grantee != "" || !named {
			grants = append(grants, cmp.Or(grantee, "public")+"="+r.values["privilege"])
		}
	}
	uses = sliceutil.Map(o.Dependencies(), func(d Dependency) string { return describe(src.Catalog, d.ID) })
	return ext.Row{o.Kind.Name, o.Name, src.roleName(o.Owner), arrayOf(grants), arrayOf(uses), ext.NullIf(o.Definition(), "")}
}

// arrayOf returns the literal of a sorted array without duplicates.
func arrayOf(texts []string) string {
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	for i, text := range texts {
		texts[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
	}
	return "{" + strings.Join(texts, ",") + "}"
}

// declaration finds a kind among all extensions, or returns nil.
func declaration(kind string) (extension string, _ *ext.ObjectKind) {
	for _, e := range ext.All() {
		if i := slices.IndexFunc(e.Kinds, func(k ext.ObjectKind) bool { return k.Name == kind && !k.Internal }); i >= 0 {
			return e.Name, &e.Kinds[i]
		}
	}
	return "", nil
}

func find(s ext.Session, kind, name string) (*Object, error) {
	if _, declared := declaration(kind); declared == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized kind of object \"%s\"", kind)
	} else if declared.Query != "" {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "objects of kind \"%s\" have the owner and the privileges of their tables", kind)
	}
	src, err := Current(s)
	if err != nil {
		return nil, err
	}
	all, err := src.objects(kindNamed(src.Catalog, kind))
	if i := slices.IndexFunc(all, func(o *Object) bool { return o.Name == name }); i >= 0 {
		return all[i], err
	}
	return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "%s \"%s\" does not exist", kind, name))
}

// findOwned returns the object that the first two arguments name.
func findOwned(s ext.Session, args ext.Row) (*Object, error) {
	o, err := find(s, args.Text(0), args.Text(1))
	if err != nil {
		return nil, err
	}
	return o, o.checkOwner(s)
}

func drop(s ext.Session, args ext.Row) (any, error) {
	if _, k := declaration(args.Text(0)); k != nil && k.Query != "" && k.Drop != nil {
		r, err := findQueried(s, k, args.Text(1))
		if err != nil {
			return nil, err
		}
		return nil, k.Drop(s, r)
	}
	o, err := find(s, args.Text(0), args.Text(1))
	if err != nil {
		return nil, err
	} else if err := o.checkDrop(s); err != nil {
		return nil, err
	}
	return nil, o.Drop(s)
}

func alterOwner(s ext.Session, args ext.Row) (any, error) {
	o, err := findOwned(s, args)
	if err != nil {
		return nil, err
	} else if o.Kind.Root.Owner == "" {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "%s has no owner of its own", indefinite(o.Kind.Name)).WithHint("If it has a table, use ALTER TABLE.")
	}
	owner, err := roleNamed(o.Kind.catalog, args.Text(2))
	if err != nil {
		return nil, err
	}
	return nil, o.giveTo(s, o.rows()[0], owner)
}

// orphans reports the objects whose owner or relation an earlier version has dropped.
func orphans(s ext.Session) (problems []ext.Problem, err error) {
	all, err := List(s)
	for _, o := range all {
		p := ext.Problem{Kind: o.Kind.Name, Name: o.Name, Owner: o.Owner}
		if o.Kind.catalog.Role(o.Owner) == nil {
			p.State, p.Hint = "has lost its owner", "Call datapunk.alter_object_owner or datapunk.drop_object."
		} else if column := o.missingRelation(); column != "" {
			p.State, p.Hint = "has lost its "+column, "Call datapunk.drop_object."
		} else {
			continue
		}
		problems = append(problems, p)
	}
	return problems, err
}
