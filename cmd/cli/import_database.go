package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"datapunk/cmd/dbimport"
	"datapunk/cmd/fileio"
	"datapunk/feature/connect/clientcopy"
)

func importDatabase(args []string) error {
	x := &dbimport.Import{Out: os.Stdout}
	flags := newFlags("import for postgres://…, mysql://… and FILE.sql[.gz]")
	flags.StringVar(&x.Target, "url", nearby(), "the node and database, as psql would find them")
	x.Flags(flags)
	operands, err := fileio.ParseFlags(flags, args)
	if err != nil {
		return usageError{flagError(flags, err)}
	}
	if len(operands) != 1 {
		return errors.New("import takes one database or dump; --url names the target")
	}
	ctx, stop := interruptible()
	defer stop()
	switch err := x.Run(ctx, operands[0]); {
	case err != nil:
		if _, more, ok := strings.Cut(clientcopy.Describe(err), "\n"); ok && !strings.Contains(err.Error(), more) {
			return fmt.Errorf("%w\n%s", err, more)
		}
		return err
	case x.Incomplete():
		os.Exit(exitRejected)
	}
	return nil
}
