package cron

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
)

// followDatabase is the DDL hook. A job stores the name of its database, and a statement cannot change the rows of another
// database. So the jobs of a renamed one are updated once the statement has committed.
func followDatabase(s ext.Session, c *ext.DDLCommand) error {
	renames := slices.ContainsFunc(c.Changed, func(id desc.ID) bool {
		before, after := databaseName(c.Before, id), databaseName(c.After, id)
		return before != "" && after != "" && before != after
	})
	if !renames || s.Setting(object.FollowNames) != "on" {
		return nil
	}
	ctx, h, here, after := context.WithoutCancel(s.Context()), s.Host(), s.Database().Name, c.After
	committed, err := h.Catalog(here)
	s.OnCommit(func() {
		if err := renameDatabases(ctx, h, here, committed, after); err != nil {
			h.Logf("the cron jobs of a renamed database have kept its old name: %v", err)
		}
	})
	return err
}

// databaseName returns "" unless a catalog has a database with an ID.
func databaseName(c catalog.Snapshot, id desc.ID) string {
	if d, ok := c.Get(id.Class, id.OID).(*desc.Database); ok {
		return d.Name
	}
	return ""
}

// renameDatabases gives jobs the present names of their databases, all in one statement, since a transaction may swap names. It
// does nothing for a rename that a later one has followed. Jobs are stored in their database, or in cron.database_name.
func renameDatabases(ctx context.Context, h ext.Host, via string, before, after catalog.Snapshot) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	now, err := h.Catalog(via)
	if err != nil {
		return err
	}
	renamed, homes := map[string]string{}, []string{h.Setting("cron.database_name")}
	for d := range before.All(desc.ClassDatabase) {
		old, name := databaseName(before, d.ID()), databaseName(now, d.ID())
		if name != "" && name != databaseName(after, d.ID()) {
			return nil
		} else if name != "" && name != old {
			renamed[old], homes = name, append(homes, name)
		}
	}
	names, _ := json.Marshal(renamed) // strings can be encoded
	slices.Sort(homes)
	for _, home := range slices.Compact(homes) {
		if c, err := h.Catalog(home); err != nil || c.Find(desc.Lookup{Class: desc.ClassExtension, Name: "pg_cron"}) == nil {
			continue
		}
		if err := ext.WithSession(ctx, h, ext.Login{Database: home, Application: "pg_cron scheduler"}, func(s ext.Session) error {
			_, err := s.System("UPDATE cron.job SET database = $1::text::jsonb ->> database WHERE $1::text::jsonb ? database", string(names))
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// warnOfRestored tells a script of pg_dump which of its jobs will not run. Dumps have the rows as pg_cron's do, so --no-owner
// does not apply to them, and no job is given to the restoring role.
func warnOfRestored(s ext.Session) error {
	if s.Setting("check_function_bodies") != "off" || s.Setting("row_security") != "off" {
		return nil
	}
	rows, err := s.System(`SELECT jobid, database, username, username IN (SELECT rolname::text FROM pg_roles),
		database IN (SELECT datname::text FROM pg_database) FROM cron.job WHERE active ORDER BY 1`)
	for _, r := range rows {
		var j job
		var hasRole, hasDatabase bool
		if err := r.Scan(&j.id, &j.database, &j.user, &hasRole, &hasDatabase); err != nil {
			return err
		}
		var e *pgerr.Error
		switch {
		case !hasRole:
			e = pgerr.Newf(pgerr.Warning, "cron job %d does not run, since role \"%s\" does not exist", j.id, j.user)
		case !hasDatabase || !reaches(s.Host(), s.Database().Name, j.database):
			e = pgerr.Newf(pgerr.Warning, "cron job %d does not run, since it belongs to database \"%s\"", j.id, j.database)
		default:
			continue
		}
		e.Severity = "WARNING"
		s.Notice(e.WithHint("Give it a database and a username with cron.alter_job."))
	}
	return err
}
