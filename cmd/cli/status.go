package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/cmd/shell"
	"datapunk/internal/pgerr"
	"datapunk/server/node"
)

// status prints the health of a running node and of its cluster, and fails unless all is well. It needs no leader.
func status(args []string) error {
	flags := newFlags("status")
	url := flags.String("url", nearby(), "the node, as psql would find it")
	timeout := flags.Duration("timeout", 30*time.Second, "fail if the node has not answered by then")
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	config, err := pgconn.ParseConfig(*url)
	if err != nil {
		return err
	}
	for name, value := range map[string]string{"default_transaction_read_only": "on", "default_transaction_isolation": "read committed",
		"datapunk.max_staleness": "-1", "search_path": "pg_catalog", "application_name": node.AdminApplication} {
		config.RuntimeParams[name] = value
	}
	ctx, stop := interruptible()
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, *timeout)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err == nil {
		defer conn.Close(ctx)
		err = printStatus(ctx, conn)
	}
	var refusal *pgconn.PgError
	switch {
	case errors.As(err, &refusal) && pgerr.Code(refusal.Code) == pgerr.CannotConnectNow && refusal.Detail != "":
		fmt.Println(refusal.Detail) // a member whose store is closed lists the nodes there
		return errors.New(strings.TrimSuffix(refusal.Message+": "+refusal.Hint, ": "))
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("the node has not answered within %v: it is unreachable or frozen, or its disk is stalled", *timeout)
	}
	return err
}

func printStatus(ctx context.Context, conn *pgconn.PgConn) error {
	quorum := conn.ExecParams(ctx, "SELECT state, may_fail, advice FROM datapunk.quorum_status", nil, nil, nil, nil).Read()
	if quorum.Err != nil {
		return quorum.Err
	}
	var failures []error
	summary := "this node is in no cluster: datapunk token makes it the first of one"
	for _, row := range quorum.Rows {
		query := "SELECT id, address, role, state, behind, " + placementColumns(ctx, conn) + ", version, sessions FROM datapunk.nodes ORDER BY id"
		if err := shell.PrintPlain(os.Stdout, conn.ExecParams(ctx, query, nil, nil, nil, nil).Read()); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		summary = fmt.Sprintf("healthy: writes go on if %s more of the voters fail", row[1])
		if string(row[0]) != "healthy" {
			failures = append(failures, fmt.Errorf("%s: %s", row[0], row[2]))
		}
	}
	health := conn.ExecParams(ctx, "SELECT * FROM pg_datapunk.health WHERE name <> 'quorum'", nil, nil, nil, nil).Read()
	failures = append(failures, health.Err)
	for _, row := range health.Rows {
		switch state := string(row[1]); {
		case state == "ok":
			fmt.Printf("%s: %s\n", row[0], row[2])
		case state == "warning" && string(row[0]) != "raft groups": // as with a degraded quorum, no other node should be stopped
			fmt.Printf("%s: warning: %s\n", row[0], withRemedy(row))
		default:
			failures = append(failures, fmt.Errorf("%s: %s", row[0], withRemedy(row)))
		}
	}
	if err := errors.Join(failures...); err != nil {
		return err
	}
	fmt.Println(summary)
	return nil
}

// placementColumns includes the region if any node has one.
func placementColumns(ctx context.Context, conn *pgconn.PgConn) string {
	const query = "SELECT id FROM datapunk.nodes n WHERE to_jsonb(n) ->> 'region' IS NOT NULL"
	if len(conn.ExecParams(ctx, query, nil, nil, nil, nil).Read().Rows) > 0 {
		return "region, zone"
	}
	return "zone"
}

// withRemedy returns the detail of a row of datapunk.health, followed by its remedy.
func withRemedy(row [][]byte) string {
	detail := string(row[2])
	if strings.Contains(detail, string(row[3])) {
		return detail
	}
	return detail + "\n  " + string(row[3])
}

// activate puts a restored copy or a fenced standalone node into service.
func activate(args []string) error {
	flags := newFlags("activate")
	url := flags.String("url", nearby(), "the node, as psql would find it")
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("activate takes no argument %q", flags.Arg(0))
	}
	return call(*url, "activate")
}
