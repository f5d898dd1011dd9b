package extscript

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
)

// Migrator migrates the installed extensions of all databases, and retries after a failure.
type Migrator struct {
	Catalog *store.Store
	Host    ext.Host
	Clock   clock.Clock
	Follows func() bool
	// Repair migrates one extension, and returns the default privileges that it has revoked.
	Repair func(ctx context.Context, database string, e *desc.Extension) (revoked []string, err error)
	Logf   func(format string, args ...any)

	failed atomic.Pointer[[]FailedMigration]
}

// migrationRest is the pause after a failed migration, as a multiple of its duration. It limits the time for which one holds locks.
const migrationRest = 10

// FailedMigration is an extension whose latest migration has failed, or lacks its schema.
type FailedMigration struct {
	Database, Extension string
	TakenSchema         string
	Code                pgerr.Code
	logged              []pgerr.Code
	retry               time.Time
}

// Failed returns the failures of the last run.
func (s *Migrator) Failed() []FailedMigration {
	if list := s.failed.Load(); list != nil {
		return *list
	}
	return nil
}

// Run updates what earlier versions have stored for extensions. It looks at all databases each time, since a branch of
// an old commit or a restored database brings the old state back.
func (s *Migrator) Run(ctx context.Context) {
	var failed []FailedMigration
	if !s.Follows() {
		for _, d := range s.candidates() {
			failed = append(failed, s.migrateDatabase(ctx, d)...)
		}
	}
	s.failed.Store(&failed)
}

// candidates returns the loaded databases, and the others that have an extension of an earlier version.
func (s *Migrator) candidates() []*desc.Database {
	outdated := func(e *desc.Extension) bool {
		registered := ext.Find(e.Name)
		return registered != nil && (e.Migrations < len(registered.Migrations) || !e.NoDefaultGrants && registered.Kinds != nil)
	}
	return s.Catalog.Databases(func(_ *desc.Database, m *store.Summary) bool { return m.HasExtension(outdated) })
}

// startupMigrationTimeout limits how long migrations delay the start. Those that remain run in the background.
const startupMigrationTimeout = 30 * time.Second

// RunRequired migrates the extensions before clients connect, if one of them would refuse to work until then.
func (s *Migrator) RunRequired(ctx context.Context) {
	for _, d := range s.candidates() {
		c, err := s.Catalog.Latest(d.OID)
		if err == nil && slices.ContainsFunc(ext.All(), func(e *ext.Extension) bool { return e.RequiredMigrations > 0 && ext.CheckMigrated(c, e.Name) != nil }) {
			ctx, cancel := context.WithTimeout(ctx, startupMigrationTimeout)
			s.Run(ctx)
			cancel()
			return
		}
	}
}

func (s *Migrator) migrateDatabase(ctx context.Context, d *desc.Database) (failed []FailedMigration) {
	c, err := s.Catalog.Latest(d.OID)
	if err != nil {
		return nil // it was dropped
	}
	for _, e := range Unrepaired(c, s.Host) {
		if f := s.lastFailure(d.Name, e.Name); s.Clock.Now().Before(f.retry) || !s.tryMigration(ctx, e, &f) {
			failed = append(failed, f)
		}
	}
	for o := range c.All(desc.ClassExtension) {
		if schema := object.TakenSchema(c, o.(*desc.Extension)); schema != "" {
			failed = append(failed, FailedMigration{Database: d.Name, Extension: o.Lookup().Name, TakenSchema: schema})
		}
	}
	return failed
}

// lastFailure returns a failure without a code if there was none.
func (s *Migrator) lastFailure(database, extension string) FailedMigration {
	for _, f := range s.Failed() {
		if f.Database == database && f.Extension == extension && f.TakenSchema == "" {
			return f
		}
	}
	return FailedMigration{Database: database, Extension: extension}
}

// tryMigration records a failure in f, and logs the first one of each SQLSTATE.
func (s *Migrator) tryMigration(ctx context.Context, e *desc.Extension, f *FailedMigration) (ok bool) {
	start := s.Clock.Now()
	revoked, err := s.Repair(ctx, f.Database, e)
	if err == nil {
		s.Host.Jobs().Reload()
		if revoked != nil {
			s.Logf("revoked default privileges on internal objects of extension %s in database %s: %s", e.Name, f.Database, strings.Join(revoked, ", "))
		}
		return true
	}
	f.Code, f.retry = pgerr.Of(err).Code, s.Clock.Now().Add(migrationRest*s.Clock.Now().Sub(start))
	if ctx.Err() == nil && !slices.Contains(f.logged, f.Code) {
		f.logged = append(slices.Clip(f.logged), f.Code)
		s.Logf("migrating extension %s in database %s: %v", e.Name, f.Database, err)
	}
	return false
}
