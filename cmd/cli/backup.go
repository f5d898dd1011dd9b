package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/crypt"
	"datapunk/internal/pgerr"
	"datapunk/server/backup"
	"datapunk/server/node"
	"datapunk/server/node/identity"
)

// targetOf reads the flags of a command, which may stand before and after its one target.
func targetOf(flags *flag.FlagSet, args []string) (*backup.Target, error) {
	if err := parseFlags(flags, args); err != nil {
		return nil, err
	}
	name := flags.Arg(0)
	if err := parseFlags(flags, flags.Args()[min(1, flags.NArg()):]); err != nil {
		return nil, err
	}
	if name == "" || flags.NArg() > 0 {
		return nil, fmt.Errorf("%s wants one directory, or s3://BUCKET/PREFIX", flags.Name())
	}
	if !strings.Contains(name, "://") {
		var err error
		if name, err = filepath.Abs(name); err != nil {
			return nil, err
		}
	}
	return backup.Open(name)
}

func interruptible() (context.Context, context.CancelFunc) {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}

// call has a running node run a procedure, and prints what it says. An empty argument is null.
func call(url, procedure string, arguments ...string) error {
	ctx, stop := interruptible()
	defer stop()
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		return err
	}
	config.RuntimeParams["client_encoding"] = "UTF8" // another of the node's choice would change the target's name
	if procedure == "activate" {
		config.RuntimeParams["application_name"] = node.AdminApplication
	}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		fmt.Println(strings.TrimSpace(n.Message + "\n  " + n.Detail))
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	values, places := make([][]byte, len(arguments)), make([]string, len(arguments))
	for i, text := range arguments {
		if places[i] = fmt.Sprint("$", i+1); text != "" {
			values[i] = []byte(text)
		}
	}
	_, err = conn.ExecParams(ctx, "CALL datapunk."+procedure+"("+strings.Join(places, ", ")+")", values, nil, nil, nil).Close()
	if e := (*pgconn.PgError)(nil); errors.As(err, &e) {
		return &pgerr.Error{Message: e.Message, Detail: e.Detail, Hint: e.Hint}
	}
	return err
}

// plainly words an error of SQL's for the shell: without its code, and with its detail and hint.
func plainly(err error) error {
	if e := (*pgerr.Error)(nil); errors.As(err, &e) {
		return errors.New(strings.Join(slices.DeleteFunc([]string{e.Message, e.Detail, e.Hint}, func(s string) bool { return s == "" }), "\n  "))
	}
	return err
}

// makeBackup has a running node copy itself.
func makeBackup(args []string) error {
	flags := newFlags("backup")
	url := flags.String("url", nearby(), "the node, as psql would find it")
	keep := flags.String("keep", "", "afterwards remove what no restore within this `time` needs, such as '7 days'")
	t, err := targetOf(flags, args)
	if err != nil {
		return err
	}
	if *keep != "" {
		if err := backup.CheckRetention(*keep); err != nil {
			return err
		}
	}
	return call(*url, "backup", t.Name, *keep)
}

