package contrib

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"datapunk/ext"
)

// TestScriptsAreFrozen fails if a script or a migration has changed: databases that have run it would never get the change.
// -rewrite only adds the checksums of new ones.
func TestScriptsAreFrozen(t *testing.T) {
	const file = "testdata/scripts.sum"
	frozen, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	sums := scriptSums(t)
	for line := range strings.Lines(string(frozen)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if _, exists := sums[name]; !exists && strings.Contains(name, " after migration ") {
			continue // superseded
		} else if sums[name] != sum {
			t.Errorf("%s has changed or is gone: restore it, and add to Extension.Migrations", name)
		}
		delete(sums, name)
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		if frozen = fmt.Appendln(frozen, sums[name], name); !*rewrite {
			t.Errorf("%s is new: run go test ./ext/contrib -rewrite", name)
		} else if err := os.WriteFile(file, frozen, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func scriptSums(t *testing.T) map[string]string {
	sums := map[string]string{}
	add := func(name, script string) { sums[name] = fmt.Sprintf("%.16x", sha256.Sum256([]byte(script))) }
	for _, e := range ext.All() {
		names, _ := fs.Glob(e.Files, e.Name+"--*.sql")
		for _, name := range names {
			text, err := e.Files.ReadFile(name)
			if e.ScriptIsCurrent { // it changes only together with a new migration
				name = fmt.Sprint(name, " after migration ", len(e.Migrations))
			}
			if err != nil {
				t.Fatal(err)
			} else if e.Expand != nil {
				add(name, e.Expand(string(text)))
			} else {
				add(name, string(text))
			}
		}
		for i, migration := range e.Migrations {
			add(fmt.Sprint(e.Name, " migration ", i+1), migration)
		}
	}
	return sums
}
