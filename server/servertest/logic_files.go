package servertest

import (
	"context"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/optimization"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// LogicPatterns match the logic files, from a folder of test.
var LogicPatterns = []string{"../../testdata/logic/*/*.slt", "../../sql/builtin/*/testdata/*.slt", "../../ext/*/testdata/*.slt", "../../feature/*/*/testdata/*.slt"}

// AllLogicFiles lists the files that LogicPatterns match.
func AllLogicFiles() (files []string) {
	for _, pattern := range LogicPatterns {
		found, _ := filepath.Glob(pattern)
		files = append(files, found...)
	}
	return files
}

// SchemaOf returns the name of the schema in which a logic file runs.
func SchemaOf(file string) string { return strings.NewReplacer("/", "_", "-", "_").Replace(file) }

// FileSession connects for a file, whose schema is its own.
func FileSession(t *testing.T, url string, settings map[string]string, name string, notices *[]string) *pgconn.PgConn {
	t.Helper()
	ctx := context.Background()
	config, err := nodetest.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(config.RuntimeParams, settings)
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		*notices = append(*notices, n.Severity+": "+n.Message)
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(ctx) })
	schema := SchemaOf(name)
	if _, err := conn.Exec(ctx, "CREATE SCHEMA IF NOT EXISTS "+schema+"; SET search_path = "+schema+"; SET TimeZone = 'UTC'; SET DateStyle = 'ISO, MDY'").ReadAll(); err != nil {
		t.Fatal(err)
	}
	*notices = nil
	return conn
}

// RandomSwitches returns a generator with a random stream of its own, so that -disabled changes no statement.
func RandomSwitches(seed uint64) func() optimization.Switches {
	r := rand.New(rand.NewPCG(seed, 1))
	return func() optimization.Switches {
		if fixedSwitches != nil {
			return *fixedSwitches
		}
		return optimization.Random(r)
	}
}

var IsSingleQuery = regexp.MustCompile(`(?i)^[ (]*(SELECT|WITH|VALUES|TABLE)\b[^;]*;?$`).MatchString

// StartCaching starts a node whose sessions use the result cache.
func StartCaching(t *testing.T, o config.Options) *node.Node {
	o.Settings = map[string]string{"datapunk.result_cache": "on"}
	n := StartNode(t, o)
	t.Cleanup(func() { t.Logf("result cache: %+v", n.ResultCache()) })
	return n
}
