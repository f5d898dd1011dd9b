package datapunk

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// databaseTimeout limits the checks of one database.
const databaseTimeout = 10 * time.Second

// problem is an ext.Problem in some database.
type problem struct {
	ext.Problem
	database types.OID
}

func unchecked(kind string, database types.OID, err error) problem {
	return problem{ext.Problem{Kind: kind, Name: kind, State: "could not be checked", Detail: ext.ErrorText(err),
		Hint: "Resolve the other problems, and check again."}, database}
}

// objectRows returns the rows of datapunk.health for the jobs and objects of all databases.
func objectRows(s ext.Session) (rows []ext.Row, err error) {
	c, err := s.Host().Catalog(s.Database().Name)
	if err != nil {
		return nil, err
	}
	list := jobProblems(s, c)
	if list == nil {
		rows = append(rows, ext.Row{"jobs", "ok", "none is failing", ""})
	}
	for _, db := range engine.HostOf(s.Host()).Catalogs().Databases(hasChecks) {
		list = append(list, databaseProblems(s, db)...)
	}
	for _, p := range list {
		if db, exists := c.Get(desc.ClassDatabase, p.database).(*desc.Database); exists {
			rows = append(rows, p.row(c, s.User().OID, db))
		}
	}
	return rows, nil
}

// hasChecks reports whether an idle database has to be loaded for its health.
func hasChecks(_ *desc.Database, m *store.Summary) bool {
	return m.Subscriptions || m.Dataflows || m.HasExtension(func(installed *desc.Extension) bool {
		e := ext.Find(installed.Name)
		return e != nil && (e.Health != nil || e.Kinds != nil)
	})
}

// row shows a role what it may know of a problem.
func (p problem) row(c catalog.Snapshot, role types.OID, db *desc.Database) ext.Row {
	owns := privilege.Inherits(c, role, p.Owner)
	monitors := privilege.Inherits(c, role, system.ReadAllStats)
	if !owns && !monitors || privilege.Database(catalog.RootOf(c, db)).Allows(c, role, desc.Connect) != nil {
		p.Name, owns = "an object", false
	}
	detail := fmt.Sprintf("%s %s in database %s", p.Name, cmp.Or(p.State, "has a problem"), db.Name)
	if !owns || role != p.Owner && privilege.Masked(c, role) {
		p.Hint = "Its owner or a superuser sees more."
	} else if p.Detail != "" {
		detail += ": " + p.Detail
	}
	state := "warning"
	if p.Failing {
		state = "failing"
	}
	return ext.Row{p.Kind, state, detail, cmp.Or(p.Hint, "Repair or drop it.")}
}

const subscriptionProblems = `SELECT s.subname, subowner, srrelid::regclass::text
	FROM pg_subscription s JOIN pg_stat_subscription_stats e ON e.subid = s.oid JOIN pg_subscription_rel ON srsubid = s.oid
	WHERE subenabled AND sync_error_count > 0 AND srsubstate IN ('i', 'd')`

// uncopiedTables lists the tables that subscriptions fail to copy.
func uncopiedTables(s ext.Session) (list []ext.Problem, err error) {
	if c, err := s.Catalog(); err != nil || c.Count(desc.ClassSubscribedTable) == 0 {
		return nil, err
	}
	rows, err := s.System(subscriptionProblems)
	for _, r := range rows {
		list = append(list, ext.Problem{Kind: "subscriptions", Name: r.Text(0), Owner: types.OID(r.Int(1)), State: "has had errors",
			Detail: "it has not yet copied " + r.Text(2), Hint: "The server log has the error. Fix the connection or the conflicting row."})
	}
	return list, err
}

// databaseProblems calls the Health hooks in a read-only session of a database. One that fails does not affect the others.
func databaseProblems(caller ext.Session, db *desc.Database) (list []problem) {
	if db.NoConnect || db.Template {
		return nil
	}
	ctx, cancel := context.WithTimeout(background.Mark(caller.Context()), databaseTimeout)
	defer cancel()
	check := func(s ext.Session, name string, hook func(ext.Session) ([]ext.Problem, error)) {
		var found []ext.Problem
		if err := s.Try(func() (err error) { found, err = hook(s); return err }); err != nil {
			list = append(list, unchecked(name, db.OID, err))
		}
		for _, p := range found {
			list = append(list, problem{p, db.OID})
		}
	}
	err := ext.WithSession(ctx, caller.Host(), ext.Login{Database: db.Name, Application: "health", Local: true}, func(s ext.Session) error {
		if err := s.Env().Settings.Set("lock_timeout", "1s", false); err != nil {
			return err
		}
		check(s, "subscriptions", uncopiedTables)
		for _, e := range ext.All() {
			if e.Health != nil {
				check(s, e.Name, e.Health)
			}
		}
		return nil
	})
	if err != nil && !pgerr.Is(err, pgerr.InvalidCatalogName) {
		list = append(list, unchecked("objects", db.OID, err))
	}
	return list
}
