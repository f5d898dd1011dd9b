// Package deps keeps the direction of imports: the lattice of docs/ARCHITECTURE.md
// as rules, and a test that the tree follows them.
package deps

import (
	"encoding/json"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

// levels are the folders from low to high: a package imports its own level's folder
// and lower ones only.
var levels = map[string]int{
	"internal": 0, "types": 1, "cluster": 1, "kv": 2, "ingest": 2, "index": 3, "catalog": 3, "sql": 4, "planner": 5,
	"executor": 6, "ext": 7, "server": 8, "feature": 9, "cmd": 10, "datapunk": 10, "test": 11, "bench": 11,
}

// featureLists link features into a program, and so are on their level.
var featureLists = []string{"ext/contrib", "server/servertest"}

// serverForFeatures are the packages of the server that a feature may import. It reaches the others through ext and ext/engine.
var serverForFeatures = []string{"server/auth/oidc", "server/resource/cachecontrol", "server/resource/governor", "server/web/outbound", "server/auth/provision", "server/replication/logicalrep"}

func levelOf(path string) int {
	if matches(featureLists, path) {
		return levels["feature"]
	}
	return levels[folder(path)]
}

// testLevel returns the highest level that the tests of a package may import. Those of ext and server run nodes with features.
func testLevel(path string) int {
	if levelOf(path) < levels["ext"] {
		return levelOf(path)
	}
	return max(levelOf(path), levels["feature"])
}

// rules says what a package may import of the module besides internal; a folder
// ending in / stands for all below it. Packages without a rule may import what their
// level allows.
var rules = map[string][]string{
	"kv":                          {},
	"kv/bucket":                   {},
	"kv/disk":                     {},
	"kv/tier":                     {"kv/bucket"},
	"kv/store":                    {"kv", "kv/tier"},
	"kv/mvcc":                     {"kv", "kv/store"},
	"kv/rangecache":               {"kv", "kv/mvcc"},
	"kv/lock":                     {"kv"},
	"kv/space":                    {"kv", "kv/store"},
	"kv/gc":                       {"kv", "kv/store", "kv/mvcc", "kv/space"},
	"kv/commit":                   {"kv/gc", "kv/space", "kv/rangecache", "kv", "kv/store", "kv/mvcc", "kv/lock", "kv/stream"},
	"kv/stream":                   {"kv", "kv/store"},
	"cluster/trust":               {},
	"cluster/link":                {"cluster/trust"},
	"cluster/gossip":              {"cluster/link"},
	"server/cluster/member":       {"cluster/", "kv", "kv/tier", "kv/store", "kv/stream"},
	"kv/txn":                      {"kv", "kv/store", "kv/mvcc", "kv/lock", "kv/commit", "kv/gc", "kv/rangecache", "kv/stream"}, // Open wires them
	"cluster/consensus":           {"cluster/consensus/"},
	"types":                       {},
	"types/numeric":               {},
	"types/datetime":              {"types/numeric"},
	"types/vector":                {"types", "types/numeric", "types/datetime"},
	"types/array":                 {"types", "types/vector"},
	"types/record":                {"types", "types/collate", "types/vector"},
	"types/ranges":                {"types", "types/vector", "types/datetime"},
	"types/collate":               {"types/collate/"},
	"types/charset":               {"types/format"},
	"ingest/format/spelling":      {"ingest/format/guess", "types", "types/datetime", "types/format"},
	"ingest/format":               {"ingest/format/spelling", "types", "types/vector", "types/datetime", "types/format", "types/jsonb", "types/kernel"},
	"ingest/format/guess":         {"types", "types/vector", "types/numeric", "types/datetime"},
	"ingest/format/lines":         {"ingest/format/spelling", "ingest/format", "ingest/format/tolerate", "types/charset"},
	"ingest/format/csv":           {"ingest/format/spelling", "ingest/format", "ingest/format/tolerate", "ingest/format/guess", "ingest/format/lines", "types", "types/vector", "types/format"},
	"ingest/format/bom":           {},
	"ingest/format/json":          {"ingest/format/bom", "ingest/format/spelling", "ingest/format", "ingest/format/tolerate", "ingest/format/guess", "ingest/format/lines", "types", "types/vector", "types/format", "types/jsonb"},
	"ingest/format/arrow":         {"ingest/format", "ingest/format/decode", "types", "types/"},
	"ingest/format/parquet":       {"ingest/format/tolerate", "ingest/format", "ingest/format/decode", "types", "types/"},
	"ingest/files":                {"ingest/format", "ingest/format/", "types", "types/format", "types/numeric", "types/vector"}, // which formats there are
	"index":                       {"kv", "types", "types/keycodec", "types/term", "types/vector"},
	"catalog":                     {"catalog/desc", "kv", "types"},
	"catalog/access":              {"catalog/desc", "index", "index/", "kv", "types", "types/keycodec"},
	"catalog/desc":                {"catalog/token", "types", "types/collate"},
	"catalog/token":               {"types"},
	"catalog/note":                {"kv", "types"},
	"catalog/stat":                {"types", "types/vector"},
	"sql/parser":                  {},
	"sql/expr":                    {"sql/function", "types", "types/vector"},
	"sql/function":                {"types", "types/vector", "types/format", "types/datetime", "types/record", "types/collate", "types/kernel", "index/fulltext/analyze", "catalog"},
	"planner/plan":                {"planner/cost", "sql/fdw", "sql/prune", "sql/expr", "sql/logical", "types", "types/vector", "catalog/desc"},
	"planner/cost":                {},
	"executor/spill":              {"types", "types/vector"}, // knows rows, not operators: all of them use it
	"executor/tally":              {"types", "types/datetime"},
	"server/pgwire/client":        {"types", "types/format", "types/vector"},
	"server/runtime/call":         {"ext/language", "catalog", "catalog/desc", "executor/op", "executor/procedure", "executor/spill", "kv", "sql/", "types", "types/"},
	"server/session/cursor":       {"executor/flow", "executor/op", "executor/scan", "executor/sort", "executor/spill", "kv", "planner/plan", "sql/eval", "sql/expr", "types", "types/datetime", "types/vector"},
	"server/command/copydata":     {"ext", "catalog/desc", "executor/copyio", "executor/spill", "executor/tally", "executor/utility", "ingest/", "server/pgwire/client", "sql/logical", "sql/parser", "types", "types/array", "types/charset", "types/datetime", "types/format", "types/jsonb", "types/record", "types/vector"},
	"server/pgwire":               {"server/auth", "server/pgwire/client", "types", "types/charset", "types/format", "types/vector"},
	"server/backup":               {"kv", "kv/shard", "kv/shard/placement", "kv/txn", "kv/store", "kv/bucket", "kv/tier", "server/config", "server/node/identity", "types", "types/format"},
	"server/settings/clusterconf": {"kv", "server/auth/hba", "server/cluster/member", "server/node/identity"},
	"server/node/identity":        {"catalog/desc", "catalog/store", "kv", "types"},
	"server/config":               {"kv/disk"},
}

// foreign says which packages alone may import a library.
var foreign = map[string][]string{
	"gonum.org/v1/gonum":                  {"feature/ml/pgml/"},
	"github.com/dop251/goja":              {"feature/language/plv8"},
	"github.com/tetratelabs/wazero":       {"feature/language/wasm"},
	"github.com/wneessen/go-mail":         {"feature/app/auth"},
	"go.opentelemetry.io/proto/slim/otlp": {"feature/operate/tracing"},
	"github.com/twmb/avro":                {"ingest/format/avro", "feature/connect/iceberg", "feature/connect/kafka_fdw", "feature/connect/schema_registry"},
	"storj.io/drpc":                       {"cluster/rpc"},
	"go.etcd.io/raft/v3":                  {"cluster/consensus/core"},
	"github.com/cockroachdb/pebble/v2":    {"kv/"},
	"github.com/go-ldap/ldap/v3":          {"server/auth/ldap", "feature/security/ldapsync"},
	"github.com/jcmturner/gokrb5/v8":      {"server/auth/gss"},
	"github.com/coreos/go-oidc/v3":        {"server/auth/oidc"},
	"github.com/spf13/cobra":              {"cmd/cli"},
	"github.com/spf13/pflag":              {"cmd/cli"},
	"github.com/hashicorp/memberlist":     {"cluster/gossip"},
	"github.com/minio/minio-go/v7":        {"internal/s3"},
	"github.com/RoaringBitmap/roaring/v2": {"index/bitmap"},
	"github.com/apache/arrow-go/v18":      {}, // only tests, as an independent reader and writer
	"github.com/pganalyze/pg_query_go/v6": {"sql/", "feature/connect/load", "feature/security/credcheck", "server/pgwire/connection", "server/session", "server/runtime/deferred", "server/command/eventtrigger", "server/command/matview", "server/runtime/serverfile",
		"server/extension/auditing", "server/command/callcmd", "server/command/copycmd", "server/command/ddlcmd", "server/runtime/partitions", "server/command/simulate", "server/runtime/systable", "server/monitor/tracer",
		"server/cluster/distsql", "server/command/explaincmd", "server/settings/guc", "server/maintenance", "server/command/locking", "server/session/twophase", "server/incremental", "ext", "ext/object", "feature/analytics/timescaledb",
		"feature/security/anon", "feature/language/plv8", "feature/security/vault", "feature/schema/pgroll", "feature/internal/origin", "feature/connect/quality", "feature/connect/apply", "feature/connect/sink", "feature/operate/autoindex", "feature/operate/console", "feature/schema/sqlcheck", "feature/schema/lineage", "feature/schema/contract", "feature/schema/plpgsql_check/analyzer", "server/session/cursor", "server/command/copydata", "feature/app/auth", "server/command/admin", "executor/copyio", "executor/exectest", "executor/procedure"}, // the last keeps parsed SQL for the session,
}

// plannerLayers are the packages of the planner from low to high. Each imports only earlier ones.
var plannerLayers = []string{"cost", "plan", "hint", "estimate", "clause", "rewrite", "ordering", "explain", "pushdown",
	"pass", "planctx", "costsize", "predicate", "subquery", "goal", "accesspath", "joinorder", "transform", "search",
	"fragment"}

func plannerLayer(path string) int {
	return slices.Index(plannerLayers, strings.TrimPrefix(path, "planner/"))
}

// strangers may not import each other, in either direction.
var strangers = [][2]string{{"index", "catalog"}, {"ingest", "catalog"}, {"ingest", "kv"}, {"ingest", "index"}, {"types", "cluster"}, {"planner", "executor"}}

type pkg struct {
	ImportPath                string
	Imports                   []string
	TestImports, XTestImports []string
}

func list(t *testing.T) []pkg {
	t.Helper()
	cmd := exec.Command("go", "list", "-json=ImportPath,Imports,TestImports,XTestImports", "datapunk/...")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var pkgs []pkg
	d := json.NewDecoder(strings.NewReader(string(out)))
	for {
		var p pkg
		if err := d.Decode(&p); err == io.EOF {
			return pkgs
		} else if err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, p)
	}
}

