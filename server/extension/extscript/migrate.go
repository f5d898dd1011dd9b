package extscript

import (
	"cmp"
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/clusterversion"
	"datapunk/server/cluster/upgrade"
	"datapunk/types"
)

// kindsVersion is the cluster version from which all nodes have the object kinds of this binary. A new kind raises it.
const kindsVersion = clusterversion.Previous

// knownMigrations counts the first migrations of a registered extension that all nodes know. It is -1 if they lack the object kinds.
func knownMigrations(h ext.Host, e *desc.Extension) (n int) {
	if h == nil || ext.ClusterVersion(h).Active < kindsVersion {
		return -1
	}
	for n < len(ext.Find(e.Name).Migrations) && ext.ClusterVersion(h).Active >= cmp.Or(upgrade.Migration(e.Name, n+1).Since(), clusterversion.Current) {
		n++
	}
	return n
}

// upgraded reports whether all nodes know the migrations and object kinds of a registered extension.
func upgraded(h ext.Host, e *desc.Extension) bool {
	return knownMigrations(h, e) == len(ext.Find(e.Name).Migrations)
}

func needsMigration(c catalog.Snapshot, e *desc.Extension) bool {
	registered := ext.Find(e.Name)
	if registered == nil || len(registered.Migrations)+len(registered.Kinds) == 0 {
		return false
	}
	setup, _ := object.Setup(c, e)
	return e.Migrations < len(registered.Migrations) || setup != ""
}

// migrate runs the pending ext.Extension.Migrations, and adds what the extension's object kinds need. During a rolling upgrade it
// runs those of the previous release, whose dumps need their tables.
func (in *Installer) migrate(ctx context.Context, w catalog.Writer, oid types.OID) error {
	current := func() *desc.Extension { e, _ := w.Snapshot().Get(desc.ClassExtension, oid).(*desc.Extension); return e }
	if err := w.Lock(ctx, desc.ID{Class: desc.ClassExtension, OID: oid}); err != nil {
		return err
	}
	e := current()
	if e == nil || !needsMigration(w.Snapshot(), e) {
		return nil
	}
	known := knownMigrations(in.env.ExtensionSession.Host(), e)
	if known < 0 {
		return nil
	}
	c, err := ext.ParsePath("$system").Find(e.Name)
	migrations := ext.Find(e.Name).Migrations[:known]
	for i := e.Migrations; i < len(migrations) && err == nil; i++ {
		err = in.runText(ctx, w, c, current(), migrations[i], true)
	}
	if err != nil {
		return err
	}
	setup, replaced := object.Setup(w.Snapshot(), current())
	if err := in.runText(ctx, w, c, current(), setup, true); err != nil {
		return err
	}
	initial := e.Initial
	return in.env.DDL(ctx, w).ChangeExtension(oid, func(e *desc.Extension) error {
		// What a migration has granted or revoked on users' objects is not initial: dumps would omit their privileges.
		e.Initial = slices.DeleteFunc(e.Initial, func(g desc.InitialGrants) bool {
			return !slices.Contains(e.Members, desc.ID{Class: g.On.Class, OID: g.On.OID}) &&
				!slices.ContainsFunc(initial, func(old desc.InitialGrants) bool { return old.On == g.On })
		})
		e.Migrations = max(e.Migrations, len(migrations))
		e.Tables = slices.DeleteFunc(e.Tables, func(t desc.DumpedTable) bool { return slices.Contains(replaced, t.Relation) })
		return nil
	})
}
