package corruption

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// largest returns a zeroed sector for the largest file of a kind.
func (f *fixtures) largest(t *testing.T, dir, kind string) damage {
	d, files := damage{kind: kind, fault: "zero"}, listFiles(t, dir)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if k, _ := f.kindOf(name); k == kind && (d.name == "" || files[name].Size() > files[d.name].Size()) {
			d.name = name
		}
	}
	d.apply(t, dir, middle)
	return d
}

func wantText(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("%q is not in: %v", part, got)
		}
	}
}

// repairsDerivedData follows docs/guide/corruption.md for an index and for column segments.
func (f *fixtures) repairsDerivedData(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "node")
	copyTree(t, f.dir("stopped"), dir)
	index, segments := f.largest(t, dir, "sstable: index"), f.largest(t, dir, "sstable: column segments")
	n := start(t, dir)
	if out, ok := command(t, "backup", t.TempDir(), "--url", n.url()); ok || !index.named(n.run("SELECT file FROM datapunk.corruption")) {
		t.Errorf("a backup has not made the damage known: %s", out)
	}
	failures := f.ask(n, "", queries...)
	if wantText(t, failures, "index public.by_name of table public.account", index.name, "segments of table public.event"); len(failures) != 2 {
		t.Errorf("other statements have failed too: %v", failures)
	}
	wantText(t, n.run("SELECT kind, relation FROM datapunk.corruption"), "index public.by_name", "column segments public.event")
	for _, args := range [][]string{{"status", "--url", n.url()}, {"check", "--url", n.url()}, {"check", dir}} {
		if out, ok := command(t, args...); ok || !index.named(out) && !segments.named(out) {
			t.Errorf("%v: %s", args, out)
		}
	}
	n.run("CALL datapunk.repair_index('by_name')", "CALL datapunk.repair_index('public.event')")
	must(t, errors.Join(f.ask(n, "", queries...)...))
	eventually(t, "the files are retired", func() bool { return n.run("SELECT count(*) FROM datapunk.corruption") == "[[0]]" })
	index.preserved(t, dir)
	segments.preserved(t, dir)
	wantText(t, n.run("SELECT relname FROM datapunk.segments"), "event")
	mustCommand(t, "check", "--url", n.url())
	mustCommand(t, "backup", t.TempDir(), "--url", n.url())

	n.run(`CREATE ROLE owner; CREATE TABLE owned AS SELECT 1 a; ALTER TABLE owned OWNER TO owner;
		CREATE FUNCTION as_owner(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN ASSERT current_user = 'owner'; RETURN $1; END$$;
		CREATE INDEX ON owned (as_owner(a))`, "CALL datapunk.repair_index('owned')", "CALL datapunk.check()")
	_, err := n.query("&role=owner", "CALL datapunk.repair_index('owned')")
	wantText(t, err, "42501")
	_, err = n.query("", "CALL datapunk.repair_index('account_pkey')")
	wantText(t, err, "holds the rows")
}

func (f *fixtures) salvagesTable(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "node")
	copyTree(t, f.dir("stopped"), dir) // a killed node may have sstables that are not in use
	d := f.largest(t, dir, "sstable")
	wantText(t, f.salvage(t, dir), d.name, "row versions of table public.", "rebuilt: ")
	mustCommand(t, "check", dir+"-salvaged")
}

// salvagesCompressedRows: a damaged segment is an error, and a salvage keeps the others and the later changes.
func salvagesCompressedRows(t *testing.T) {
	f := &fixtures{root: t.TempDir()}
	n := start(t, f.dir("node"), "-c", "autovacuum=off")
	n.run("CREATE TABLE cold WITH (datapunk.compressed) AS SELECT g AS id, md5(g::text) FROM generate_series(1, 7 * 32768) g",
		"CREATE INDEX ON cold (id)", "CHECKPOINT", "DELETE FROM cold WHERE id = 1")
	n.end(syscall.SIGTERM)
	f.largest(t, n.dir, "sstable")
	n = start(t, n.dir)
	_, err := n.query("", "SELECT max(md5) FROM cold")
	wantText(t, err, "XX001", "table public.cold")
	n.end(syscall.SIGTERM)
	out, _ := command(t, "salvage", n.dir, "--to", f.dir("salvaged"))
	wantText(t, out, " compressed rows of table public.cold", "rebuilt: index")
	lost := strings.TrimSuffix(regexp.MustCompile(`\d+ compressed`).FindString(out), "compressed")
	mustCommand(t, "check", f.dir("salvaged"))
	wantText(t, start(t, f.dir("salvaged")).run("SELECT count(md5) + "+lost+", min(id), max(id) FROM cold"), "[[229375 2 229376]]")
}

// repairsMembers damages a member's Raft log before the start, and then an sstable of the running leader.
func (f *fixtures) repairsMembers(t *testing.T) {
	dirs := f.copyCluster(t)
	d := f.largest(t, dirs[1], "Raft log")
	nodes := f.launchCluster(t, dirs)
	wantText(t, f.heal(t, d, nodes, 1), repaired)
	wantText(t, nodes[1].log(), "as node 4")
	var leader int
	eventually(t, "there is a leader", func() bool {
		leader = (leader + 1) % 3
		follows, _ := nodes[leader].query(local, "SELECT pg_is_in_recovery()")
		return follows == "[[f]]"
	})
	eventually(t, "the leader has repaired itself", func() bool { // a compaction may just have made the file obsolete
		f.heal(t, f.largest(t, dirs[leader], "sstable"), nodes, leader)
		return strings.Contains(nodes[leader].log(), "is repaired")
	})
}
