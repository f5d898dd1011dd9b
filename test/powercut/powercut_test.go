package powercut

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"datapunk/internal/crypt"
	"datapunk/internal/testsize"
	"datapunk/kv/disk/disktest"
	"datapunk/server/backup"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// step is a statement, and a query that is true once the statement has been acknowledged.
type step struct{ sql, holds string }

func insert(from, to int) step {
	return step{fmt.Sprintf("INSERT INTO ledger SELECT g, md5(g::text) FROM generate_series(%d, %d) g", from, to),
		fmt.Sprintf("SELECT count(*) = %d FROM ledger WHERE id BETWEEN %d AND %d AND note = md5(id::text)", to-from+1, from, to)}
}

var (
	commits = []step{
		{"CREATE TABLE ledger (id int PRIMARY KEY, note text UNIQUE)", "SELECT to_regclass('ledger') IS NOT NULL"},
		insert(1, 10), insert(11, 20),
		{"ALTER SYSTEM SET work_mem = '7MB'", "SELECT current_setting('work_mem') = '7MB'"},
		{sql: "CHECKPOINT"},
		insert(21, 5000), insert(5001, 5010),
		{"CREATE TABLE reading AS SELECT g AS at, g % 10 AS device FROM generate_series(1, 20000) g", "SELECT sum(at) = 200010000 FROM reading"},
	}
	compression = []step{
		{"ALTER TABLE reading SET (datapunk.compressed = on)", "SELECT compressed_rows = 20000 FROM datapunk.compression('reading')"},
		insert(5011, 5020),
		{sql: "VACUUM FULL"},
	}
	oldKey, newKey = strings.Repeat("1a", 32) + "\n", strings.Repeat("2b", 32) + "\n"
)

// progress is what the node has acknowledged.
type progress struct {
	holds             []string
	backedUp, rotated bool
}

// cut is the disk after a power cut.
type cut struct {
	name  string
	image disktest.Image
	progress
}

// life is the node's run through the phases.
type life struct {
	t        *testing.T
	disk     *disktest.Volatile
	conn     *nodetest.Conn
	perPhase int

	mu     sync.Mutex
	random *rand.Rand
	now    progress
	syncs  int   // in the current phase
	sample []cut // of these syncs; nil between phases
}

// beforeSync keeps a uniform sample of a phase's syncs (reservoir sampling).
func (l *life) beforeSync(cutNow func(*rand.Rand) disktest.Image) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sample == nil {
		return
	}
	l.syncs++
	i := l.random.IntN(l.syncs)
	if len(l.sample) < l.perPhase {
		i, l.sample = len(l.sample), append(l.sample, cut{})
	}
	if i < len(l.sample) {
		var lucky *rand.Rand
		if l.random.IntN(2) == 0 {
			lucky = rand.New(rand.NewPCG(l.random.Uint64(), 0))
		}
		l.sample[i] = cut{fmt.Sprintf("sync %d, strict=%v", l.syncs, lucky == nil), cutNow(lucky), l.now}
	}
}

func (l *life) locked(fn func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fn()
}

// phase runs work, and returns cuts during it and at its end.
func (l *life) phase(name string, work func()) (cuts []cut) {
	l.locked(func() { l.syncs, l.sample = 0, []cut{} })
	work()
	l.locked(func() { cuts, l.sample = l.sample, nil })
	if len(cuts) == 0 {
		l.t.Errorf("%s has synced nothing", name)
	}
	cuts = append(cuts, cut{"end", l.disk.Cut(nil), l.now})
	for i := range cuts {
		cuts[i].name = name + ", " + cuts[i].name
	}
	return cuts
}

func (l *life) run(steps ...step) {
	for _, s := range steps {
		if l.conn.Run(s.sql); s.holds != "" {
			l.locked(func() { l.now.holds = append(l.now.holds, s.holds) })
		}
	}
}

func keyFile(t *testing.T, keys string) crypt.Source {
	path := filepath.Join(t.TempDir(), "key")
	nodetest.Must(t, os.WriteFile(path, []byte(keys), 0o600))
	return crypt.Source{File: path}
}

func options(data string, key crypt.Source) config.Options {
	return config.Options{Data: data, Listen: "127.0.0.1:0", Encryption: key, Settings: map[string]string{"datapunk.memory": "256"}}
}

func backUp(root string) string { return "CALL datapunk.backup('" + root + "/backups/node')" }

