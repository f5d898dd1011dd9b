package fileio

import (
	"context"
	"flag"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/feature/connect/clientcopy"
)

// Import is one run of datapunk import.
type Import struct {
	clientcopy.Import
	Stdin          io.Reader
	Stdout, Stderr io.Writer

	store    store
	reporter reporter
}

// Flags defines the command's flags.
func (x *Import) Flags(flags *flag.FlagSet) {
	x.Import.Flags(flags)
	x.store.flags(flags)
	flags.StringVar(&x.reporter.reportPath, "rejects", "", "list all rejected lines in this new CSV `file`")
}

// Run loads the files in one transaction. After an error the connection has to be closed.
func (x *Import) Run(ctx context.Context, conn *pgconn.PgConn, operands []string) error {
	x.store.start(ctx)
	defer x.store.close()
	x.Store, x.Reporter, x.reporter.out = &x.store, &x.reporter, x.Stderr
	x.Resolve = func(operand string) (string, error) { return x.store.resolve(operand, x.Stdin) }
	err := x.Inspect(ctx, conn, operands)
	if err == nil {
		err = x.Load()
	}
	if x.reporter.clear(); err != nil {
		return err
	}
	if !x.Exists {
		fmt.Fprintf(x.Stdout, "created table %s\n", x.Definition())
	}
	fmt.Fprintf(x.Stdout, "loaded %s into %s\n", clientcopy.Counted(x.Loaded, "row"), x.Table)
	if x.Rejected > 0 {
		fmt.Fprintf(x.Stdout, "rejected %s\n", clientcopy.Counted(x.Rejected, "line"))
	}
	if x.Read > x.Loaded {
		fmt.Fprintf(x.Stdout, "read %d = %d loaded + %d rejected + %d skipped + %d filtered by the table\n", x.Read, x.Loaded, x.Rejected, x.Skipped, x.Filtered)
	}
	return nil
}
