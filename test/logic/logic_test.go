package logic

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/threshold"
	"datapunk/server/config"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestLogic runs every file of testdata/logic, and those beside the kernels of
// sql/builtin, each in a schema of its own.
func TestLogic(t *testing.T) {
	if *servertest.OracleURL != "" {
		logic(t, *servertest.OracleURL, nil, asWanted)
		return
	} else if servertest.Replayed() != "" { // the files of early releases depend on each other
		logic(t, servertest.Start(t), nil, asWanted)
		return
	}
	const nodes = 3 // this is the longest test of make test
	var shares [nodes][]string
	for i, file := range servertest.AllLogicFiles() {
		shares[i%nodes] = append(shares[i%nodes], file)
	}
	var running sync.WaitGroup
	for _, files := range shares {
		url := servertest.Start(t)
		running.Go(func() { logicOf(t, url, nil, asWanted, files...) })
	}
	running.Wait()
}

// TestLogicTwoPhase runs testdata/twophase, on a server that allows two prepared transactions.
func TestLogicTwoPhase(t *testing.T) {
	url := *servertest.OracleURL
	if url == "" {
		url = servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"max_prepared_transactions": "2"}})
	}
	logicOf(t, url, nil, asWanted, "../../testdata/twophase/*.slt")
}

// TestLogicNewer runs testdata/newer: SQL of PostgreSQL 16 to 18, with the answers of 18.
func TestLogicNewer(t *testing.T) {
	url := *servertest.OracleURL
	if url == "" {
		url = servertest.Start(t)
	} else if servertest.ParseVersion(servertest.ConnectRaw(t, url).ParameterStatus("server_version")) < servertest.ParseVersion("18.0") {
		t.Skip("the oracle is older than PostgreSQL 18")
	}
	logicOf(t, url, nil, asWanted, "../../testdata/newer/*.slt")
}

func TestLogicLevel17(t *testing.T) { logicAtLevel(t, "17") }
func TestLogicLevel18(t *testing.T) { logicAtLevel(t, "18") }

// logicAtLevel runs the test files of a compatibility level, which have the answers of that version of PostgreSQL.
func logicAtLevel(t *testing.T, major string) {
	url := *servertest.OracleURL
	if url == "" {
		url = servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"datapunk.compatibility": major}})
	} else if !strings.HasPrefix(servertest.ConnectRaw(t, url).ParameterStatus("server_version"), major+".") {
		t.Skip("the oracle is not PostgreSQL " + major)
	}
	logicOf(t, url, nil, asWanted, "../../testdata/level"+major+"/*.slt")
}

// asWanted compares what a block gave with what it should give.
func asWanted(b *servertest.Block, got []string) bool {
	return strings.Join(got, "\n") == strings.Join(b.Want, "\n")
}

// logic runs all files with settings of a configuration.
func logic(t *testing.T, url string, settings map[string]string, same func(*servertest.Block, []string) bool) {
	logicOf(t, url, settings, same, servertest.LogicPatterns...)
}

// logicVariant is logic for a node that executes queries in an unusual way. With -short it runs only the files about query execution.
func logicVariant(t *testing.T, url string, settings map[string]string, same func(*servertest.Block, []string) bool) {
	files := servertest.LogicPatterns
	if testing.Short() {
		files = []string{"../../testdata/logic/agg/*.slt", "../../testdata/logic/dml/*.slt", "../../testdata/logic/select/*.slt"}
	}
	logicOf(t, url, settings, same, files...)
}

func logicOf(t *testing.T, url string, settings map[string]string, same func(*servertest.Block, []string) bool, patterns ...string) {
	logicBy(t, url, settings, (*servertest.Block).Run, same, patterns)
}

// needsRealSizes begins a comment in a statement whose answer may differ when the thresholds of size are small.
const needsRealSizes = "-- Needs real sizes: "

// blockRunner is Block.Run or a variant of it.
type blockRunner func(*servertest.Block, context.Context, *pgconn.PgConn, *[]string) []string

