package tidy

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

// fileCreation matches the calls that give a file or directory its name. Those of os.CreateTemp and os.MkdirTemp are
// scratch space until they are renamed.
var fileCreation = regexp.MustCompile(`\b(os\.(WriteFile|Create|OpenFile|OpenRoot|Rename|Mkdir|MkdirAll|Link|Symlink|CopyFS)|crypt\.Create)\b`)

// notDurable lists the calls that may bypass package durable, once for each, and why.
var notDurable = map[string][]string{
	// Logs grow in place, and sync by themselves.
	"cluster/consensus/logfile/disk.go":   {"os.Rename", "os.OpenFile"},
	"feature/security/pgaudit/segment.go": {"crypt.Create"},
	"internal/crypt/file.go":              {"os.OpenFile"},
	// The directory is synced afterwards.
	"internal/quarantine/quarantine.go":     {"os.Link"},
	"kv/tier/move.go":                       {"os.Rename"},
	"server/maintenance/offline/salvage.go": {"os.CopyFS"},
	// These mean nothing after a crash.
	"feature/app/functions/directory.go": {"os.WriteFile", "os.Mkdir", "os.MkdirAll", "os.MkdirAll", "os.WriteFile", "os.MkdirAll", "os.MkdirAll", "os.Symlink"},
	"internal/platform/process_linux.go": {"os.WriteFile"}, // in /proc
	"executor/spill/directory.go":        {"os.MkdirAll", "crypt.Create"},
	"internal/volume/volume.go":          {"os.OpenFile"},
	"kv/store/check.go":                  {"os.MkdirAll", "os.Symlink"},
	"kv/store/lock.go":                   {"os.OpenFile"},
	"kv/tier/cache.go":                   {"os.MkdirAll", "os.WriteFile"},
	"internal/platform/file_linux.go":    {"os.OpenFile"},
	"server/node/node.go":                {"os.WriteFile"}, // external_pid_file
	// As in PostgreSQL and psql, the user's path is written in place, since it may be a pipe or a device.
	"cmd/cli/run.go":                    {"os.OpenFile"},
	"cmd/cli/sql_private.go":            {"os.OpenFile"},
	"cmd/fileio/report.go":              {"os.OpenFile"},
	"executor/copyio/file.go":           {"os.OpenFile"},
	"server/monitor/serverlog/files.go": {"os.OpenFile"},
	"server/runtime/lo/lo.go":           {"os.Create"},
	// They only read.
	"feature/operate/console/manual.go": {"os.OpenRoot"},
	"ingest/files/disk.go":              {"os.OpenFile"},
	"server/web/site.go":                {"os.OpenRoot"},
}

// keepsNoData are the packages outside the rule.
var keepsNoData = []string{"internal/durable/", "internal/pgerr/gen.go", "cmd/shell/", "bench/", "test/", "kv/disk/disktest/",
	"server/nodetest/", "server/servertest/", "sql/sqltest/", "types/collate/icu/internal/generate/", "types/collate/libc/gen/"}

func TestFilesAreDurable(t *testing.T) {
	testsize.Slow(t)
	sources(t, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") || under(path, keepsNoData) {
			return
		}
		var calls []string
		for _, m := range fileCreation.FindAllStringSubmatch(text, -1) {
			calls = append(calls, m[1])
		}
		if !slices.Equal(calls, notDurable[path]) {
			t.Errorf("%s calls %v, and may call %v: use internal/durable or crypt.Write, so that the file survives a power cut", path, calls, notDurable[path])
		}
	})
}
