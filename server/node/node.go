// Package node is the composition root: it opens the parts of a node, connects them, and starts and stops them in order.
//
// Node lives as long as the process listens. A service is the open store with its engine and background work; a member of a
// cluster replaces it when it installs a Raft snapshot or stops leading.
//
// Each file wires the subject that it is named for. The logic belongs in that subject's package, which gets a struct of what it needs.
//
// Start: listeners (which answer 57P03 until all is open), the Raft log if there is one, store, catalog, functions, engine.
// Stop: statements (57P01), connections, archive, store, the Raft log.
package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/crypt"
	"datapunk/internal/network"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/auth"
	"datapunk/server/auth/authenticate"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/cluster/standby"
	"datapunk/server/cluster/upgrade"
	"datapunk/server/config"
	"datapunk/server/maintenance/offline"
	"datapunk/server/monitor/health"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/node/identity"
	"datapunk/server/pgwire/connection"
	"datapunk/server/resource/cachecontrol"
	"datapunk/server/runtime/systable"
	"datapunk/server/session"
	"datapunk/server/session/sqlerror"
	"datapunk/server/settings/clusterconf"
	"datapunk/server/settings/guc"
	"datapunk/server/web"
	"datapunk/server/web/proxies"
	"datapunk/sql/builtin"
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

// Node is a running node.
type Node struct {
	service    atomic.Pointer[service] // nil while no store is open
	member     atomic.Pointer[member.Member]
	shards     *shard.Node
	raftGroups *raftgroup.Manager
	founding   chan struct{} // has room for the one who founds a cluster
	listeners  []net.Listener
	sockets    []string // paths
	pidFile    string   // for others, "" if none is wanted
	failed     chan error
	ctx        context.Context
	opened     chan struct{}   // closed when the directory is open
	living     context.Context // ends when the node stops
	die        func()

	clock         clock.Clock
	network       network.Network
	options       config.Options
	directory     *crypt.Directory
	journal       *serverlog.Journal
	logger        *serverlog.SystemLogger
	configuration *guc.Configuration
	shared        *clusterconf.Node
	clients       *connection.Server
	plaintext     atomic.Bool // ssl is off
	certificate   atomic.Pointer[tls.Certificate]
	logins        authenticate.Node
	owning        sync.Once
	owns          atomic.Bool // the directory is this node's
	pids          atomic.Int32

	joined        chan struct{}           // closed when member is set
	closedService atomic.Pointer[service] // the last one, while no store is open; only its roles are used
	fence         identity.Fence
	capacity      capacity
	probes        *health.Probes

	web          func() *web.Server
	httpListener net.Listener // nil unless HTTP has an address of its own
	public       public
	proxies      parsedSetting[proxies.List]
	usedWeb      atomic.Pointer[web.Server] // nil before the first HTTP connection

	conns struct {
		sync.Mutex
		of    map[net.Conn]bool // of clients
		ended time.Time         // when the last one was closed
	}
	activation Activation
	accepting  sync.WaitGroup // for listeners
	wait       sync.WaitGroup // for listeners and connections

	required atomic.Int64 // the cluster version that the catalog needs
}

// Start opens a node's directory and listens.
func Start(ctx context.Context, o config.Options) (*Node, error) {
	return StartActivated(ctx, o, Activation{})
}

// StartActivated is Start under a service manager.
func StartActivated(ctx context.Context, o config.Options, a Activation) (_ *Node, err error) {
	n := newNode(ctx, o)
	n.activation = a
	defer func() {
		if err != nil && !n.stopping() {
			n.closeListeners()
		}
	}()
	if err := n.inherit(&o); err != nil {
		return nil, err
	}
	configuration, addresses, err := configure(o, n.shared)
	if err != nil {
		return nil, err
	}
	configuration.SetDefaultMemory(cachecontrol.DefaultMemory(platform.Root()) >> 20)
	o.Settings = configuration.Settings()
	n.configuration, n.options, n.web = configuration, o, sync.OnceValue(n.newWebServer)
	configuration.ShareWith(n.shared.ShareSystem)
	if err := n.checkIdleExit(); err != nil {
		return nil, err
	}
	if err := n.configureLogAndClients(o); err != nil {
		return nil, err
	}
	if err := n.listen(o, addresses); err != nil {
		return nil, err
	}
	if len(n.listeners) > 0 { // the system may have chosen the port
		if _, port, err := net.SplitHostPort(n.Addr()); err == nil {
			configuration.Fix("port", port)
		}
	}
	// The client that has caused the start waits in the socket's queue. A member has to answer its peers while it opens.
	queued := len(a.Sockets) > 0 && !clustered(o)
	if !queued {
		n.accept()
	}
	if err := n.open(ctx); err != nil {
		n.close()
		return nil, err
	}
	configuration.OpenHistory(n.journal.Printf)
	if n.pidFile = setting.ExternalPIDFile.In(configuration); n.pidFile != "" {
		if err := os.WriteFile(n.pidFile, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
			n.journal.Printf("could not write external PID file \"%s\": %v", n.pidFile, err)
		}
	}
	n.announce("database system is ready to accept connections")
	close(n.opened)
	n.untrack(nil) // the idle time starts now
	if queued {
		n.accept()
	}
	return n, nil
}

