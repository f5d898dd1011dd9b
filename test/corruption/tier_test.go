package corruption

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"datapunk/kv/bucket"
)

// tierLocation is an S3 prefix for the fixtures' tables, or "".
var tierLocation = os.Getenv("TIER_LOCATION")

func moveToTier(n *node) {
	n.run("CREATE TABLESPACE cold LOCATION '"+tierLocation+"'", "ALTER TABLE ALL IN TABLESPACE pg_default SET TABLESPACE cold",
		"ALTER INDEX by_name SET TABLESPACE cold", "CALL datapunk.sync_tablespaces()")
	wantText(n.t, n.run("SELECT files >= 6 FROM datapunk.tablespaces"), "[[t]]")
}

// object damages an object in the bucket. The copy of the fixture first takes its own objects, and must leave the fixture's alone.
func (f *fixtures) object(t *testing.T, random *rand.Rand) (damage, string) {
	dir, scratch := filepath.Join(t.TempDir(), "node"), t.TempDir()
	copyTree(t, f.dir("stopped"), dir)
	n := start(t, dir, "-c", "datapunk.tablespace_retention=0")
	n.run("CALL datapunk.sync_tablespaces()")
	n.end(syscall.SIGTERM)
	var objects [][]string // with the name of the stub
	named := regexp.MustCompile(`datapunk-\w+/\w+-(\d+\.sst)`)
	stubs, _ := filepath.Glob(filepath.Join(dir, "rows", "*.sst"))
	for _, name := range stubs {
		data, err := os.ReadFile(name)
		must(t, err)
		objects = slices.Concat(objects, named.FindAllStringSubmatch(string(data), 1))
	}
	object := objects[random.IntN(len(objects))]
	b, err := bucket.Open(tierLocation)
	must(t, err)
	data, err := b.Get(t.Context(), object[0], 1<<30)
	must(t, err)
	d := damage{name: object[1], kind: "S3 object", fault: []string{"flip", "zero", "truncate", "remove"}[random.IntN(4)]}
	must(t, os.WriteFile(filepath.Join(scratch, d.name), data, 0o600))
	d.apply(t, scratch, random.IntN)
	if data, err = os.ReadFile(filepath.Join(scratch, d.name)); err == nil {
		must(t, b.Put(t.Context(), object[0], bytes.NewReader(data), int64(len(data)), ""))
	} else {
		must(t, b.Remove(t.Context(), object[0]))
	}
	d.name = "rows/" + d.name
	return d, f.examine(t, random, d, dir)
}
