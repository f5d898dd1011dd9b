package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"datapunk/cmd/shell"
)

// nearby says how a node of this machine is found, where PostgreSQL's variables (PGHOST, PGPORT, PGUSER, PGDATABASE) do not: by the
// socket of the service, by that of a node that somebody started, or by TCP.
func nearby() string {
	var words []string
	for _, w := range []struct{ variable, word string }{{"PGHOST", "host=/run/datapunk,/tmp,localhost"}, {"PGUSER", "user=postgres"}, {"PGDATABASE", "dbname=postgres"}} {
		if os.Getenv(w.variable) == "" {
			words = append(words, w.word)
		}
	}
	return strings.Join(words, " ")
}

// sql runs the shell, on a server or on a private node.
func sql(args []string) error {
	flags, s, private := newFlags("sql"), shell.New(), &privateNode{}
	s.Flags(flags)
	private.flags(flags)
	if err := flagError(flags, s.Parse(flags, args)); err != nil {
		return err
	}
	signals := []os.Signal{syscall.SIGTERM} // the shell handles Ctrl-C
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	switch {
	case private.Data != "" && s.NamesServer():
		return errors.New("--data opens a directory: leave out the host, port and URL")
	case private.Data != "":
		return private.run(ctx, s)
	case private.Encryption.Given() || private.Settings != nil || private.File+private.logFile != "":
		return errors.New("--config, --setting, --server-log and the encryption key need --data")
	case os.Getenv("PGSERVICE") == "":
		s.Defaults = nearby()
	}
	return s.Run(ctx)
}
