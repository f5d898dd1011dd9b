package cli

import (
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// word is one of a command line, which may be in quotes.
var word = regexp.MustCompile(`'[^']*'|\S+`)

// TestBackupPage runs the commands of the backup guides in their order, on directories and at a moment of its own.
func TestBackupPage(t *testing.T) {
	testsize.Slow(t)
	page, err := readGuides("backup", "restore#Restore a table or a database", "restore#Reading the past", "restore#Restore a node")
	if err != nil {
		t.Fatal(err)
	}
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"datapunk.history": "1h"}})
	host, port, _ := net.SplitHostPort(n.Addr())
	for name, value := range map[string]string{"PGHOST": host, "PGPORT": port, "PGUSER": "postgres", "PGDATABASE": "shop"} {
		t.Setenv(name, value)
	}
	var c *pgconn.PgConn
	connect := func(url string) {
		if c, err = pgconn.Connect(t.Context(), url); err != nil {
			t.Fatal(err)
		}
	}
	ask := func(sql string) (value string) {
		results, err := c.Exec(t.Context(), sql).ReadAll()
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		for _, row := range results[0].Rows {
			value = string(row[0])
		}
		return value
	}
	connect(servertest.URL(n))
	ask("CREATE DATABASE shop")
	connect("")
	ask("CREATE TABLE film AS SELECT g AS id FROM generate_series(1, 3) g")
	target, restored, moment := t.TempDir(), t.TempDir(), ""
	for _, m := range regexp.MustCompile(`(?m)^    (\S.*)$`).FindAllStringSubmatch(string(page), -1) {
		line := strings.NewReplacer("/var/backups/shop", target, "/var/lib/shop", restored, "2026-03-01 14:29:00+01", moment).Replace(m[1])
		words := word.FindAllString(line, -1)
		for i := range words {
			words[i] = strings.Trim(words[i], "'")
		}
		switch {
		case strings.Contains(line, "undrop"):
			moment = ask("SELECT clock_timestamp() FROM pg_sleep(0.002)")
			ask("SELECT pg_sleep(0.002); DROP TABLE film")
			ask(line)
			ask("DELETE FROM film")
		case strings.Contains(line, "pg_reload_conf"):
			ask(line)
			for names := []os.DirEntry{}; len(names) < 3; time.Sleep(10 * time.Millisecond) { // until the archive has its own backup
				names, _ = os.ReadDir(target + "/backups")
			}
		case strings.Contains(line, "count(*)"):
			if got := ask(line); got != "3" {
				t.Errorf("%s gives %s", line, got)
			}
		case words[0] != "datapunk":
			ask(line)
		case words[1] == "start":
			connect(strings.Replace(servertest.StartAt(t, restored), "/postgres?", "/shop?", 1))
		default:
			if err := map[string]func([]string) error{"backup": makeBackup, "restore": restore, "verify": verify}[words[1]](words[2:]); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		}
	}
	if got := ask("SELECT count(*) || ' ' || (to_regclass('film_before') IS NULL) FROM film"); got != "3 true" {
		t.Errorf("the restored node has %s", got)
	}
}

// TestBackupKeepsName backs up a node whose clients have another encoding than the target's name.
func TestBackupKeepsName(t *testing.T) {
	testsize.Slow(t)
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"client_encoding": "LATIN1"}})
	target := t.TempDir() + "/é"
	if err := makeBackup([]string{target, "--url", url}); err != nil {
		t.Fatal(err)
	}
	if err := verify([]string{target}); err != nil {
		t.Error(err)
	}
}
