package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/cmd/dbimport"
	"datapunk/cmd/fileio"
	"datapunk/feature/connect/clientcopy"
)

// importer imports a kind of source other than data files. It parses all arguments itself.
type importer struct {
	accepts func(source string) bool
	run     func(args []string) error
}

var importers = []importer{{dbimport.Accepts, importDatabase}}

// exitRejected is the status of an import that has committed, but without some rows.
const exitRejected = 3

// importCommand chooses the importer by the first argument that is not a flag or the value of --url.
func importCommand(args []string) error {
	for i, arg := range args {
		if strings.HasPrefix(arg, "-") || i > 0 && strings.TrimLeft(args[i-1], "-") == "url" {
			continue
		}
		if k := slices.IndexFunc(importers, func(x importer) bool { return x.accepts(arg) }); k >= 0 {
			return importers[k].run(args)
		}
	}
	x := &fileio.Import{Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	err := runFileCommand("import for files", args, x)
	if request, ok := errors.AsType[helpRequest](err); ok {
		for _, other := range importers {
			request.sets = append(request.sets, flagSets(other.run)...)
		}
		return request
	}
	if err == nil && x.Rejected > 0 {
		os.Exit(exitRejected)
	}
	return err
}

func exportCommand(args []string) error {
	return runFileCommand("export", args, &fileio.Export{Stdout: os.Stdout, Stderr: os.Stderr})
}

type fileCommand interface {
	Flags(*flag.FlagSet)
	Run(ctx context.Context, conn *pgconn.PgConn, operands []string) error
}

func runFileCommand(name string, args []string, command fileCommand) error {
	flags := newFlags(name)
	url := flags.String("url", nearby(), "the node, as psql would find it")
	command.Flags(flags)
	operands, err := fileio.ParseFlags(flags, args)
	if err != nil {
		return usageError{flagError(flags, err)}
	}
	if len(operands) == 0 {
		return usageError{flagError(flags, errors.New("a file is missing"))}
	}
	config, err := pgconn.ParseConfig(*url)
	if err != nil {
		return err
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		fmt.Fprintf(os.Stderr, "%s: %s\n", strings.ToLower(n.Severity), n.Message)
	}
	ctx, stop := interruptible()
	defer stop()
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return fmt.Errorf("%w\n  Start a node with datapunk start, or name one with --url", err)
	}
	defer conn.Close(ctx)
	if err := command.Run(ctx, conn, operands); err != nil {
		return errors.New(clientcopy.Describe(err))
	}
	return nil
}