func newNode(ctx context.Context, o config.Options) *Node {
	n := &Node{failed: make(chan error, 1), founding: make(chan struct{}, 1), ctx: ctx, opened: make(chan struct{})}
	n.clock, n.network = clockOf(o), network.OrTCP(o.Network)
	n.living, n.die = context.WithCancel(context.WithoutCancel(ctx))
	n.capacity.changed = make(chan struct{}, 1)
	n.capacity.cores.Store(int64(platform.Cores(platform.Root())))
	n.conns.of = map[net.Conn]bool{}
	n.joined, n.fence.Calls = make(chan struct{}), make(chan identity.Call, 1)
	n.wireSharedConfiguration(o.Data)
	n.wireProbes()
	n.logins.Context, n.logins.Clock, n.logins.Logf = n.living, n.clock, n.logf
	rand.Read(n.logins.Secret[:])
	return n
}

// open opens the directory.
func (n *Node) open(ctx context.Context) error {
	if err := n.startShards(); err != nil {
		return err
	}
	if err := n.mount(ctx); err != nil {
		return err
	}
	if err := cmp.Or(member.LostAuthority(n.options.Data), raftgroup.CheckOrphans(n.options.Data)); err != nil {
		return err
	}
	if n.options.Join != "" && standby.Is(n.options.Data) && !member.Is(n.options.Data) {
		return fmt.Errorf("%s has a standby of its own: a node joins a standby cluster with an empty directory", n.options.Data)
	}
	if member.Is(n.options.Data) || n.options.Join != "" {
		if err := n.openMember(ctx); err != nil {
			return err
		}
	} else if err := n.mayCreate(ctx); err != nil {
		return err
	} else if _, err := (host{n}).Open(ctx, nil, nil); err != nil {
		return err
	}
	if err := n.checkExposure(); err != nil {
		return err
	}
	return n.loadCertificates()
}

// own notes that the directory is this node's, so that the log may go to files in it.
func (n *Node) own() (err error) {
	n.owning.Do(func() {
		n.owns.Store(true)
		os.Remove(filepath.Join(n.options.Data, serverlog.Current)) // of an earlier start
		err = n.configureLogAndClients(n.options)
	})
	return err
}

// fatal takes an error after which nothing can be acknowledged any more.
func (n *Node) fatal(err error) {
	select {
	case n.failed <- err:
	default:
	}
}

// Failed gives the error that ended the node.
func (n *Node) Failed() <-chan error { return n.failed }

