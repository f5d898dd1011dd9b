package offline

import (
	"cmp"
	"context"
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/internal/ctype"
	"datapunk/kv"
	"datapunk/server/config"
	"datapunk/types"
	"datapunk/types/collate"
)

// Bootstrap makes the databases and roles of a new node, as initdb does.
func Bootstrap(ctx context.Context, db kv.DB, catalog *store.Store, locale desc.Database) error {
	t, end := kv.Begin(db, kv.TxnOptions{})
	defer end()
	template := []desc.Grant{{Grantor: desc.Superuser, Privileges: desc.Connect},
		{Grantee: desc.Superuser, Grantor: desc.Superuser, Privileges: desc.Create | desc.Temporary | desc.Connect}}
	database := func(oid types.OID, name string) *desc.Database {
		d := locale
		d.OID, d.Name, d.Owner, d.ASCIICase = oid, name, desc.Superuser, true
		return &d
	}
	first, empty := database(desc.TemplateDatabase, "template1"), database(desc.EmptyDatabase, "template0")
	first.Template, empty.Template, empty.NoConnect = true, true, true
	first.Grants, empty.Grants = template, template
	own := func() []desc.Object {
		return []desc.Object{
			&desc.Schema{OID: types.Public, Name: "public", Owner: system.DatabaseOwner,
				Grants: []desc.Grant{{Grantee: system.DatabaseOwner, Grantor: system.DatabaseOwner, Privileges: desc.Usage | desc.Create},
					{Grantor: system.DatabaseOwner, Privileges: desc.Usage}}},
			&desc.Extension{OID: system.PLpgSQL, Name: "plpgsql", Owner: desc.Superuser, Schema: types.PgCatalog, Version: "1.0"},
		}
	}
	shared := []desc.Object{first, empty, database(desc.PostgresDatabase, "postgres"),
		&desc.Role{OID: desc.Superuser, Name: "postgres", Superuser: true, CreateRole: true, CreateDB: true, Login: true, Replication: true, BypassRLS: true}}
	for _, role := range system.PredefinedRoles() {
		shared = append(shared, role)
	}
	objects := map[types.OID][]desc.Object{0: shared, desc.TemplateDatabase: own(), desc.EmptyDatabase: own(), desc.PostgresDatabase: own()}
	if err := catalog.Bootstrap(ctx, t, objects); err != nil {
		return err
	}
	_, err := t.Commit(ctx)
	return err
}

// InitialLocale returns a database that has only the locale for a new directory.
func InitialLocale(o config.Options) (desc.Database, error) {
	d := desc.Database{Collate: "C", Ctype: "C.UTF-8"}
	var set collate.Set
	var ok bool
	switch o.LocaleProvider {
	case "", "libc":
		if set, ok = collate.LibcSet(cmp.Or(o.Locale, "C")); set != collate.CodePoints || ctype.OfLibc(o.Locale) == ctype.ASCII {
			d.Collate, d.Ctype = o.Locale, o.Locale
		}
	case "icu":
		set, ok = collate.ICUSet(o.Locale)
		ok = ok && o.Locale != ""
	default:
		return d, fmt.Errorf("the locale provider must be libc or icu, not %q", o.LocaleProvider)
	}
	if !ok {
		return d, fmt.Errorf("unknown locale %q: use a name such as en_US.UTF-8, or en-US with the provider icu", o.Locale)
	}
	d.Collation = types.OID(set)
	return d, nil
}

// CheckLocale fails if the options name another locale than the one with which the directory was created.
func CheckLocale(catalog *store.Store, o config.Options, locale desc.Database) error {
	if o.Locale == "" {
		return nil
	}
	shared, err := catalog.Latest(0)
	if err != nil {
		return err
	}
	if d, ok := shared.Get(desc.ClassDatabase, desc.EmptyDatabase).(*desc.Database); ok &&
		collate.Set(d.Collation).Locale() != collate.Set(locale.Collation).Locale() {
		return fmt.Errorf("the directory was not created with locale %q: omit it, and use CREATE DATABASE with LOCALE", o.Locale)
	}
	return nil
}
