package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	_ "datapunk/ext/contrib" // the extensions that every server has
	"datapunk/internal/platform"
	"datapunk/server/cluster/member"
	"datapunk/server/config"
	"datapunk/server/node"
)

// ballastBytes lets the heap grow by as much before it is collected.
const ballastBytes = 64 << 20

// closing is how long a node may take to close its directory, which cannot be done while its disk is full.
const closing = 20 * time.Second

func stop(n *node.Node) error {
	stopped := make(chan error, 1)
	go func() { stopped <- n.Stop() }()
	select {
	case err := <-stopped:
		return err
	case <-time.After(closing):
		return errors.New("the directory could not be closed in time; what was committed is in its log")
	}
}

// given are the flags of start that are no option of the node.
type given struct {
	passwordFile, profiles string
	idleExit               time.Duration
}

// startFlags are the flags of start.
func startFlags(o *config.Options, g *given) *flag.FlagSet {
	flags := newFlags("start")
	flags.StringVar(&o.File, "config", "", "file of settings (postgresql.conf in the data directory, if it is there)")
	flags.StringVar(&o.Data, "data", o.Data, "data directory")
	flags.StringVar(&o.Listen, "listen", o.Listen, "HOST:PORT to listen on; * is every host, several have commas between them")
	flags.StringVar(&o.Socket, "socket", o.Socket, "directory of the unix socket, or several with commas; empty for none")
	flags.StringVar(&g.passwordFile, "password-file", "", "file with the superuser's password (or DATAPUNK_PASSWORD); TCP connections then need passwords")
	flags.StringVar(&o.TLSCert, "tls-cert", "", "TLS certificate, instead of the self-signed one in the data directory")
	flags.StringVar(&o.TLSKey, "tls-key", "", "its private key")
	flags.StringVar(&o.Join, "join", "", "HOST or HOST:PORT of a node whose cluster a new directory joins, or several with commas")
	flags.StringVar(&o.Token, "token", "", "what datapunk token has printed (or DATAPUNK_TOKEN)")
	flags.BoolVar(&o.NoCreate, "no-create", false, "fail instead of creating a new database if the directory has none")
	flags.DurationVar(&g.idleExit, "idle-exit", 0, "exit after this long without clients or other work, such as 5m; for socket activation")
	keyFlags(flags, &o.Encryption)
	flags.Func("c", "name=value: a setting, for all sessions; may be repeated", o.Set)
	flags.Func("memory", "how much the node may use of the machine's memory, as 2GB (half of it)", func(text string) error { return o.Set("datapunk.memory=" + text) })
	flags.Func("http", "HOST:PORT for HTTP instead of the SQL port, or off; the health probes stay", func(text string) error { return o.Set("datapunk.http=" + text) })
	flags.Func("public", "HOST:PORT that serves only an application's routes and front end, or several with commas",
		func(text string) error { return o.Set("datapunk.public_listen=" + text) })
	flags.Func("site", "directory of the static front end that --public serves", func(text string) error {
		path, err := filepath.Abs(text)
		if text == "" {
			path = ""
		}
		return cmp.Or(err, o.Set("datapunk.public_site="+path))
	})
	flags.Func("postgres", "compatibility level: the major version of PostgreSQL that clients see, 15, 17 or 18 (15)",
		func(text string) error { return o.Set("datapunk.compatibility=" + text) })
	flags.Func("organization", "the order in which new tables store their rows: key or insertion (key)",
		func(text string) error { return o.Set("datapunk.default_organization=" + text) })
	flags.StringVar(&o.Locale, "locale", "", "locale of a new directory's databases, such as en_US.UTF-8 (C.UTF-8)")
	flags.StringVar(&o.LocaleProvider, "locale-provider", "", "its provider: libc or icu (libc)")
	flags.StringVar(&g.profiles, "pprof", "", "loopback HOST:PORT at which go tool pprof finds profiles")
	return flags
}

// start runs a node until a signal: SIGTERM and SIGINT shut it down, SIGQUIT ends it
// at once, SIGHUP makes it read the files of settings and the TLS certificate again.
func start(args []string) error {
	options, given := config.Defaults(), given{}
	flags := startFlags(&options, &given)
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	signals := catchSignals()
	if flags.NArg() > 0 {
		return fmt.Errorf("start takes no argument %q", flags.Arg(0))
	}
	if given.idleExit < 0 || given.idleExit > 0 && given.idleExit < minIdleExit {
		return fmt.Errorf("--idle-exit must be at least %v", minIdleExit)
	}
	sockets, err := inheritedSockets()
	if err != nil {
		return err
	}
	activation := node.Activation{Sockets: sockets, IdleExit: given.idleExit}
	said := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { said[f.Name] = true })
	if err := options.Complete(said); err != nil {
		return err
	}
	if err := options.ReadPassword(given.passwordFile, os.Getenv("DATAPUNK_PASSWORD")); err != nil {
		return err
	}
	options.Token = cmp.Or(options.Token, os.Getenv("DATAPUNK_TOKEN"))
	if given.profiles != "" {
		if err := serveProfiles(given.profiles); err != nil {
			return err
		}
	} else {
		runtime.MemProfileRate = 0 // nobody can ask for the samples, and each costs a walk through the stack
	}
	setProcessors(runtime.GOMAXPROCS(0))
	// A small heap is collected many times a second, and while that runs every pointer costs more to
	// write. This part of it counts for the pace but takes no memory, since nobody touches it.
	ballast := platform.Ballast(ballastBytes)
	defer runtime.KeepAlive(ballast)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go platform.UseHugePages(ctx)
	n, err := signals.startNode(ctx, options, activation)
	if n == nil {
		return node.WithRemedy(err, options.Data)
	}
	setHeapLimit(n.Heap())
	if said["token"] && n.Member() == nil {
		fmt.Fprintln(os.Stderr, "datapunk: --token does nothing without --join: this node runs alone. Only an empty directory can join a cluster.")
	}
	where := options.Listen
	if sockets != nil {
		where = "inherited sockets"
	} else if options.Local {
		where = "Unix sockets only"
	}
	fmt.Fprintf(os.Stderr, "datapunk: ready on %s (%s)\n", where, n.Trust())
	announceConsole(n)
	tell("READY=1")
	idle := newIdleWatch(given.idleExit)
	for {
		select {
		case <-idle.ticks:
			if idle.expired(ctx, n) {
				tell("STOPPING=1")
				return stop(n)
			}
		case err := <-n.Failed():
			if errors.Is(err, member.ErrLogDamaged) { // a start repairs it
				fmt.Fprintln(os.Stderr, "datapunk: restarting:", err)
				if err = stop(n); err == nil {
					n, err = signals.startNode(ctx, options, activation)
				}
			}
			if n == nil || err != nil {
				return node.WithRemedy(err, options.Data)
			}
		case <-n.Resized():
			setProcessors(n.Cores())
			setHeapLimit(n.Heap())
		case <-signals.reload:
			if err := n.Reload(); err != nil {
				fmt.Fprintln(os.Stderr, "datapunk: the certificate stays as it was:", err)
			}
		case s := <-signals.stop:
			if s == syscall.SIGQUIT {
				os.Exit(1)
			}
			tell("STOPPING=1")
			return stop(n)
		}
	}
}

// setProcessors gives Go's scheduler three more processors than there are cores. A goroutine that waits for the disk keeps its
// processor for about as long as an fdatasync takes, and the WAL, a flush and a compaction may all do so at once.
func setProcessors(cores int) {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(cores + 3)
	}
}

func setHeapLimit(bytes int64) {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(bytes + ballastBytes)
	}
}