// newEngine reads the catalog, or makes that of a new node. Of the options it uses the locale.
func newEngine(ctx context.Context, db kv.DB, c clock.Clock, o config.Options) (*session.Engine, error) {
	locale, err := offline.InitialLocale(o)
	if err != nil {
		return nil, err
	}
	catalog, err := store.Open(ctx, db, system.Objects(), system.Domains()...)
	if err != nil {
		return nil, err
	}
	catalog.SetCapacity(memoryOf(o).Catalogs())
	if err := upgrade.CheckCatalogOmitted(catalog); err != nil {
		return nil, err
	}
	if catalog.Empty() {
		if err := offline.Bootstrap(ctx, db, catalog, locale); err != nil {
			return nil, err
		}
		if catalog, err = store.Open(ctx, db, system.Objects(), system.Domains()...); err != nil {
			return nil, err
		}
		catalog.SetCapacity(memoryOf(o).Catalogs())
	}
	if err := offline.CheckLocale(catalog, o, locale); err != nil {
		return nil, err
	}
	functions, err := function.New(builtin.Tables()...)
	if err != nil {
		return nil, err
	}
	ext.AddLibraries(functions)
	functions.Add(ext.Procedures())
	zone, err := datetime.LoadZone(localZone())
	if err != nil {
		zone = datetime.UTC
	}
	now := sqlTime(c)
	e := &session.Engine{Context: ctx, DB: db, Catalog: catalog, Functions: functions, Now: now, Zone: zone, Start: now(), Entropy: rand.Reader, Aside: func(work func()) { go work() },
		PIDs: new(atomic.Int32),
		Verifier: func(role, password string, iterations int) (string, error) {
			return auth.IteratedVerifier(role, password, iterations, rand.Reader)
		},
		System: system.New(append(system.Tables(), systable.FunctionTables(functions)...)...)}
	e.Init().Maintenance.Segments.Use(db.Decoder())
	e.Maintenance.Clock = c
	return e, nil
}

func clockOf(o config.Options) clock.Clock {
	if o.Clock == nil {
		return clock.Wall{}
	}
	return o.Clock
}

// sqlTime returns a function that reads a clock as a timestamp of SQL.
func sqlTime(c clock.Clock) func() datetime.Timestamp {
	return func() datetime.Timestamp { return datetime.TimestampOf(c.Now()) }
}

// localZone is the system's time zone by name.
func localZone() string {
	if name := os.Getenv("TZ"); name != "" {
		return name
	}
	if target, err := filepath.EvalSymlinks("/etc/localtime"); err == nil {
		const dir = "/zoneinfo/"
		for i := 0; i+len(dir) < len(target); i++ {
			if target[i:i+len(dir)] == dir {
				return target[i+len(dir):]
			}
		}
	}
	return "UTC"
}

// starting refuses a client until the directory is open.
func (n *Node) starting() error {
	select {
	case <-n.opened:
		return nil
	default:
		return connection.CannotConnect("the database system is starting up")
	}
}

// stopping tells whether the node is.
func (n *Node) stopping() bool { return n.living.Err() != nil }

// close ends all connections, and closes what is open. A member listens until its store is closed, since the others call it
// while it hands over.
func (n *Node) close() (err error) {
	if n.Member() != nil {
		n.raftGroups.Resign()
	}
	if s := n.service.Load(); s != nil {
		s.engine.Maintenance.Closing.Store(true)
	}
	n.die()
	select {
	case n.founding <- struct{}{}:
	default: // a session founds a cluster, and may get that done while it is ended
		if s := n.service.Load(); s != nil {
			s.sessions.EndAll(sqlerror.Terminated())
		}
	}
	m := n.Member()
	if m != nil {
		m.Rest()
		err = n.raftGroups.Close()
	}
	n.closeListeners()
	if s := n.service.Load(); m == nil && s != nil {
		err = s.Close(nil)
	}
	n.conns.Lock()
	for c := range n.conns.of { // those without a session here
		c.Close()
	}
	n.conns.of = nil
	n.conns.Unlock()
	if m != nil {
		err = errors.Join(err, m.Close())
	}
	if n.shards != nil {
		n.shards.Close()
	}
	n.wait.Wait()
	n.directory.Unmount()
	return err
}

// Stop ends all connections and closes the store.
func (n *Node) Stop() error {
	defer n.logger.Close()
	defer n.journal.Close()
	n.announce("received fast shutdown request")
	if n.pidFile != "" {
		defer os.Remove(n.pidFile)
	}
	if err := n.close(); err != nil {
		return err
	}
	n.announce("database system is shut down")
	return nil
}

// Trust says who may connect without a password, for the message of the start.
func (n *Node) Trust() string {
	switch {
	case n.shared.Rules() != nil:
		return n.shared.Rules().File + " says who may connect"
	case n.clients.RequiresPasswords(n.clients.Current()):
		return "TCP connections need passwords"
	}
	return "this system user needs no password for roles that have none"
}

// Addr is the first address the node listens on, for tests that ask for port 0.
func (n *Node) Addr() string { return n.listeners[0].Addr().String() }
