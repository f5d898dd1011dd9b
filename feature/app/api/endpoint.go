package api

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// configLifetime bounds the age of a configuration whose tables were written directly or by a prepared transaction.
const configLifetime = 5 * time.Second

// gateway is the extension's state on a node.
type gateway struct {
	host       ext.Host
	pool       *pool
	memory     *nodeMemory
	generation atomic.Uint64 // counts the changes of all configurations
	databases  sync.Map      // OID → *database
}

func start(h ext.Host) (any, error) {
	size, _ := strconv.Atoi(h.Setting(poolSetting)) // the server has validated it
	return &gateway{host: h, pool: newPool(h, size), memory: newNodeMemory(h)}, nil
}

func gatewayOf(h ext.Host) *gateway {
	g, _ := h.State(extension) // start cannot fail
	return g.(*gateway)
}

// database is what the gateway keeps for a database that has the extension.
type database struct {
	meter   meter
	lent    sync.Map // keyHash → key
	loading sync.Mutex
	cached  atomic.Pointer[cachedConfig]
}

type cachedConfig struct {
	Config
	generation uint64
	expires    time.Time
	settings   []string // the authenticator's
}

func (g *gateway) database(oid types.OID) *database {
	d, found := g.databases.Load(oid)
	if !found {
		d, _ = g.databases.LoadOrStore(oid, new(database))
	}
	return d.(*database)
}

// Endpoint is the API of a database at one moment. A long-lived connection should open it again from time to time, which is cheap,
// and authenticate again.
type Endpoint struct {
	Host     ext.Host
	Database string
	Config   *Config
	// Catalog is the latest committed one. Its Memo is the place for a schema cache.
	Catalog catalog.Snapshot

	authenticator string
	pool          *pool
	meter         *meter
	lent          *sync.Map
}

var errNotExposed = &Error{Status: http.StatusNotFound, Code: "PGRST106", Message: "No schema is exposed",
	Hint: "A superuser can call datapunk.expose_schema in the database. If pgrst.db_schemas is set, it has to list the schema."}

// Open fails unless the database exposes a schema.
func Open(ctx context.Context, h ext.Host, name string) (*Endpoint, error) {
	snapshot, err := h.Catalog(name)
	if err != nil && pgerr.Of(err).Code != pgerr.InvalidCatalogName {
		return nil, err
	}
	if err != nil || snapshot.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return nil, errNotExposed
	}
	db, exists := snapshot.Get(desc.ClassDatabase, snapshot.Database()).(*desc.Database)
	if !exists {
		return nil, errNotExposed
	}
	g := gatewayOf(h)
	d := g.database(snapshot.Database())
	login := h.Setting(authenticatorSetting)
	config, err := g.config(ctx, d, snapshot, db, findAuthenticator(snapshot, login, name))
	if err != nil {
		return nil, err
	}
	if len(config.Schemas) == 0 {
		return nil, errNotExposed
	}
	if refusal, _ := checkConfirmed(h, snapshot, db); refusal != nil {
		return nil, refusal
	}
	return &Endpoint{Host: h, Database: name, Config: config, Catalog: snapshot, authenticator: login, pool: g.pool,
		meter: &d.meter, lent: &d.lent}, nil
}

func (g *gateway) config(ctx context.Context, d *database, snapshot catalog.Snapshot, db *desc.Database, a authenticator) (*Config, error) {
	generation, now := g.generation.Load(), g.host.Now()
	valid := func(c *cachedConfig) bool {
		return c != nil && c.generation >= generation && now.Before(c.expires) && slices.Equal(c.settings, a.settings)
	}
	if c := d.cached.Load(); valid(c) {
		return &c.Config, nil
	}
	d.loading.Lock()
	defer d.loading.Unlock()
	if c := d.cached.Load(); valid(c) {
		return &c.Config, nil
	}
	c := &cachedConfig{generation: g.generation.Load(), expires: now.Add(configLifetime), settings: a.settings}
	conn, err := g.host.Connect(ext.Login{Database: db.Name, Application: application})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := conn.Exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ"); err != nil {
		return nil, err
	}
	if err := conn.Do(ctx, c.load); err != nil {
		return nil, err
	}
	if len(c.Schemas) > 0 {
		if err := a.configure(ctx, g.host, db.Name, &c.Config); err != nil {
			return nil, err
		}
		c.copyHook(ctx, g.host, snapshot, db)
	}
	d.cached.Store(c)
	return &c.Config, nil
}
