package cli

import (
	"errors"
	"fmt"

	"datapunk/internal/crypt"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/node"
)

// token prints what lets nodes join the cluster of a running node. A node by itself becomes the first of one.
func token(args []string) error {
	flags := newFlags("token")
	url := flags.String("url", nearby(), "the node, as psql would find it")
	valid := flags.String("valid", "", "for how long it lets nodes in, such as '1 hour'; without it a day")
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("token takes no argument %q", flags.Arg(0))
	}
	return call(*url, "token", *valid)
}

// recoverCluster makes a stopped member the only one of its cluster, after it has said what that may lose.
func recoverCluster(args []string) error {
	flags := newFlags("recover")
	data := flags.String("data", "", "the `directory` of the member that is left")
	key := keyFlags(flags, new(crypt.Source))
	force := flags.Bool("accept-loss", false, "do it; without this it only says what may be lost")
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	if *data == "" || flags.NArg() > 0 {
		return errors.New("recover wants --data DIR")
	}
	mounted, err := mount(*data, *key)
	if err != nil {
		return err
	}
	defer mounted.Unmount()
	found, err := node.Recover(*data, !*force)
	if err != nil {
		return err
	}
	fmt.Printf(`The Raft log of this node ends with entry %d.
  Lost: every commit that only the other nodes have, also if its client was told that it is committed.
  Kept: the %d last entries, of which this node does not know that a majority had them; their clients may have got an error.
  Kept too, if this node was the leader: the commits that its store has and its log lacks.
  If several nodes are left, recover the one whose log ends last. The others are fenced, and join with empty directories.
  Make sure that the lost nodes are down: they stop only when they reach this node or its archive.
  An archive may have more commits than this node: datapunk verify shows how far it goes.
`, found.Last, found.Last-found.Committed)
	if groups, _ := raftgroup.OnDisk(*data); len(groups) > 0 {
		fmt.Printf("  The same holds for each of its %d data groups, so a recent transaction in several groups may be kept in part.\n", len(groups))
	}
	if !*force {
		return errors.New("nothing was changed: give --accept-loss if the majority is gone for good")
	}
	fmt.Println("This node is now the only one of its cluster. Start it, and let new nodes join with a new token.")
	return nil
}
