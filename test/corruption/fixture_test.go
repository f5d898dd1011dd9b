package corruption

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"datapunk/kv"
	"datapunk/kv/store"
)

const byRows = "SET datapunk.columnar = off; "

// queries read every table by each of its access paths.
var queries = []string{
	"SELECT count(*), sum(hashtext(a::text)) FROM account a",
	"SET enable_sort = off; SELECT sum(hashtext(a::text)) FROM (SELECT * FROM account ORDER BY id DESC LIMIT 100000) a",
	"SET enable_seqscan = off; SELECT count(*), sum(hashtext(name)) FROM account WHERE name > ''",
	"SELECT sum((SELECT balance FROM account WHERE id = g)) FROM generate_series(1, 6000, 97) g",
	"SELECT count(*), sum(id), sum(hashtext(tag)) FROM event",
	byRows + "SELECT count(*), sum(id), sum(hashtext(tag)) FROM event",
	"SELECT count(*), sum(id), sum(hashtext(body)) FROM note",
	"SELECT count(*), sum(n), sum(hashtext(body)), bool_and(md5(body) = sum) FROM document",
	"SELECT count(*), sum(id), sum(hashtext(tag)) FROM cold",
	byRows + "SET enable_seqscan = off; SELECT count(*), sum(hashtext(c::text)) FROM cold c WHERE id > 39000",
}

// writeDocuments inserts or replaces values of 5 kB to 1 MB. Those with an even id are incompressible.
func writeDocuments(first, last int) string {
	return fmt.Sprintf(`INSERT INTO document SELECT id, 0, md5(body), body FROM generate_series(%d, %d) id,
		LATERAL (SELECT string_agg(encode(sha512(int4send(%[2]d + g * (1 - id %% 2))), 'base64'), '') body
			FROM generate_series(1, (ARRAY[60, 60, 200, 200, 1000, 1500, 11500])[id]) g) b
		ON CONFLICT (id) DO UPDATE SET sum = excluded.sum, body = excluded.body`, first, last)
}

// slotQuery reads a transaction that is large enough to have a file in stream/.
const slotQuery = "SELECT count(*), sum(hashtext(data)) FROM pg_logical_slot_peek_changes('s', NULL, NULL) WHERE data LIKE '%public.note%'"

// fixtures are built once, and copied for each round.
type fixtures struct {
	root      string
	answers   map[string]string
	kinds     map[string]string // of sstables that have derived data only, by name
	addresses []string          // of the cluster's members
}

func (f *fixtures) dir(name string) string { return filepath.Join(f.root, name) }

func buildFixtures(t *testing.T) *fixtures {
	f := &fixtures{root: t.TempDir(), answers: map[string]string{}, kinds: map[string]string{}}
	n := start(t, f.dir("stopped"), "-c", "autovacuum=off")
	n.run("CREATE TABLE account (id int PRIMARY KEY, name text, balance int)", "CREATE TABLE event (id int PRIMARY KEY, tag text)",
		"CREATE TABLE note (id serial PRIMARY KEY, body text)", "CREATE TABLE scratch (a int)", "ALTER SYSTEM SET work_mem = '8MB'", "CHECKPOINT",
		"INSERT INTO account SELECT g, md5(g::text), g FROM generate_series(1, 6000) g", "CHECKPOINT",
		"INSERT INTO event SELECT g, md5(g::text) FROM generate_series(1, 9000) g", "CHECKPOINT")
	n.run("CREATE TABLE cold (id int PRIMARY KEY, tag text)", "INSERT INTO cold SELECT g, hashint4(g) % 50 FROM generate_series(1, 40000) g",
		"ALTER TABLE cold SET (datapunk.compressed = on, datapunk.segmentby = tag)", "CHECKPOINT", "DELETE FROM cold WHERE id % 1000 = 0")
	n.run("CREATE TABLE document (id int PRIMARY KEY, n int, sum text, body text)", writeDocuments(1, 7))
	n.run("UPDATE account SET balance = -balance WHERE id % 3 = 0", "DELETE FROM account WHERE id % 50 = 0", "CHECKPOINT",
		"SELECT pg_create_logical_replication_slot('s', 'test_decoding')",
		fmt.Sprintf("ALTER SYSTEM SET datapunk.archive = '%s'", f.dir("backup")), "SELECT pg_reload_conf()")
	eventually(t, "the archive has begun", func() bool { return len(listFiles(t, f.dir("backup/backups"))) > 0 })
	n.run("INSERT INTO note (body) SELECT repeat(md5(g::text), 400) FROM generate_series(1, 100) g", "CHECKPOINT")
	f.derive(n, "sstable: index", "CREATE INDEX by_name ON account (name)")
	f.derive(n, "sstable: column segments", "ALTER TABLE event SET (datapunk.columnar = on)", "VACUUM event")
	if tierLocation != "" {
		moveToTier(n)
	}
	n.run(writeDocuments(2, 3), "UPDATE document SET n = n + 1 WHERE id < 7", "DELETE FROM document WHERE id = 4")
	wantText(t, n.run("SELECT count(*) FROM document WHERE md5(body) = sum"), "[[6]]")
	for i := range 60 {
		n.run(fmt.Sprintf("INSERT INTO note (body) VALUES (repeat('%d', 400)); UPDATE account SET balance = 0 WHERE id = %[1]d", i))
	}
	for _, sql := range append(slices.Clone(queries), slotQuery) {
		f.answers[sql] = n.run(sql)
	}
	n.process.Signal(syscall.SIGSTOP)
	copyTree(t, n.dir, f.dir("killed"))
	n.process.Signal(syscall.SIGCONT)
	n.end(syscall.SIGTERM)
	for _, name := range []string{"stopped", "killed"} { // the rounds must not write to the archive
		must(t, os.WriteFile(f.dir(name+"/postgresql.auto.conf"), []byte("work_mem = '8MB'\n"), 0o600))
	}
	f.buildCluster(t)
	return f
}

