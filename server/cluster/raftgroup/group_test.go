package raftgroup_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	_ "datapunk/feature/security/encryption"
	"datapunk/internal/crypt"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/maintenance/offline"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

var must = nodetest.Must

func (p *peer) awaitOnDisk(want ...kv.GroupID) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if ids, _ := raftgroup.OnDisk(p.options.Data); slices.Equal(ids, want) {
			return
		} else if time.Now().After(deadline) {
			p.t.Fatalf("got replicas %v, want %v", ids, want)
		}
	}
}

func wantError(t *testing.T, err error, part string) {
	if t.Helper(); err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got %v, want an error with %q", err, part)
	}
}

// TestMoves moves a group's only replica to another node and back, while a client writes.
func TestMoves(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testMoves)
}

func testMoves(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=2", "datapunk.voters=1")
	distribute(c)
	b := a.join()
	c.Await("SELECT state FROM datapunk.nodes", "ready", "ready")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	writer, rounds, done := a.connect(), 0, make(chan error, 1)
	go func() {
		var err error
		for ; err == nil && ctx.Err() == nil; rounds++ {
			_, err = writer.Try("UPDATE t SET n = n + 1 WHERE id <= 10")
			time.Sleep(10 * time.Millisecond) // lets virtual time advance
		}
		done <- err
	}()
	plan, err := a.Groups().Plan(ctx)
	if err != nil || len(plan) != 1 {
		t.Fatal(plan, err)
	}
	must(t, a.Groups().Apply(ctx, plan[0], 50<<20))
	must(t, a.Groups().Apply(ctx, plan[0], 0)) // it is done already
	c.Want(leaders, "1", "2")
	a.awaitOnDisk(3 - plan[0].Group)
	wantError(t, a.Groups().Apply(ctx, shard.GroupStep{Action: "remove replica", Group: plan[0].Group, From: 2}, 0), "has changed")
	c.Run("CALL datapunk.remove_node('2')")
	stop()
	must(t, <-done)
	c.Want("SELECT sum(n) FROM t", fmt.Sprint(10*rounds))
	c.Want(voters, "1|2")
	b.awaitOnDisk()
}

// TestRepair tops groups up, and rebuilds a missing replica and one with a damaged log.
func TestRepair(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testRepair)
}

func testRepair(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=2")
	distribute(c)
	a.join()
	b := a.join()
	c.Await(voters, "1|2", "2|2", "3|2")
	b.stop()
	c.Await(health, "warning")
	must(t, os.RemoveAll(raftgroup.Path(b.options.Data, 1)))
	logs, _ := filepath.Glob(raftgroup.Path(b.options.Data, 2) + "/cluster/log/*")
	for _, path := range logs {
		must(t, os.WriteFile(path, bytes.Repeat([]byte("x"), 4096), 0o600))
	}
	var faults string
	err := node.Check(t.Context(), b.options.Data, func(string, float64) {}, func(format string, args ...any) { faults += fmt.Sprintf(format, args...) })
	if !errors.Is(err, offline.ErrPlaced) || !strings.Contains(faults, "groups/2/cluster/log") {
		t.Errorf("check: %v, %q", err, faults)
	}
	_, err = node.RecoverWith(b.options, true)
	wantError(t, err, "no replica of Raft group 1")
	b.start()
	c.Await(voters, "1|2", "2|2", "3|2")
	a.stop()
	b.connect().Await(total, all)
}

// TestRecover goes on from the last of two replicas: online, and offline with the meta group.
func TestRecover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testRecover)
}

func testRecover(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=1")
	b := a.join()
	c.Await("SELECT voters FROM datapunk.quorum_status", "2")
	distribute(c)
	c.Fails("CALL datapunk.recover_groups(true)", "no Raft group has lost")
	must(t, b.Groups().Close()) // the meta group keeps its majority
	c.Await(health, "failing")
	c.Fails("CALL datapunk.remove_node('2')", "which has no leader")
	c.Fails("CALL datapunk.recover_groups()", "nothing was changed")
	c.Run("CALL datapunk.recover_groups(accept_loss => true)")
	c.Await(total, all)
	c.Want("SELECT id FROM datapunk.nodes", "1")

	last := a.join()
	c.Await(voters, "1|1", "3|1")
	last.stop()
	a.stop()
	_, err := node.RecoverWith(last.options, false)
	must(t, err)
	last.start().connect().Await(total, all)
}

// TestInterruptedCreation abandons the group's number, and deletes its replica.
func TestInterruptedCreation(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testInterruptedCreation)
}