// restore makes the directory of a node, or has a running node bring back a database or a table.
func restore(args []string) error {
	flags := newFlags("restore")
	data := flags.String("data", "", "restore the whole node into this empty `directory`")
	standby := flags.Bool("standby", false, "with --data: make a read-only standby that follows the archive")
	cluster := flags.Bool("cluster", false, "with --data: leave the shards of distributed tables to datapunk.restore_shards(), once other nodes have joined")
	database := flags.String("database", "", "restore this database into a running node")
	table := flags.String("table", "", "restore this table into the database that --url names")
	newName := flags.String("as", "", "the new `name` of the database or table")
	acceptLoss := flags.Bool("accept-loss", false, "with --table: leave out the constraints, triggers and other parts that cannot be made")
	key := keyFlags(flags, new(crypt.Source))
	moment := flags.String("at", "", "the `time`, such as '2026-03-01 14:30:00+01'; without it the latest")
	url := flags.String("url", nearby(), "the running node, as psql would find it")
	t, err := targetOf(flags, args)
	if err != nil {
		return err
	}
	flags.Visit(func(f *flag.Flag) {
		if f.Name == "at" && *moment == "" {
			err = errors.New("--at is empty: give a time, or leave the flag out to restore the latest state")
		}
	})
	if err != nil {
		return err
	}
	var at backup.Moment
	if *moment != "" {
		if at.Time, err = node.ParseTime(*moment); err != nil {
			return fmt.Errorf("--at: %w", plainly(err))
		}
		*moment = at.Time.Format(time.RFC3339Nano)
	}
	switch {
	case *standby && (*data == "" || *moment != ""):
		return errors.New("--standby wants --data, and no --at")
	case *acceptLoss && *table == "":
		return errors.New("--accept-loss wants --table")
	case *cluster && *data == "":
		return errors.New("--cluster wants --data")
	case *database+*table != "" && key.Given():
		return errKeyUnused
	case *database != "" && *data+*table == "":
		return call(*url, "restore_database", *database, *moment, *newName, t.Name)
	case *table != "" && *data+*database == "":
		return call(*url, "restore_table", *table, *moment, *newName, t.Name, fmt.Sprint(*acceptLoss))
	case *data == "" || *database+*table+*newName != "":
		return errors.New("restore wants one of --data, --database and --table")
	}
	ctx, stop := interruptible()
	defer stop()
	if t.Keys, err = crypt.New(ctx, *key, time.Now()); err != nil {
		return err
	}
	var r backup.Restored
	advice := identity.RestoredAdvice
	if *standby {
		create := node.RestoreStandby
		if *cluster {
			create = node.RestoreStandbyCluster
		}
		r, err = create(ctx, t, *data)
		advice = "This is a standby: once started, it follows the archive until SELECT pg_promote()."
	} else if *cluster {
		r, err = node.RestoreCluster(ctx, t, at, *data)
	} else {
		r, err = node.Restore(ctx, t, at, *data)
	}
	if err != nil {
		return err
	}
	fmt.Printf("restored %s from %s with %d commits of the archive, up to %s\n", *data, r.Backup.Name, r.Commits, shown(r.Last))
	for _, doubt := range r.Doubts {
		fmt.Fprintln(os.Stderr, "warning:", plainly(doubt))
	}
	if r.LacksShards {
		fmt.Println("The shards are not restored yet: start this node, join the others, and CALL datapunk.restore_shards().")
	}
	fmt.Println(advice)
	if len(r.LostPrepared) > 0 {
		fmt.Fprintf(os.Stderr, "The archive lacks these prepared transactions, so their coordinator cannot commit them: %q\n", r.LostPrepared)
		return errIncomplete
	}
	return nil
}

func shown(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05.000000-07:00") }

// verify reads all that a target has, and lists its backups.
func verify(args []string) error {
	flags := newFlags("verify")
	key := keyFlags(flags, new(crypt.Source))
	t, err := targetOf(flags, args)
	if err != nil {
		return err
	}
	ctx, stop := interruptible()
	defer stop()
	if t.Keys, err = crypt.New(ctx, *key, time.Now()); err != nil {
		return err
	}
	faults := 0
	err = t.Verify(ctx, func(m *backup.Manifest, until time.Time) {
		if until.IsZero() {
			fmt.Printf("%s: %s, damaged\n", m.Name, backup.Bytes(m.Size()))
			return
		}
		fmt.Printf("%s: %s, restores from %s to %s\n", m.Name, backup.Bytes(m.Size()), shown(m.Time), shown(until))
	}, func(err error) {
		faults++
		fmt.Println(plainly(err))
	})
	switch {
	case err != nil:
		return err
	case faults > 0:
		return fmt.Errorf("%d faults found in %s", faults, t.Name)
	}
	fmt.Println("no faults found in", t.Name)
	return nil
}
