package cli

import (
	"errors"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/term"

	"datapunk/internal/crypt"
	"datapunk/server/maintenance/offline"
	"datapunk/server/node"
)

// check verifies a data directory, or a running node.
func check(args []string) error {
	flags := newFlags("check")
	url := flags.String("url", "", "check this running node, as psql would find it")
	key := keyFlags(flags, new(crypt.Source))
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	dir := flags.Arg(0)
	if err := parseFlags(flags, flags.Args()[min(1, flags.NArg()):]); err != nil {
		return err
	}
	if *url != "" && key.Given() {
		return errKeyUnused
	} else if *url != "" && dir == "" {
		return checkRunning(*url)
	}
	if *url != "" || dir == "" || flags.NArg() > 0 {
		return errors.New("check wants the data directory, or --url for a running node")
	}
	if _, err := os.Stat(dir); err != nil {
		return err
	}
	mounted, err := mount(dir, *key)
	if err != nil {
		return err
	}
	defer mounted.Unmount()
	terminal := term.IsTerminal(int(os.Stderr.Fd()))
	step := func(what string, share float64) {
		if !terminal {
			return
		}
		line := what
		if share > 0 {
			line = fmt.Sprintf("%s %3.0f %%", what, share*100)
		}
		fmt.Fprintf(os.Stderr, "\r\x1b[K%s", line)
	}
	found := 0
	report := func(format string, args ...any) {
		found++
		if terminal {
			fmt.Fprint(os.Stderr, "\r\x1b[K")
		}
		fmt.Printf(format+"\n", args...)
	}
	ctx, stop := interruptible()
	defer stop()
	err = node.Check(ctx, dir, step, report)
	if terminal {
		fmt.Fprint(os.Stderr, "\r\x1b[K")
	}
	if errors.Is(err, offline.ErrRunning) || errors.Is(err, offline.ErrPlaced) {
		fmt.Println(err)
		err = nil
	}
	switch {
	case err != nil:
		return err
	case found > 0:
		return fmt.Errorf("%d faults found in %s", found, dir)
	}
	fmt.Println("no faults found in", dir)
	return nil
}

// checkRunning has a node check itself. The session is read-only, so that a follower does not proxy it to the leader.
func checkRunning(url string) error {
	config, err := pgconn.ParseConfig(url)
	if err != nil {
		return err
	}
	for name, value := range map[string]string{"default_transaction_read_only": "on", "default_transaction_isolation": "read committed",
		"statement_timeout": "0", "client_min_messages": "warning"} {
		config.RuntimeParams[name] = value
	}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { fmt.Println(n.Message) }
	ctx, stop := interruptible()
	defer stop()
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := conn.Exec(ctx, "CALL datapunk.check()").Close(); err != nil {
		return err
	}
	fmt.Println("no faults found")
	return nil
}
