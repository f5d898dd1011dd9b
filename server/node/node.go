// Package node is the composition root: the one place where the concrete parts
// meet, and where their order of start and stop is written down.
//
// Start: listeners (57P03 until all is open), store, catalog, functions, engine. Stop:
// listeners, statements (57P01), connections, archive, store.
package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/auth"
	"datapunk/server/config"
	"datapunk/server/hba"
	"datapunk/server/journal"
	"datapunk/server/pgwire"
	"datapunk/server/session"
	"datapunk/sql/builtin"
	"datapunk/sql/function"
	"datapunk/types/datetime"
)

// Node is a running node.
type Node struct {
	db        kv.DB
	engine    *session.Engine
	listeners []net.Listener
	sockets   []string // paths
	pidFile   string   // for others, "" if none is wanted
	failed    chan error
	ctx       context.Context
	opened    chan struct{} // closed when the directory is open
	gone      chan struct{} // closed when the node stops

	options       config.Options
	journal       *journal.Journal
	logger        *logger // of the system
	configuration *session.Configuration
	manners       atomic.Pointer[manners]
	certificate   atomic.Pointer[tls.Certificate]
	rules         atomic.Pointer[hba.Rules] // who may connect, nil: see Authenticate
	tending       context.CancelFunc
	endArchive    func()   // archives the last commits
	passwords     bool     // TCP connections need one
	secret        [32]byte // by which verifiers for unknown roles are made up

	mu struct {
		sync.Mutex
		stopping bool
		conns    map[net.Conn]bool
		sessions map[int32]*entry
	}
	wait sync.WaitGroup
}

// entry is a session and its cancel key.
type entry struct {
	session *session.Session
	secret  uint32
	conn    syscall.RawConn // of the client, or nil
}

// Start opens a node's directory and listens.
func Start(ctx context.Context, o config.Options) (*Node, error) {
	configuration, rules, addresses, err := configure(o)
	if err != nil {
		return nil, err
	}
	o.Settings = configuration.Settings()
	configuration.Fix("datapunk.memory", strconv.FormatInt(memoryOf(o).all>>20, 10))
	o.Settings = configuration.Settings()
	n := newNode(ctx)
	n.configuration = configuration
	n.rules.Store(rules)
	if err := n.conduct(o); err != nil {
		return nil, err
	}
	if err := n.listen(o, addresses); err != nil {
		n.closeListeners()
		return nil, err
	}
	if err := n.open(ctx, o); err != nil {
		n.hangUp()
		n.wait.Wait()
		if n.db != nil {
			n.db.Close()
		}
		return nil, err
	}
	if n.pidFile = configuration.Setting("external_pid_file"); n.pidFile != "" {
		if err := os.WriteFile(n.pidFile, fmt.Appendln(nil, os.Getpid()), 0o644); err != nil {
			n.journal.Printf("could not write external PID file \"%s\": %v", n.pidFile, err)
		}
	}
	n.announce("database system is ready to accept connections")
	close(n.opened)
	tending, cancel := context.WithCancel(ctx)
	n.tending = cancel
	n.wait.Add(3)
	go n.giveBack(tending, memoryOf(o))
	go n.tend(tending)
	go n.watch(tending)
	n.replicate(tending)
	n.endArchive = n.archive(ctx)
	return n, nil
}

func newNode(ctx context.Context) *Node {
	n := &Node{failed: make(chan error, 1), ctx: ctx, opened: make(chan struct{}), gone: make(chan struct{}), endArchive: func() {}}
	n.mu.conns, n.mu.sessions = map[net.Conn]bool{}, map[int32]*entry{}
	rand.Read(n.secret[:])
	return n
}

// open opens the directory and recovers what is in it.
func (n *Node) open(ctx context.Context, o config.Options) (err error) {
	options := storeOptions(o, n.fatal, storeLog{n.journal})
	if settingOf(o, "log_checkpoints") == "on" {
		options.OnFlush = (&checkpoints{Journal: n.journal, memory: memoryOf(o).all}).flushed
	}
	n.db, err = txn.Open(options)
	switch {
	case errors.Is(err, kv.ErrInUse):
		return fmt.Errorf("the directory %s is used by another node", o.Data)
	case errors.Is(err, kv.ErrPreparedLimit):
		return fmt.Errorf("%w: increase max_prepared_transactions (currently %s)", err, cmp.Or(o.Settings["max_prepared_transactions"], "0"))
	case err != nil:
		return err
	}
	os.Remove(filepath.Join(o.Data, journal.Current)) // of an earlier start
	if err := n.conduct(o); err != nil {
		return err
	}
	if n.engine, err = newEngine(ctx, n.db); err != nil {
		return err
	}
	n.engine.Configuration, n.engine.Reload, n.engine.RotateLog = n.configuration, n.Reload, n.journal.Rotate
	if err := n.limits(o); err != nil {
		return err
	}
	if err := n.openReplication(); err != nil {
		return err
	}
	if err := n.openBackups(ctx, o); err != nil {
		return err
	}
	if err := n.engine.Recover(ctx); err != nil {
		return err
	}
	if err := n.setPassword(ctx, o.Password); err != nil {
		return err
	}
	n.options = o
	return n.certify()
}

// Reload reads what may change while the node runs: the files of settings, the rules of who may connect, and the certificate.
func (n *Node) Reload() error {
	n.journal.Printf("received SIGHUP, reloading configuration files")
	n.configuration.Reload(n.journal.Printf)
	n.keepHistory()
	o := n.options
	o.Settings = n.configuration.Settings()
	if err := n.conduct(o); err != nil {
		n.journal.Printf("%v", err)
	}
	if rules, err := admission(n.configuration, n.rules.Load() != nil); err != nil {
		n.journal.Printf("%v", err)
		n.journal.Printf("pg_hba.conf was not reloaded")
	} else {
		n.rules.Store(rules)
	}
	return n.certify()
}