// derive runs statements that load a new storage, and notes the kind of its sstable, which is the one with the highest keys before the large values.
// Nothing may be written to that storage afterwards, so that no compaction merges the file with another.
func (f *fixtures) derive(n *node, kind string, statements ...string) {
	n.run(append(statements, "CHECKPOINT")...)
	var highest kv.CorruptionError
	for name := range listFiles(n.t, n.dir) {
		if data, _ := os.ReadFile(filepath.Join(n.dir, name)); strings.HasSuffix(name, ".sst") && len(data) > 50_000 {
			data[0]++ // the error then has the keys of the first block
			d, ok := errors.AsType[*kv.CorruptionError](store.VerifyFile(name, bytes.NewReader(data), int64(len(data))))
			if ok && len(d.End) >= kv.StorageLen && !kv.IsOverflow(d.End) && bytes.Compare(d.End, highest.End) > 0 {
				highest = *d
			}
		}
	}
	f.kinds[highest.File] = kind
}

func (f *fixtures) buildCluster(t *testing.T) {
	f.addresses = []string{clusterPorts.free(t), clusterPorts.free(t), clusterPorts.free(t)}
	copyTree(t, f.dir("stopped"), f.dir("cluster/0"))
	first := launch(t, f.dir("cluster/0"), f.addresses[0]).await()
	token, nodes := strings.TrimSpace(mustCommand(t, "token", "--url", first.url())), []*node{first}
	for i := 1; i < 3; i++ {
		nodes = append(nodes, launch(t, f.dir(fmt.Sprint("cluster/", i)), f.addresses[i], "--join", first.address, "--token", token))
	}
	awaitHealthy(first)
	for range 20 {
		eventually(t, "the cluster takes a write", first.writes)
	}
	for _, n := range nodes {
		n.end(syscall.SIGKILL)
	}
}

func (n *node) writes() bool {
	_, err := n.query("", "INSERT INTO scratch VALUES (1)")
	return err == nil
}

func awaitHealthy(n *node) {
	eventually(n.t, "the cluster is healthy", func() bool {
		state, _ := n.query(local, "SELECT state, (SELECT count(*) FROM datapunk.nodes) FROM datapunk.quorum_status")
		return state == "[[healthy 3]]"
	})
}

// listFiles returns the files below a directory by relative name, except those that only reserve space, are temporary or hold statistics.
func listFiles(t *testing.T, dir string) map[string]fs.FileInfo {
	files := map[string]fs.FileInfo{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(d.Name(), "spare-") || d.Name()[0] == '.' || name == "reserve" ||
			strings.HasSuffix(name, ".tmp") || strings.HasSuffix(name, ".stat") || strings.HasPrefix(name, "tiers/cache/") {
			return nil
		}
		if info, err := d.Info(); err == nil {
			files[name] = info
		}
		return nil
	}))
	return files
}

// copyTree copies a directory. The zeros at the end of preallocated logs become holes.
func copyTree(t *testing.T, from, to string) {
	for name := range listFiles(t, from) {
		data, err := os.ReadFile(filepath.Join(from, name))
		must(t, err)
		path := filepath.Join(to, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, data[:usedBytes(data)], 0o600))
		must(t, os.Truncate(path, int64(len(data))))
	}
}
