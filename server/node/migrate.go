package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/server/extension/extscript"
)

// migrationRest is the pause after a failed migration, as a multiple of its duration. It limits the time for which one holds locks.
const migrationRest = 10

// failedMigration is an extension whose latest migration has failed, or lacks its schema.
type failedMigration struct {
	database, extension string
	takenSchema         string
	code                pgerr.Code
	logged              []pgerr.Code
	retry               time.Time
}

func (s *service) failedMigrations() []failedMigration {
	if list := s.migrations.Load(); list != nil {
		return *list
	}
	return nil
}

// migrateExtensions updates what earlier versions have stored for extensions. It visits all databases each time, since a branch of
// an old commit or a restored database brings the old state back.
func (s *service) migrateExtensions(ctx context.Context) {
	var failed []failedMigration
	if shared, err := s.engine.Catalog.Latest(0); err == nil && !s.engine.Follows() {
		for o := range shared.All(desc.ClassDatabase) {
			failed = append(failed, s.migrateDatabase(ctx, o.(*desc.Database))...)
		}
	}
	s.migrations.Store(&failed)
}

// startupMigrationTimeout limits how long migrations delay the start. Those that remain run in the background.
const startupMigrationTimeout = 30 * time.Second

// runRequiredMigrations migrates the extensions before clients connect, if one of them would refuse to work until then.
func (s *service) runRequiredMigrations(ctx context.Context) {
	shared, err := s.engine.Catalog.Latest(0)
	if err != nil {
		return
	}
	for d := range shared.All(desc.ClassDatabase) {
		c, err := s.engine.Catalog.Latest(d.ID().OID)
		if err == nil && slices.ContainsFunc(ext.All(), func(e *ext.Extension) bool { return e.RequiredMigrations > 0 && ext.CheckMigrated(c, e.Name) != nil }) {
			ctx, cancel := context.WithTimeout(ctx, startupMigrationTimeout)
			s.migrateExtensions(ctx)
			cancel()
			return
		}
	}
}

func (s *service) migrateDatabase(ctx context.Context, d *desc.Database) (failed []failedMigration) {
	c, err := s.engine.Catalog.Latest(d.OID)
	if err != nil {
		return nil // it was dropped
	}
	for _, e := range extscript.Unrepaired(c, s.engine.Host) {
		if f := s.lastFailure(d.Name, e.Name); s.clock.Now().Before(f.retry) || !s.tryMigration(ctx, e, &f) {
			failed = append(failed, f)
		}
	}
	for o := range c.All(desc.ClassExtension) {
		if schema := object.TakenSchema(c, o.(*desc.Extension)); schema != "" {
			failed = append(failed, failedMigration{database: d.Name, extension: o.Lookup().Name, takenSchema: schema})
		}
	}
	return failed
}

// lastFailure returns a failure without a code if there was none.
func (s *service) lastFailure(database, extension string) failedMigration {
	for _, f := range s.failedMigrations() {
		if f.database == database && f.extension == extension && f.takenSchema == "" {
			return f
		}
	}
	return failedMigration{database: database, extension: extension}
}

// tryMigration records a failure in f, and logs the first one of each SQLSTATE.
func (s *service) tryMigration(ctx context.Context, e *desc.Extension, f *failedMigration) (ok bool) {
	start := s.clock.Now()
	revoked, err := s.engine.RepairExtension(ctx, f.database, e)
	if err == nil {
		s.engine.Host.Jobs().Reload()
		if revoked != nil {
			s.journal.Printf("revoked default privileges on internal objects of extension %s in database %s: %s", e.Name, f.database, strings.Join(revoked, ", "))
		}
		return true
	}
	f.code, f.retry = pgerr.Of(err).Code, s.clock.Now().Add(migrationRest*s.clock.Now().Sub(start))
	if ctx.Err() == nil && !slices.Contains(f.logged, f.code) {
		f.logged = append(slices.Clip(f.logged), f.code)
		s.journal.Printf("migrating extension %s in database %s: %v", e.Name, f.database, err)
	}
	return false
}

// addMigrations leaves out the messages of errors, which may quote data.
func (h *healthChecks) addMigrations(s *service) {
	const unmigrated = "extension %s in database %s cannot be migrated: "
	for _, f := range s.failedMigrations() {
		if f.takenSchema != "" {
			h.add("upgrade", "warning", unmigrated+"it needs the name of schema %s", f.extension, f.database, f.takenSchema).Remedy = "Rename that schema."
		} else {
			h.add("upgrade", "warning", unmigrated+"SQLSTATE %s", f.extension, f.database, f.code).
				Remedy = "The server log has the error. Remove its cause, such as a long transaction. The migration is repeated by itself."
		}
	}
}
