package corruption

import (
	"bytes"
	"cmp"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// fileKinds gives the kind of a file by the first pattern that matches, and how often the kind is chosen.
var fileKinds = []struct {
	pattern, kind string
	weight        int
}{
	{"rows/*.sst", "sstable", 5}, {"rows/wal/*.log", "WAL", 5}, {"rows/MANIFEST-*", "MANIFEST", 4}, {"rows/marker.*", "marker", 1},
	{"rows/OPTIONS-*", "OPTIONS", 1}, {"cluster/log/*.log", "Raft log", 8}, {"stream/*-*", "archive batch", 3}, {"stream/*", "stream file", 1},
	{"chunks/*", "backup chunk", 3}, {"backups/*", "backup manifest", 2},
}

func (f *fixtures) kindOf(name string) (kind string, weight int) {
	if kind := f.kinds[name]; kind != "" {
		return kind, 2
	}
	for _, k := range fileKinds {
		if is, _ := path.Match(k.pattern, name); is {
			return k.kind, k.weight
		}
	}
	return "state file", 3
}

func usedBytes(data []byte) int {
	for page := make([]byte, 4096); bytes.HasSuffix(data, page); {
		data = data[:len(data)-len(page)]
	}
	return len(bytes.TrimRight(data, "\x00"))
}

// liveWALBytes returns where the last unfragmented record of a WAL ends, or 0. A recycled file has older records after it.
func liveWALBytes(name string, data []byte) int {
	const fullChunk, afterLength = 9, 13 // the chunk's type, and the bytes of its header from there on
	n, _ := strconv.Atoi(strings.TrimSuffix(path.Base(name), ".log"))
	at := bytes.LastIndex(data, []byte{fullChunk, byte(n), byte(n >> 8), 0, 0})
	if at < 2 {
		return 0
	}
	return min(at+afterLength+int(data[at-2])+int(data[at-1])<<8, len(data))
}

// damage is what was done to one file.
type damage struct {
	name, kind, fault string
}

// named reports whether a message names the damaged file.
func (d damage) named(message string) bool {
	name := path.Base(d.name)
	switch {
	case d.kind == "marker":
		name = "marker."
	case d.kind == "Raft log", d.name == "rows/wal/names": // a wrong name in the list passes for a missing WAL
		name = path.Dir(d.name)
	}
	return strings.Contains(message, name)
}

// damageRandomFile chooses a kind of file first, so that small files are not left out.
func (f *fixtures) damageRandomFile(t *testing.T, random *rand.Rand, dir string) damage {
	var kinds []string
	byKind := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(listFiles(t, dir))) {
		kind, weight := f.kindOf(name)
		if byKind[kind] == nil {
			kinds = append(kinds, slices.Repeat([]string{kind}, weight)...)
		}
		byKind[kind] = append(byKind[kind], name)
	}
	d := damage{kind: kinds[random.IntN(len(kinds))]}
	names := byKind[d.kind]
	if d.name = names[random.IntN(len(names))]; (d.kind == "WAL" || d.kind == "MANIFEST") && random.IntN(4) > 0 {
		d.name = names[len(names)-1] // the others are obsolete
	}
	d.fault = []string{"flip", "flip", "flip", "flip", "zero", "zero", "zero", "truncate", "truncate", "remove"}[random.IntN(10)]
	d.apply(t, dir, func(used int) int {
		if random.IntN(4) == 0 { // last records, footers and indexes
			return used - 1 - random.IntN(min(used, 1500))
		}
		return int(random.Float64() * float64(used))
	})
	return d
}

func middle(used int) int { return used / 2 }

// apply damages the file in place, at an offset within its used bytes.
func (d *damage) apply(t *testing.T, dir string, offset func(used int) int) {
	name := filepath.Join(dir, d.name)
	data, err := os.ReadFile(name)
	must(t, err)
	if usedBytes(data) == 0 || d.fault == "remove" {
		d.fault = "remove"
		t.Log("remove", name)
		must(t, os.Remove(name))
		return
	}
	used := usedBytes(data)
	if d.kind == "WAL" {
		used = cmp.Or(liveWALBytes(d.name, data), used)
	}
	at := offset(used)
	t.Logf("%s %s at %d of %d", d.fault, name, at, used)
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	must(t, err)
	defer file.Close()
	switch sector := at &^ 511; d.fault {
	case "flip":
		_, err = file.WriteAt([]byte{data[at] ^ 1<<(at%8)}, int64(at))
	case "zero":
		_, err = file.WriteAt(make([]byte, min(512, len(data)-sector)), int64(sector))
	case "truncate":
		err = file.Truncate(int64(at))
	}
	must(t, err)
}

// preserved fails the test unless the damaged file is in its place or in the quarantine.
func (d damage) preserved(t *testing.T, dir string) {
	t.Helper()
	_, err := os.Stat(filepath.Join(dir, d.name))
	if kept, _ := filepath.Glob(filepath.Join(dir, "quarantine", "*", path.Base(d.name))); err != nil && kept == nil && d.fault != "remove" {
		t.Errorf("%s was deleted", d.name)
	}
}

// unchanged returns a function that fails the test if a file of a directory has been written, created or removed since.
func unchanged(t *testing.T, dir string) func(by string) {
	before := listFiles(t, dir)
	return func(by string) {
		t.Helper()
		same := func(a, b os.FileInfo) bool { return a.Size() == b.Size() && a.ModTime().Equal(b.ModTime()) }
		if !maps.EqualFunc(before, listFiles(t, dir), same) {
			t.Errorf("%s has changed the directory", by)
		}
	}
}
