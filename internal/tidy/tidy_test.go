// Package tidy keeps the house rules that no compiler knows.
package tidy

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

const root = "../.."

// sources calls fn for every Go file of the module.
func sources(t *testing.T, fn func(path string, text string)) {
	t.Helper()
	n := 0
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") && path != root || d.Name() == "bin" || d.Name() == "node_modules") {
			return filepath.SkipDir
		}
		if strings.HasSuffix(path, ".go") {
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			n++
			fn(filepath.ToSlash(strings.TrimPrefix(path, root+"/")), string(text))
		}
		return nil
	})
	if err != nil || n < 50 {
		t.Fatalf("%d files read, %v", n, err)
	}
}

// TestNoLargeFiles finds what was built and committed by mistake.
func TestNoLargeFiles(t *testing.T) {
	testsize.Slow(t)
	out, err := exec.Command("git", "-C", root, "ls-files", "-z").Output()
	if err != nil {
		t.Skip("not a clone: ", err)
	}
	for _, path := range strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00") {
		if info, err := os.Stat(filepath.Join(root, path)); err == nil && info.Size() > 1<<20 {
			t.Errorf("%s has %d bytes", path, info.Size())
		}
	}
}

// drawers are names of things that belong together by accident.
var drawers = map[string]bool{"util": true, "utils": true, "common": true, "misc": true, "helper": true, "helpers": true, "base": true}

func TestNoDrawers(t *testing.T) {
	testsize.Slow(t)
	sources(t, func(path, _ string) {
		for _, part := range strings.Split(strings.TrimSuffix(path, ".go"), "/") {
			if drawers[part] {
				t.Errorf("%s: %q is banned as a name: name the noun, since drawers fill", path, part)
			}
		}
	})
}

func TestPackageComments(t *testing.T) {
	testsize.Slow(t)
	documented := map[string]bool{}
	sources(t, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") && !strings.HasPrefix(path, "internal/") || strings.Contains("\n"+text, "\n//go:build ignore") {
			return
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, text, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Errorf("%s: %v", path, err)
			return
		}
		dir := filepath.Dir(path)
		documented[dir] = documented[dir] || f.Doc != nil
	})
	for dir, ok := range documented {
		if !ok {
			t.Errorf("%s: no package comment: say why it is there and what must hold", dir)
		}
	}
}

// passedIn are what a package takes by constructor, each with the places that may
// reach for it themselves.
var passedIn = []struct {
	banned, instead string
	allowed         []string
}{
	{`context\.(Background|TODO)\(\)`, "take the context", []string{"ext/filestore/s3.go", "kv/store/verify.go", "server/pgwire/", "feature/app/functions/node.go",
		"ingest/remote/s3.go", "internal/s3/client.go"}}, // an s3.Sender watches for interrupts itself
	{`time\.(Now|Sleep)\(`, "take the clock", []string{"server/pgwire/", "ingest/format/spelling/file.go",
		"server/auth/authenticate/methods.go", "server/monitor/serverlog/system_logger.go"}},
	{`(?m)^\s*go (func|[a-z])`, "the owner of the loop starts it", []string{"kv/txn/db.go", "kv/store/wal_prealloc_fs.go", "kv/store/damage_jobs.go",
		"feature/app/realtime/socket.go", "feature/app/functions/proxy.go", "feature/app/functions/worker.go",
		"internal/s3/provider.go", "internal/s3/client.go"}}, // minio-go cannot cancel ListObjectsV2 or a credential_process
	{`"crypto/rand"`, "take the source of entropy", []string{"feature/operate/console/token.go", "server/web/acmecert/order.go", "kv/tier/", "internal/crypt/",
		"server/auth/authenticate/methods.go", "server/maintenance/offline/salvage.go", "feature/app/api/lent_key.go", "feature/app/functions/proxy.go"}},
	{`\brand\.(Int|Uint|Float|Perm|Shuffle|Norm|Exp)\w*\(`, "take a seeded generator", nil},
}

// owners make everything that is passed in.
var owners = []string{"datapunk.go", "cmd/", "bench/", "test/", "server/node/", "server/servertest/", "server/nodetest/", "kv/kvtest/", "internal/clock/", "internal/simulation/", "internal/tidy/"}

func TestPassedIn(t *testing.T) {
	testsize.Slow(t)
	sources(t, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") || under(path, owners) {
			return
		}
		for _, p := range passedIn {
			if found := regexp.MustCompile(p.banned).FindString(text); found != "" && !under(path, p.allowed) {
				t.Errorf("%s: %q is banned here: %s, so that tests can pass their own", path, strings.TrimSpace(found), p.instead)
			}
		}
	})
}

func under(path string, places []string) bool {
	for _, p := range places {
		if strings.HasPrefix(path, p) {
			return true
		}
	}
	return false
}