// certify reads the certificate that new connections are shown.
func (n *Node) certify() error {
	cert, key := n.options.TLSCert, n.options.TLSKey
	if get := n.configuration.Setting; cert == "" && n.configuration.Given("ssl_cert_file") {
		cert, key = within(n.options.Data, get("ssl_cert_file")), within(n.options.Data, get("ssl_key_file"))
	}
	certificate, err := auth.Certificate(n.options.Data, cert, key, time.Now(), rand.Reader)
	if err == nil {
		n.certificate.Store(certificate)
	}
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

// newEngine reads the catalog, or makes that of a new node.
func newEngine(ctx context.Context, db kv.DB) (*session.Engine, error) {
	catalog, err := store.Open(ctx, db, system.Objects(), system.Domains()...)
	if err != nil {
		return nil, err
	}
	if catalog.Empty() {
		if err := bootstrap(ctx, db, catalog); err != nil {
			return nil, err
		}
		if catalog, err = store.Open(ctx, db, system.Objects(), system.Domains()...); err != nil {
			return nil, err
		}
	}
	functions, err := function.New(builtin.Tables()...)
	if err != nil {
		return nil, err
	}
	functions.Extend(ext.Libraries())
	zone, err := datetime.LoadZone(localZone())
	if err != nil {
		zone = datetime.UTC
	}
	return &session.Engine{Context: ctx, DB: db, Catalog: catalog, Functions: functions, Now: moment, Zone: zone, Start: moment(), Entropy: rand.Reader, Aside: func(work func()) { go work() },
		Cores: min(runtime.NumCPU(), runtime.GOMAXPROCS(0)), Loads: make(chan struct{}, 1),
		Verifier: func(role, password string) (string, error) { return auth.Verifier(role, password, rand.Reader) },
		System:   system.New(append(system.Tables(), functionTables(functions)...)...)}, nil
}

// moment is the time, in µs since 2000-01-01.
func moment() datetime.Timestamp { return datetime.TimestampOf(time.Now()) }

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

func (n *Node) serve(c net.Conn) {
	defer n.wait.Done()
	defer func() {
		n.mu.Lock()
		delete(n.mu.conns, c)
		n.mu.Unlock()
	}()
	defer func() {
		// A fault of ours ends one connection, not the node.
		if fault := recover(); fault != nil {
			n.journal.Printf("internal error: %v\n%s", fault, stack())
			c.Close()
		}
	}()
	pgwire.Serve(n.ctx, c, n.caller(c))
}

// openSession opens a session, which Cancel finds.
func (n *Node) openSession(pid int32, user, database string, options map[string]string) (*tracked, error) {
	s, err := n.engine.NewAs(pid, user, database, options)
	if err != nil {
		return nil, err
	}
	var secret [4]byte
	rand.Read(secret[:])
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.sessions[s.PID()] = &entry{session: s, secret: binary.BigEndian.Uint32(secret[:])}
	return &tracked{s, n}, nil
}

// tracked forgets its cancel key when it is closed.
type tracked struct {
	*session.Session
	node *Node
}

func (t *tracked) Close() {
	defer func() {
		t.node.mu.Lock()
		delete(t.node.mu.sessions, t.PID())
		t.node.mu.Unlock()
	}()
	t.Session.Close()
}

// Secret is a session's cancel key.
func (n *Node) Secret(pid int32) uint32 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if e := n.mu.sessions[pid]; e != nil {
		return e.secret
	}
	return 0
}

// starting refuses a client until the directory is open.
func (n *Node) starting() error {
	select {
	case <-n.opened:
		return nil
	default:
		return &pgerr.Error{Severity: "FATAL", Code: pgerr.CannotConnectNow, Message: "the database system is starting up"}
	}
}

// Cancel ends a session's statement if the key is right.
func (n *Node) Cancel(pid int32, secret uint32) {
	n.mu.Lock()
	e := n.mu.sessions[pid]
	n.mu.Unlock()
	if e != nil && e.secret == secret {
		n.engine.Cancel(pid)
	}
}

// hangUp refuses new clients and ends the present ones' statements and waiting.
func (n *Node) hangUp() {
	n.closeListeners()
	close(n.gone)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.stopping = true
	for _, e := range n.mu.sessions {
		e.session.Terminate()
	}
	for c := range n.mu.conns {
		c.SetReadDeadline(time.Unix(1, 0)) // an idle connection stops reading
	}
}

// Stop ends all connections and closes the store.
func (n *Node) Stop() error {
	defer n.logger.close()
	defer n.journal.Close()
	n.announce("received fast shutdown request")
	n.tending()
	n.hangUp()
	n.wait.Wait()
	n.endArchive()
	if n.pidFile != "" {
		os.Remove(n.pidFile)
	}
	if err := n.db.Close(); err != nil {
		return err
	}
	n.announce("database system is shut down")
	return nil
}

// Trust says who may connect without a password, for the message of the start.
func (n *Node) Trust() string {
	switch {
	case n.rules.Load() != nil:
		return n.rules.Load().File + " says who may connect"
	case n.passwords:
		return "TCP connections need passwords"
	}
	return "loopback connections are trusted"
}

// Addr is the first address the node listens on, for tests that ask for port 0.
func (n *Node) Addr() string { return n.listeners[0].Addr().String() }
