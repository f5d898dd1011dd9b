package main

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/node"
)

// token prints what lets nodes join the cluster of a running node. A node by itself becomes the first of one.
func token(args []string) error {
	flags := flag.NewFlagSet("token", flag.ContinueOnError)
	url := flags.String("url", nearby(), "the node, as psql would find it")
	valid := flags.String("valid", "", "for how long it lets nodes in, such as '1 hour'; without it a day")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("token takes no argument %q", flags.Arg(0))
	}
	return call(*url, "token", *valid)
}

// status prints how the cluster of a running node is. It needs no leader.
func status(args []string) error {
	flags := flag.NewFlagSet("status", flag.ContinueOnError)
	url := flags.String("url", nearby(), "the node, as psql would find it")
	if err := flags.Parse(args); err != nil {
		return err
	}
	config, err := pgconn.ParseConfig(*url)
	if err != nil {
		return err
	}
	config.RuntimeParams["default_transaction_read_only"], config.RuntimeParams["datapunk.max_staleness"] = "on", "-1"
	ctx, stop := interruptible()
	defer stop()
	s := &shell{out: os.Stdout}
	if s.conn, err = pgconn.ConnectConfig(ctx, config); err != nil {
		return err
	}
	defer s.conn.Close(ctx)
	results, err := s.conn.Exec(ctx, "SELECT state, may_fail, advice FROM datapunk.quorum_status").ReadAll()
	if err != nil {
		return err
	}
	if len(results[0].Rows) == 0 {
		fmt.Println("this node is in no cluster: datapunk token makes it the first of one")
		return nil
	}
	s.statement(ctx, "SELECT id, address, role, state, behind, zone, version, sessions FROM datapunk.nodes ORDER BY id")
	row := results[0].Rows[0]
	if string(row[0]) != "healthy" {
		return fmt.Errorf("%s: %s", row[0], row[2])
	}
	fmt.Printf("healthy: writes go on if %s more of the voters fail\n", row[1])
	return nil
}

// recoverCluster makes a stopped member the only one of its cluster, after it has said what that may lose.
func recoverCluster(args []string) error {
	flags := flag.NewFlagSet("recover", flag.ContinueOnError)
	data := flags.String("data", "", "the `directory` of the member that is left")
	force := flags.Bool("accept-loss", false, "do it; without this it only says what may be lost")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *data == "" || flags.NArg() > 0 {
		return errors.New("recover wants --data DIR")
	}
	found, err := node.Recover(*data, !*force)
	if err != nil {
		return err
	}
	fmt.Printf(`The log of this node ends with entry %d.
  Lost: every commit that only the other nodes have, also if its client was told that it is committed.
  Kept: the %d last entries, of which this node does not know that a majority had them; their clients may have got an error.
  Kept too, if this node was the leader: the commits that its store has and its log lacks.
  If several nodes are left, recover the one whose log ends last. The others stay out, and join with empty directories.
`, found.Last, found.Last-found.Committed)
	if !*force {
		return errors.New("nothing was changed: give --accept-loss if the majority is gone for good")
	}
	fmt.Println("This node is now the only one of its cluster. Start it, and let new nodes join with a new token.")
	return nil
}
