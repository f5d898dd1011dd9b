package extscript

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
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

// canMigrate reports whether all nodes know a pending migration of a registered extension, or all its migrations and object kinds.
func canMigrate(h ext.Host, e *desc.Extension) bool {
	known := knownMigrations(h, e)
	return known > e.Migrations || known == len(ext.Find(e.Name).Migrations)
}

func needsMigration(c catalog.Snapshot, e *desc.Extension) bool {
	registered := ext.Find(e.Name)
	if registered == nil || len(registered.Migrations)+len(registered.Kinds) == 0 {
		return false
	}
	setup, _ := object.Setup(c, e)
	return e.Migrations < len(registered.Migrations) || setup != ""
}

// The lines that ext.Extension.Migrations describes.
const (
	applyDefinitions = "-- APPLY DEFINITIONS\n"
	beginDefinitions = "-- BEGIN DEFINITIONS\n"
	endDefinitions   = "-- END DEFINITIONS\n"
)

var createDefinition = regexp.MustCompile(`\bCREATE (FUNCTION|PROCEDURE|VIEW)\b`)

// withDefinitions returns the scripts that run pending migrations. If one of those applies the definitions, they become one script.
func withDefinitions(c *ext.Control, version string, pending []string) ([]string, error) {
	if !slices.ContainsFunc(pending, func(m string) bool { return strings.Contains(m, applyDefinitions) }) {
		return pending, nil
	}
	script, err := c.Script("", version)
	if err != nil {
		return nil, err
	}
	_, script, _ = strings.Cut(script, beginDefinitions)
	definitions, _, found := strings.Cut(script, endDefinitions)
	if !found {
		return nil, pgerr.Newf(pgerr.InvalidObjectDefinition, "the script of extension \"%s\" has no section of definitions", c.Name)
	}
	var first, last []string
	for _, migration := range pending {
		before, after, _ := strings.Cut(migration, applyDefinitions)
		first, last = append(first, before), append(last, after)
	}
	first = append(first, createDefinition.ReplaceAllString(definitions, "CREATE OR REPLACE $1"))
	return []string{strings.Join(append(first, last...), "\n;\n")}, nil
}

// migrate runs the pending ext.Extension.Migrations, and adds what the extension's object kinds need. During a rolling upgrade it
// runs those of the previous release, whose dumps need their tables. installing is set if the extension's script has just run.
func (in *Installer) migrate(ctx context.Context, w catalog.Writer, oid types.OID, installing bool) error {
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
	var scripts []string
	if registered := ext.Find(e.Name); err == nil && e.Migrations < known && !(installing && registered.ScriptIsCurrent) {
		scripts, err = withDefinitions(c, e.Version, registered.Migrations[e.Migrations:known])
	}
	for i := 0; i < len(scripts) && err == nil; i++ {
		err = in.runText(ctx, w, c, current(), scripts[i], true)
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
		e.Migrations = max(e.Migrations, known)
		e.Tables = slices.DeleteFunc(e.Tables, func(t desc.DumpedTable) bool { return slices.Contains(replaced, t.Relation) })
		return nil
	})
}