func testInterruptedCreation(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=1")
	b := a.join()
	c.Await("SELECT voters FROM datapunk.quorum_status", "2")
	obstacle := filepath.Join(b.options.Data, raftgroup.Folder)
	must(t, os.WriteFile(obstacle, nil, 0o600))
	_, err := a.Groups().Ensure(t.Context())
	wantError(t, err, "on node 2")
	must(t, os.Remove(obstacle))
	distribute(c)
	a.awaitOnDisk(2)
	c.Want(voters, "1|1", "2|1")
}

// TestEncryption converts a directory with groups, and rotates its key.
func TestEncryption(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testEncryption)
}

func testEncryption(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=2")
	readable := func() (files []string) {
		must(t, filepath.WalkDir(filepath.Join(a.options.Data, raftgroup.Folder), func(path string, _ fs.DirEntry, err error) error {
			if text, _ := os.ReadFile(path); bytes.Contains(text, []byte("confidential")) {
				files = append(files, path)
			}
			return err
		}))
		return files
	}
	distribute(c)
	if a.stop(); readable() == nil {
		t.Fatal("the rows are in no group's files")
	}
	a.options.Encryption = crypt.Source{Command: "printf %064d 7"}
	c = a.start().connect()
	c.Run("UPDATE t SET n = 1")
	c.Run("CALL datapunk.rotate_encryption_key()")
	c.Run("CALL datapunk.reencrypt()")
	c.Run("CALL datapunk.check()")
	c.Want("SELECT plaintext_files FROM datapunk.encryption_status", "0")
	c.Want(total, all)
	keys := crypt.Of(a.options.Data).Keys()
	if a.stop(); readable() != nil {
		t.Errorf("not encrypted: %v", readable())
	}
	tables, _ := filepath.Glob(a.options.Data + "/groups/*/rows/*.sst")
	if len(tables) == 0 || slices.ContainsFunc(tables, func(path string) bool { id, _ := keys.DataKeyOf(path); return id != keys.Status().DataID }) {
		t.Errorf("not all of %v have the new key", tables)
	}
}

// TestSalvage merges the replicas into a standalone node, and reports a group that is missing.
func TestSalvage(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testSalvage)
}

func testSalvage(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=2")
	distribute(c)
	c.Run("UPDATE t SET n = -id; CREATE UNIQUE INDEX ON t (n)")
	a.stop()
	original := a.options.Data
	salvage := func(want string) {
		var report string
		a.options.Data = t.TempDir()
		_, err := node.Salvage(t.Context(), original, a.options.Data, func(format string, args ...any) { report += fmt.Sprintf(format+"\n", args...) })
		if must(t, err); strings.Contains(report, "lost: its shards of") != (want == "f") || strings.Contains(report, "inconsistent") {
			t.Error(report)
		}
		c := a.start().connect()
		defer a.stop()
		c.Want("SELECT sum(id) = 5050 FROM t", want)
		c.Run("INSERT INTO t VALUES (0, 0)")
		c.Run("CALL datapunk.check()")
	}
	salvage("t")
	must(t, os.RemoveAll(raftgroup.Path(original, 2)))
	salvage("f")
}

func TestLeadersReturnAfterRestart(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testLeadersReturnAfterRestart)
}

func testLeadersReturnAfterRestart(t *testing.T) {
	a, c := found(t, electionTimeout+"=2s") // a node gets leaders back after ten of these
	b := a.join()
	a.join()
	distribute(c)
	b.stop()
	c.Await(leaders, "1", "3")
	b.start()
	c.Await(leaders, "1", "2", "3")
}

// TestWorkSurvivesHandover moves a group's leader while its store is in use, as by datapunk.check.
func TestWorkSurvivesHandover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testWorkSurvivesHandover)
}

func testWorkSurvivesHandover(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=1")
	a.join()
	c.Await("SELECT voters FROM datapunk.quorum_status", "2")
	distribute(c)
	c.Await(voters, "1|1", "2|1")
	c.Await(leaders, "1")
	calls, moved := 0, make(chan error, 1)
	must(t, a.Groups().AwaitEachStore(t.Context(), func(ctx context.Context, s *raftgroup.Store) error {
		if calls++; calls > 1 {
			return nil
		}
		go func() {
			moved <- a.Groups().Apply(t.Context(), shard.GroupStep{Action: "move leader", Group: s.Group, From: 1, To: 2}, 0)
		}()
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
		}
		return ctx.Err()
	}))
	if calls != 2 {
		t.Fatalf("got %d calls, want 2", calls)
	}
	must(t, <-moved)
}
