// Package exthost implements ext.Host: the per-node states of extensions, their sessions, and the sources of their jobs.
package exthost

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/object"
	"datapunk/internal/budget"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/jobs"
	"datapunk/server/node/identity"
	"datapunk/types"
)

// Options are what a Host needs of its node.
type Options struct {
	DB      kv.DB
	Routed  kv.DB           // DB with the other Raft groups, or nil
	Memory  *budget.Account // of all statements
	Clock   clock.Clock
	Monitor ext.Monitor
	Catalog *store.Store
	Setting func(name string) string
	Log     func() []*ext.LogEntry
	Logf    func(format string, args ...any)
	Open    func(ext.Login) (Session, error)

	SQLPorts       []int
	TrustsLoopback func() bool
	Certificate    func() *tls.Certificate
	OpenClient     func(database string, role ext.Name, application string) (Session, error)

	// Isolated refuses all calls to other servers.
	Isolated bool
}

// Host implements ext.Host.
type Host struct {
	options Options
	Runner  *jobs.Runner
	states  sync.Map // extension name → func() (any, error), which starts it once
}

// New returns the host of an open store. It starts nothing.
func New(o Options) *Host {
	h := &Host{options: o}
	h.Runner = jobs.New(jobs.Options{DB: o.DB, Clock: o.Clock, Sources: h.jobSources, Load: h.loadJobs, Idle: h.idleSource,
		Refusal: h.jobRefusal, Logf: o.Logf})
	return h
}

var (
	_ engine.Host       = (*Host)(nil)
	_ ext.LogReader     = (*Host)(nil)
	_ engine.ClientConn = conn{}
)

// Routed implements engine.Host.
func (h *Host) Routed() kv.DB { return h.options.Routed }

// Catalogs implements engine.Host.
func (h *Host) Catalogs() *store.Store { return h.options.Catalog }

// Memory implements engine.Host.
func (h *Host) Memory() *budget.Account { return h.options.Memory }

// SQLPorts implements engine.Host.
func (h *Host) SQLPorts() []int { return h.options.SQLPorts }

// TrustsLoopback implements engine.Host.
func (h *Host) TrustsLoopback() bool {
	return h.options.TrustsLoopback == nil || h.options.TrustsLoopback()
}

// Now implements ext.Host.
func (h *Host) Now() time.Time { return h.options.Clock.Now() }

// Sleep implements ext.Host.
func (h *Host) Sleep(ctx context.Context, d time.Duration) bool {
	return ctx.Err() == nil && (d <= 0 || clock.Sleep(ctx, h.options.Clock, d) == nil)
}

// Monitor implements ext.Host.
func (h *Host) Monitor() ext.Monitor { return h.options.Monitor }

// Catalog implements ext.Host.
func (h *Host) Catalog(database string) (catalog.Snapshot, error) {
	shared, err := h.options.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	db := catalog.DatabaseNamed(shared, database)
	if db == nil {
		return nil, pgerr.Newf(pgerr.InvalidCatalogName, "database %q does not exist", database)
	}
	return h.options.Catalog.Latest(db.OID)
}

// Certificate implements ext.Host.
func (h *Host) Certificate() *tls.Certificate { return h.options.Certificate() }

// Setting implements ext.Host.
func (h *Host) Setting(name string) string { return h.options.Setting(name) }

// Logf implements ext.Host.
func (h *Host) Logf(format string, args ...any) { h.options.Logf(format, args...) }

// RecentLog implements ext.LogReader.
func (h *Host) RecentLog() []*ext.LogEntry { return h.options.Log() }

// Jobs implements ext.Host.
func (h *Host) Jobs() ext.JobRunner { return h.Runner }

// State implements ext.Host.
func (h *Host) State(extension string) (any, error) {
	start, ok := h.states.Load(extension)
	if !ok {
		e := ext.Find(extension)
		if e == nil || e.Start == nil {
			return nil, fmt.Errorf("extension %q has no state", extension)
		}
		start, _ = h.states.LoadOrStore(extension, sync.OnceValues(func() (any, error) { return e.Start(h) }))
	}
	return start.(func() (any, error))()
}

