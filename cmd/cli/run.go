package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/platform"
	"datapunk/kv/disk/unsynced"
	"datapunk/kv/store"
	"datapunk/server/config"
	"datapunk/server/node"
)

const (
	throwawayPrefix = "datapunk-run-"
	// abandonedAfter protects the directory of a run that has yet to lock it.
	abandonedAfter = 10 * time.Minute
)

// throwaway is the node of the command run. It lives in this process, so that it cannot outlive it.
type throwaway struct {
	config.Options
	database, logFile string
	keep              bool
}

func (t *throwaway) flags() *flag.FlagSet {
	flags, ofStart := newFlags("run"), startFlags(&t.Options, new(given))
	for _, name := range []string{"c", "memory", "postgres", "organization", "locale", "locale-provider"} {
		f := ofStart.Lookup(name)
		flags.Var(f.Value, name, f.Usage)
	}
	flags.StringVar(&t.database, "database", "test", "the `name` of the database")
	flags.StringVar(&t.logFile, "server-log", "", "append the server log to this `file`")
	flags.BoolVar(&t.keep, "keep", false, "keep the data directory, and print its path")
	return flags
}

// runCommand runs a command with a throwaway database, and exits with the command's status.
func runCommand(args []string) error {
	var t throwaway
	flags := t.flags()
	if err := parseFlags(flags, args); err != nil {
		return err
	} else if flags.NArg() == 0 {
		return usageError{errors.New("run needs a command\n  See datapunk help run")}
	}
	c := newChild(flags.Args())
	forgetOtherServers()
	err := t.run(c)
	if err != nil {
		fmt.Fprintln(os.Stderr, "datapunk:", err)
	}
	c.exit(err != nil)
	return nil
}

func (t *throwaway) run(c *child) (err error) {
	if t.Log = io.Discard; t.logFile != "" {
		file, err := os.OpenFile(t.logFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return err
		}
		defer file.Close()
		t.Log = file
	}
	prefix := "datapunk-kept-"
	if !t.keep {
		prefix, t.FS = throwawayPrefix, unsynced.FS()
	}
	if t.Data, err = os.MkdirTemp("", prefix); err != nil {
		return err
	}
	defer func() {
		if t.keep {
			fmt.Fprintf(os.Stderr, "datapunk: the data is kept; open it with: datapunk sql --data %s %s\n", t.Data, t.database)
		} else {
			err = errors.Join(err, os.RemoveAll(t.Data))
		}
	}()
	removeAbandoned()
	ballast := platform.Ballast(ballastBytes)
	defer runtime.KeepAlive(ballast)
	n, err := t.start()
	if err != nil {
		return err
	}
	if err = t.createDatabase(n); err == nil {
		err = c.run(t.environment(n.Addr()), n.Failed())
	}
	return errors.Join(err, stop(n))
}

func (t *throwaway) start() (*node.Node, error) {
	t.Listen, t.Password = "127.0.0.1:0", rand.Text()
	if err := t.Complete(map[string]bool{"data": true}); err != nil {
		return nil, err
	}
	setProcessors(runtime.GOMAXPROCS(0))
	runtime.MemProfileRate = 0
	n, err := node.Start(context.Background(), t.Options)
	if err == nil {
		setHeapLimit(n.Heap())
	}
	return n, err
}

func (t *throwaway) createDatabase(n *node.Node) error {
	if t.database == "postgres" {
		return nil
	}
	config, err := n.ConnConfig("postgres", "postgres")
	if err != nil {
		return err
	}
	ctx := context.Background()
	config.RuntimeParams["default_transaction_read_only"] = "off"
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, "CREATE DATABASE "+pgx.Identifier{t.database}.Sanitize())
	return err
}

// connectionVariables are prefixes of the variables of libpq that choose a server or ask something of it. Inherited ones could lead
// the command to another database.
var connectionVariables = []string{"PGHOST", "PGSERVICE", "PGSSL", "PGGSS", "PGREQUIRE", "PGCHANNELBINDING", "PGTARGETSESSIONATTRS"}

func forgetOtherServers() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if slices.ContainsFunc(connectionVariables, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			os.Unsetenv(name)
		}
	}
}

func (t *throwaway) environment(address string) []string {
	host, port, _ := net.SplitHostPort(address)
	u := url.URL{Scheme: "postgresql", User: url.UserPassword("postgres", t.Password), Host: address, Path: "/" + t.database}
	return append(os.Environ(), "DATABASE_URL="+u.String(), "PGHOST="+host, "PGPORT="+port, "PGUSER=postgres", "PGPASSWORD="+t.Password,
		"PGDATABASE="+t.database)
}

// removeAbandoned removes the directories of runs that were killed. Those of other users are out of its reach.
func removeAbandoned() {
	entries, _ := os.ReadDir(os.TempDir())
	for _, e := range entries {
		if !e.IsDir() || !strings.HasPrefix(e.Name(), throwawayPrefix) {
			continue
		}
		dir := filepath.Join(os.TempDir(), e.Name())
		if info, err := os.Lstat(filepath.Join(dir, "FORMAT")); err != nil || time.Since(info.ModTime()) < abandonedAfter {
			continue
		}
		if release, err := store.LockShared(dir); err == nil {
			release()
			_ = os.RemoveAll(dir)
		}
	}
}