// live runs a node through all phases, and returns the cuts.
func live(t *testing.T, encrypted bool, seed uint64, perPhase int) (cuts []cut) {
	root, l := t.TempDir(), &life{t: t, random: rand.New(rand.NewPCG(seed, 0)), perPhase: perPhase}
	l.disk = disktest.NewVolatile(t, root, l.beforeSync)
	o := options(root+"/lib/data", crypt.Source{})
	if o.FS = l.disk.FS; encrypted {
		o.Encryption = keyFile(t, oldKey)
	}
	phase := func(name string, work func()) { cuts = append(cuts, l.phase(name, work)...) }
	phase("first start", func() { l.conn = nodetest.Connect(t, servertest.URL(servertest.StartNode(t, o))) })
	phase("commits", func() { l.run(commits...) })
	phase("compression", func() { l.run(compression...) })
	phase("backup", func() {
		l.conn.Run(backUp(root))
		l.locked(func() { l.now.backedUp = true })
	})
	if encrypted {
		phase("key rotation", func() {
			nodetest.Must(t, os.WriteFile(o.Encryption.File, []byte(newKey+oldKey), 0o600))
			l.conn.Run("CALL datapunk.rotate_encryption_key()")
			l.locked(func() { l.now.rotated = true })
			l.run(insert(5021, 5030), step{sql: "CALL datapunk.reencrypt()"}, insert(5031, 5040))
		})
	}
	return cuts
}

// verify starts a node, and checks that it has what was acknowledged, and no part of a transaction.
func (c cut) verify(t *testing.T, o config.Options) *nodetest.Conn {
	conn := nodetest.Connect(t, servertest.URL(servertest.StartNode(t, o)))
	for _, query := range c.holds {
		conn.Want(query, "t")
	}
	if len(c.holds) > 0 {
		conn.Want("SELECT count(*) % 10, count(*) = coalesce(max(id), 0) FROM ledger", "0|t")
	}
	conn.Run("CREATE TABLE afterwards AS SELECT 1")
	conn.Run("CALL datapunk.check()")
	conn.Want("SELECT file, reason FROM datapunk.corruption")
	return conn
}

func (c cut) recover(t *testing.T, encrypted bool) {
	root := t.TempDir()
	nodetest.Must(t, writeImage(c.image, root))
	var key crypt.Source
	switch {
	case c.rotated:
		key = keyFile(t, newKey)
	case encrypted && strings.HasPrefix(c.name, "key rotation"):
		key = keyFile(t, newKey+oldKey)
	case encrypted:
		key = keyFile(t, oldKey)
	}
	conn := c.verify(t, options(root+"/lib/data", key))
	if !strings.HasPrefix(c.name, "backup") {
		return
	}
	if !c.backedUp { // the next backup must not build on a torn file
		conn.Run("DROP TABLE afterwards")
		conn.Run(backUp(root))
	}
	target, err := backup.Open(root + "/backups/node")
	nodetest.Must(t, err)
	target.Keys, err = crypt.New(t.Context(), key, time.Now())
	nodetest.Must(t, err)
	_, err = node.Restore(t.Context(), target, backup.Moment{}, root+"/restored")
	nodetest.Must(t, err)
	c.verify(t, options(root+"/restored", key))
}

func testPowerCuts(t *testing.T, encrypted bool) {
	seed, perPhase := rand.Uint64(), 20
	if testing.Short() {
		seed, perPhase = 1, 2
	}
	if n, err := strconv.ParseUint(os.Getenv("SEED"), 10, 64); err == nil {
		seed = n
	}
	if n, err := strconv.Atoi(os.Getenv("CUTS")); err == nil {
		perPhase = n
	}
	t.Logf("SEED=%d CUTS=%d", seed, perPhase)
	var cuts []cut
	t.Run("life", func(t *testing.T) { cuts = live(t, encrypted, seed, perPhase) })
	for _, c := range cuts {
		t.Run(c.name, func(t *testing.T) { c.recover(t, encrypted) })
	}
}

func TestPowerCuts(t *testing.T) {
	testsize.Slow(t)
	testPowerCuts(t, false)
}

func TestPowerCutsEncrypted(t *testing.T) {
	testsize.Slow(t)
	testPowerCuts(t, true)
}

// Releases up to 0.4 did not sync the self-signed certificate and its key.
func TestEmptyCertificate(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	n := nodetest.StartIn(t, dir)
	for _, emptied := range [][]string{{"server.crt", "server.key"}, {"server.crt"}, {"server.key"}} {
		kept, _ := os.ReadFile(filepath.Join(dir, "server.crt"))
		n.RestartAfter(func() {
			for _, name := range emptied {
				nodetest.Must(t, os.Truncate(filepath.Join(dir, name), 0))
			}
		})
		nodetest.Connect(t, "postgres://postgres@"+n.Address+"/postgres?sslmode=require").Want("SELECT 1", "1")
		if old, _ := os.ReadFile(filepath.Join(dir, "server.crt.old")); emptied[0] == "server.key" && string(old) != string(kept) {
			t.Error("the certificate whose key was empty has not been kept")
		}
	}
}

// writeImage creates an image's tree in an empty directory.
func writeImage(image disktest.Image, dir string) error {
	for _, name := range slices.Sorted(maps.Keys(image)) {
		var err error
		if path := filepath.Join(dir, name); name[len(name)-1] == '/' {
			err = os.MkdirAll(path, 0o700)
		} else {
			err = os.WriteFile(path, image[name], 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