// Close closes the states that are io.Closers. All sessions and jobs have ended before.
func (h *Host) Close() {
	for name, start := range h.states.Range {
		state, err := start.(func() (any, error))()
		if closer, ok := state.(io.Closer); ok && err == nil {
			if err := closer.Close(); err != nil {
				h.Logf("could not stop extension %q: %v", name, err)
			}
		}
	}
}

// jobSources lists the installed extensions that have jobs. Templates and databases that take no connections run none.
func (h *Host) jobSources() (list []jobs.Source, _ error) {
	add := func(db *desc.Database, installed *desc.Extension) {
		// A branch must not repeat the effects of its parent's jobs.
		if e := ext.Find(installed.Name); e != nil && e.Jobs != nil && !db.Template && !db.NoConnect && db.Root == 0 {
			list = append(list, jobs.Source{Database: ext.Name{OID: db.OID, Name: db.Name}, Extension: ext.Name{OID: installed.OID, Name: installed.Name}})
		}
	}
	others := h.options.Catalog.Databases(func(db *desc.Database, m *store.Summary) bool {
		for _, installed := range m.Extensions {
			add(db, installed)
		}
		return false
	})
	for _, db := range others {
		snapshot, err := h.options.Catalog.Latest(db.OID)
		if pgerr.Is(err, pgerr.UndefinedDatabase) {
			continue // dropped meanwhile
		} else if err != nil {
			return nil, err
		}
		for o := range snapshot.All(desc.ClassExtension) {
			add(db, o.(*desc.Extension))
		}
	}
	if list == nil {
		return nil, nil
	}
	slices.SortStableFunc(list, func(a, b jobs.Source) int { return cmp.Compare(a.Database.OID, b.Database.OID) })
	state, err := identity.Load(h.options.DB)
	if err != nil {
		return nil, err
	}
	for i := range list {
		if state.Paused(list[i].Extension.OID) || state.Fenced != "" {
			list[i].Paused = "this node is a restored copy or fenced; CALL datapunk.activate() if it replaces the original"
		}
	}
	return list, nil
}

func (h *Host) idleSource(source jobs.Source) (idle bool, sessions uint64) {
	return h.options.Catalog.Idle(source.Database.OID)
}

func (h *Host) loadJobs(ctx context.Context, source jobs.Source) ([]ext.Job, error) {
	c, err := h.options.Catalog.Latest(source.Database.OID)
	if err == nil {
		err = ext.CheckMigrated(c, source.Extension.Name)
	}
	var list []ext.Job
	if err == nil {
		list, err = ext.Find(source.Extension.Name).Jobs(ctx, h, source.Database.Name)
	}
	if err == nil {
		err = object.HoldPaused(ctx, h, source.Database.Name, source.Extension.Name, list)
	}
	if err != nil {
		return nil, fmt.Errorf("%s in database %q: %w", source.Extension.Name, source.Database.Name, err)
	}
	return list, nil
}

// jobRefusal implements jobs.Options.Refusal.
func (h *Host) jobRefusal(key ext.JobKey, job *ext.Job) string {
	shared, err := h.options.Catalog.Latest(0)
	if err != nil {
		return err.Error()
	}
	role, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: job.Owner}).(*desc.Role)
	if role == nil {
		return fmt.Sprintf("role \"%s\" does not exist", job.Owner)
	}
	db, _ := shared.Get(desc.ClassDatabase, types.OID(key.Database)).(*desc.Database)
	if job.Database != "" {
		db = catalog.DatabaseNamed(shared, job.Database)
	}
	if err := privilege.MayRunWorkers(shared, role, db); err != nil {
		return pgerr.Of(err).Message
	}
	return ""
}