func logicBy(t *testing.T, url string, settings map[string]string, run blockRunner, same func(*servertest.Block, []string) bool, patterns []string) {
	var files []string
	for _, pattern := range patterns {
		found, err := filepath.Glob(pattern)
		if err != nil || len(found) == 0 && servertest.Replayed() == "" {
			t.Fatalf("no files %s: %v", pattern, err)
		}
		files = append(files, found...)
	}
	statements, known := 0, 0
	for _, file := range files {
		folder := filepath.Base(filepath.Dir(file))
		if folder == "testdata" {
			folder = filepath.Base(filepath.Dir(filepath.Dir(filepath.Dir(file)))) // builtin or ext
			if strings.Contains(filepath.ToSlash(file), "/feature/") {             // the names of schemas do not depend on the area
				folder = "ext"
			}
		}
		name := folder + "/" + strings.TrimSuffix(filepath.Base(file), ".slt")
		t.Run(name, func(t *testing.T) {
			blocks, err := servertest.ReadLogic(file)
			if err != nil {
				t.Fatal(err)
			}
			known += len(blocks)
			if folder == "ext" {
				skipIfOracleLacks(t, filepath.Dir(filepath.Dir(file)))
			}
			ctx := context.Background()
			var notices []string
			conn := servertest.FileSession(t, url, keepNeeded(t, file, settings), name, &notices)
			defer func() { // a file may ask about all objects, and finds its own
				conn.Close(ctx)
				drop(t, url, servertest.SchemaOf(name))
			}()
			got := make([][]string, len(blocks))
			for i := range blocks {
				b := &blocks[i]
				got[i] = run(b, ctx, conn, &notices)
				statements++
				if servertest.ParseVersion(conn.ParameterStatus("server_version")) < b.Since || threshold.Small && strings.Contains(b.SQL, needsRealSizes) {
					got[i] = b.Want
				}
				if !*servertest.RewriteFiles && !same(b, got[i]) {
					servertest.Differs(t, file, b.Line, b.SQL, strings.Join(got[i], "\n"), strings.Join(b.Want, "\n"))
				}
			}
			if *servertest.RewriteFiles {
				if err := rewriteFile(file, blocks, got); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
	// A file has no word to skip a statement with; only one that cannot begin is not run.
	t.Logf("statements: %d run, %d skipped, in %d files", statements, known-statements, len(files))
}

// drop removes a file's schema with all that is in it.
func drop(t *testing.T, url, schema string) {
	t.Helper()
	for try := 0; ; try++ {
		conn, err := nodetest.Dial(context.Background(), url)
		if err == nil {
			_, err = conn.Exec(context.Background(), "DROP SCHEMA IF EXISTS "+schema+" CASCADE").ReadAll()
			conn.Close(context.Background())
		}
		if err == nil {
			return
		}
		// The file's session may still be dropping its temporary objects, which can deadlock with this.
		if e := (*pgconn.PgError)(nil); try == 3 || errors.As(err, &e) && e.Severity != "FATAL" && e.Code != "40P01" {
			t.Fatalf("%s stays: %v", schema, err)
		}
	}
}

// rewriteFile prints blocks back with new expectations.
func rewriteFile(path string, blocks []servertest.Block, got [][]string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	var b strings.Builder
	next := 0
	for i := range blocks {
		for ; next < blocks[i].Line-1; next++ {
			if strings.HasPrefix(lines[next], "#") {
				b.WriteString(lines[next] + "\n")
				if next+1 < len(lines) && lines[next+1] == "" {
					b.WriteString("\n")
				}
			}
		}
		if blocks[i].Session != "" {
			b.WriteString(blocks[i].Session + ": ")
		}
		b.WriteString(blocks[i].Head + "\n" + blocks[i].SQL + "\n----\n")
		for _, l := range got[i] {
			b.WriteString(l + "\n")
		}
		b.WriteString("\n")
		for next < len(lines) && lines[next] != "" {
			next++
		}
	}
	return os.WriteFile(path, []byte(b.String()), 0o644)
}
