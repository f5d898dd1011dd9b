package object

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/sql/mention"
)

// followShared handles the names of roles and tablespaces, which the objects of any database may have stored.
func followShared(s ext.Session, c *ext.DDLCommand) (err error) {
	for _, id := range c.Changed {
		if id.Class != desc.ClassRole && id.Class != desc.ClassTablespace {
			continue
		}
		switch from, to := mention.NameOf(c.Before, id).Name, mention.NameOf(c.After, id).Name; {
		case from == "" || from == to:
		case id.Class == desc.ClassTablespace:
			err = checkOtherDatabases(s, c, "tablespace", from, true, func(r row) bool {
				return slices.ContainsFunc(r.References, func(ref ext.Reference) bool {
					return ref.Form == ext.TablespaceName && Field(r.values, ref.Column) == from
				})
			})
		case to != "":
			err = renameOwner(s, c, from, to)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// renameOwner follows a role that is stored by name. Otherwise the next role of that name would run the old one's code.
func renameOwner(s ext.Session, c *ext.DDLCommand, from, to string) error {
	owned, foundHere := func(r row) bool { return r.ownerIsName() && r.values[r.Owner] == from }, false
	err := Source{Session: s, Catalog: c.After}.eachWithRole(func(_ *Object, r row) error {
		if !owned(r) {
			return nil
		}
		values := maps.Clone(r.values)
		values[r.Owner], foundHere = to, true
		return r.update(s, values)
	})
	if err != nil {
		return err
	}
	return checkOtherDatabases(s, c, "role", from, !foundHere, owned) // no other database would be a better place
}

// checkOtherDatabases refuses, or warns of, a statement that leaves an old name in objects which it cannot change. Branches only get
// the warning, since their jobs do not run.
func checkOtherDatabases(s ext.Session, c *ext.DDLCommand, noun, name string, refuse bool, uses func(row) bool) error {
	catalogs := engine.HostOf(s.Host()).Catalogs()
	for _, database := range catalogs.Databases(func(_ *desc.Database, m *store.Summary) bool { return m.HasExtension(Roles{}.HasKinds) }) {
		in, err := catalogs.Latest(database.OID)
		if err != nil || database.OID == c.After.Database() { // an error means that it is being created or dropped
			continue
		}
		all, err := Source{Session: s, Catalog: in}.List()
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(o *Object) bool { return slices.ContainsFunc(o.rows(), uses) })
		if i < 0 {
			continue
		}
		e := pgerr.Newf(pgerr.DependentObjectsStillExist, "%s in database \"%s\" still names the %s \"%s\"", indefinite(all[i].Kind.Name), database.Name, noun, name)
		if refuse && database.Root == 0 && s.Setting(FollowNames) == "on" {
			return e.WithHint("Run the statement in that database, or set %s to off.", FollowNames)
		}
		notify(s, "WARNING", "%s", e.Message)
	}
	return nil
}
