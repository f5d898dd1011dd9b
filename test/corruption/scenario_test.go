package corruption

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// The outcomes of a round.
const (
	right    = "right answers"
	repaired = "repaired"
	failing  = "XX001"
	refused  = "refused"
)

// ask runs queries, and returns their errors. A wrong answer fails the test.
func (f *fixtures) ask(n *node, options string, list ...string) (failures []error) {
	for _, sql := range list {
		if got, err := n.query(options, sql); err != nil {
			failures = append(failures, err)
		} else if got != f.answers[sql] {
			n.t.Fatalf("wrong answer: %s: %s instead of %s", sql, got, f.answers[sql])
		}
	}
	return failures
}

func (d damage) explains(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == "XX001" && d.named(e.Message)
}

// standalone damages a copy of a node's directory, and starts it. Every third round also tries check and salvage.
func (f *fixtures) standalone(t *testing.T, random *rand.Rand, fixture string) (damage, string) {
	dir := filepath.Join(t.TempDir(), "node")
	copyTree(t, f.dir(fixture), dir)
	d := f.damageRandomFile(t, random, dir)
	return d, f.examine(t, random, d, dir)
}

func (f *fixtures) examine(t *testing.T, random *rand.Rand, d damage, dir string) string {
	if random.IntN(3) > 0 {
		return f.serve(t, d, dir)
	}
	verify := unchanged(t, dir)
	report, sound := command(t, "check", dir)
	if verify("check"); !sound && strings.HasPrefix(d.name, "rows/") {
		f.salvage(t, dir)
	}
	outcome := f.serve(t, d, dir)
	if outcome != right && d.name != "postgresql.auto.conf" && (sound || !d.named(report)) {
		t.Errorf("check has missed the damage: %s", report)
	}
	return outcome
}

func (f *fixtures) serve(t *testing.T, d damage, dir string) string {
	before := listFiles(t, dir)
	n := start(t, dir)
	if !n.running() {
		if !d.named(n.log()) {
			t.Error("the refusal does not name the file")
		}
		after := listFiles(t, dir)
		for name := range before {
			if after[name] == nil && (d.kind == "WAL" || d.kind == "MANIFEST" || d.kind == "marker") { // else the WAL may have been flushed
				t.Errorf("%s was deleted", name)
			}
		}
		d.preserved(t, dir)
		return refused
	}
	all := append(slices.Clone(queries), slotQuery)
	failures := f.ask(n, "", all...)
	for _, sql := range []string{"INSERT INTO scratch VALUES (1)", "CALL datapunk.repair_index()"} {
		if _, err := n.query("", sql); err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) == 0 {
		return right
	}
	for _, err := range failures {
		if !d.explains(err) {
			t.Errorf("an error does not name the damage: %v", err)
		}
	}
	defer d.preserved(t, dir)
	listed := n.run("SELECT file FROM datapunk.corruption") // first: a compaction may heal a Bloom filter at any time
	if f.ask(n, "", all...) == nil && n.writes() {
		return repaired
	}
	if !d.named(listed) {
		t.Error("datapunk.corruption does not list the file")
	}
	return failing
}

// salvage checks that each table of the copy is complete or is reported, and returns the report.
func (f *fixtures) salvage(t *testing.T, dir string) string {
	verify, to := unchanged(t, dir), dir+"-salvaged"
	report, ok := command(t, "salvage", dir, "--to", to)
	t.Log(report)
	if verify("salvage"); strings.Contains(report, "the system catalog") {
		return report
	} else if !ok {
		t.Fatal("salvage has failed")
	}
	n := start(t, to)
	defer n.end(syscall.SIGKILL)
	if strings.Contains(report, "inconsistent") {
		t.Error("the copy is inconsistent")
	}
	for _, sql := range queries {
		reported := func(table string) bool {
			return strings.Contains(sql, table) && strings.Contains(report, "versions of table public."+table)
		}
		if n.run(sql) != f.answers[sql] && !slices.ContainsFunc([]string{"account", "event", "note", "document"}, reported) &&
			!strings.Contains(report, "lost: the commits") {
			t.Errorf("a loss is not reported: %s", sql)
		}
	}
	return report
}

func (f *fixtures) copyCluster(t *testing.T) (dirs []string) {
	for i, root := 0, t.TempDir(); i < 3; i++ {
		dirs = append(dirs, filepath.Join(root, fmt.Sprint(i)))
		copyTree(t, f.dir(fmt.Sprint("cluster/", i)), dirs[i])
	}
	return dirs
}

func (f *fixtures) launchCluster(t *testing.T, dirs []string) (nodes []*node) {
	for i, dir := range dirs {
		nodes = append(nodes, launch(t, dir, f.addresses[i]))
	}
	return nodes
}

// cluster damages one of three killed members, of which the first was the leader.
func (f *fixtures) cluster(t *testing.T, random *rand.Rand) (damage, string) {
	dirs, victim := f.copyCluster(t), random.IntN(3)
	d := f.damageRandomFile(t, random, dirs[victim])
	return d, f.heal(t, d, f.launchCluster(t, dirs), victim)
}

// heal waits until a damaged member passes a check, and all members give right answers.
func (f *fixtures) heal(t *testing.T, d damage, nodes []*node, victim int) string {
	n, other := nodes[victim], nodes[(victim+1)%3]
	eventually(t, "the cluster takes a write", other.writes)
	eventually(t, "the member is sound", func() bool {
		if !n.running() || f.ask(n, local, queries...) != nil {
			return !n.running()
		}
		_, err := n.query(local, "CALL datapunk.check()")
		return err == nil
	})
	for _, n := range nodes {
		eventually(t, "all members answer", func() bool { return !n.running() && n == nodes[victim] || f.ask(n, local, queries...) == nil })
	}
	if !n.running() {
		if d.preserved(t, n.dir); !d.named(n.log()) || d.kind != "state file" {
			t.Error("the member has neither repaired itself nor named a state file")
		}
		return refused
	}
	if !strings.Contains(n.log(), "is repaired") && !strings.Contains(n.log(), "has rejoined") {
		return right
	}
	awaitHealthy(other)
	eventually(t, "the cluster takes a write", n.writes)
	d.preserved(t, n.dir)
	return repaired
}

// backup damages a target with a base backup and an archive, and restores it.
func (f *fixtures) backup(t *testing.T, random *rand.Rand) (damage, string) {
	target, dir := filepath.Join(t.TempDir(), "target"), filepath.Join(t.TempDir(), "node")
	copyTree(t, f.dir("backup"), target)
	d := f.damageRandomFile(t, random, target)
	defer unchanged(t, target)("verify or restore")
	listing, sound := command(t, "verify", target)
	report, ok := command(t, "restore", target, "--data", dir)
	t.Log(listing, report)
	if ok {
		must(t, errors.Join(f.ask(start(t, dir), "", queries...)...))
		return d, right
	}
	if sound || d.fault != "remove" && !d.named(listing+report) {
		t.Error("verify has missed the damage, or it is not named")
	}
	return d, refused
}