func folder(path string) string {
	first, _, _ := strings.Cut(path, "/")
	return first
}

func matches(list []string, path string) bool {
	for _, rule := range list {
		if rule == path || strings.HasSuffix(rule, "/") && strings.HasPrefix(path+"/", rule) {
			return true
		}
	}
	return false
}

func TestLattice(t *testing.T) {
	testsize.Slow(t)
	pkgs := list(t)
	if len(pkgs) < 20 {
		t.Fatalf("only %d packages listed", len(pkgs))
	}
	for _, p := range pkgs {
		from := strings.TrimPrefix(p.ImportPath, "datapunk/")
		if _, known := levels[folder(from)]; !known {
			t.Errorf("%s: no such top-level folder in docs/ARCHITECTURE.md", from)
			continue
		}
		for _, i := range append(append([]string(nil), p.TestImports...), p.XTestImports...) {
			if to, ours := strings.CutPrefix(i, "datapunk/"); ours && levelOf(to) > testLevel(from) {
				t.Errorf("a test of %s imports %s, which lies higher", from, to)
			}
		}
		for _, i := range p.Imports {
			to, ours := strings.CutPrefix(i, "datapunk/")
			if !ours {
				for lib, users := range foreign {
					if (i == lib || strings.HasPrefix(i, lib+"/")) && !matches(users, from) {
						t.Errorf("%s imports %s, which only %v may", from, lib, users)
					}
				}
				detectsCPU := from == "internal/simd" && i == "golang.org/x/sys/cpu" // the standard library does not export that
				callsSystem := (from == "internal/platform" || from == "internal/platform/peer") && i == "golang.org/x/sys/unix"
				runsGroup := from == "internal/parallel" && i == "golang.org/x/sync/errgroup"
				mapsCase := from == "internal/ctype" // by language and word, for internal/regex among others
				if folder(from) == "internal" && strings.Contains(i, ".") && !detectsCPU && !callsSystem && !mapsCase && !runsGroup && from != "internal/s3" {
					t.Errorf("%s imports %s: internal packages import the standard library alone", from, i)
				}
				continue
			}
			if folder(from) == "feature" && folder(to) == "server" && !matches(serverForFeatures, to) {
				t.Errorf("%s imports %s: a feature may import only %v of the server", from, to, serverForFeatures)
			}
			if levelOf(to) > levelOf(from) {
				t.Errorf("%s imports %s, which lies higher", from, to)
			}
			if folder(from) == "planner" && folder(to) == "planner" && plannerLayer(to) >= plannerLayer(from) {
				t.Errorf("%s imports %s: plannerLayers must list it later", from, to)
			}
			for _, s := range strangers {
				a, b := folder(from), folder(to)
				if s == [2]string{a, b} || s == [2]string{b, a} {
					if !(a == "executor" && b == "planner" && (to == "planner/plan" || from == "executor/ddl" || from == "executor/exectest")) && from != "catalog/access" {
						t.Errorf("%s imports %s: %s and %s are strangers", from, to, a, b)
					}
				}
			}
			if rule, ok := rules[from]; ok && folder(to) != "internal" && !matches(rule, to) {
				t.Errorf("%s imports %s, which its rule %v does not allow", from, to, rule)
			}
			if to == "server/session" && !matches([]string{"server/node", "server/pgwire/connection", "server/maintenance/offline"}, from) {
				t.Errorf("%s imports server/session: only node, connection and offline may", from)
			}
		}
	}
}
