package datapunk_test

import (
	"os"
	"strings"
	"testing"

	"datapunk"
)

func TestReopen(t *testing.T) {
	t.Setenv("PGOPTIONS", "-c default_transaction_read_only=on")
	dir := t.TempDir()
	db, err := datapunk.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec("CREATE ROLE app LOGIN PASSWORD 'secret'"); err != nil {
		t.Fatal(err)
	}
	if _, err := datapunk.Open(dir); err == nil || !strings.Contains(err.Error(), "used by another node") {
		t.Errorf("a second Open: %v", err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	if db, err = datapunk.Open(dir, datapunk.WithLogin("app", "postgres")); err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var user string
	if err := db.QueryRow("SELECT current_user").Scan(&user); err != nil || user != "app" {
		t.Errorf("%q, %v", user, err)
	}
}

func TestFailedOpenLeavesNothing(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for _, option := range []datapunk.Option{datapunk.WithLogin("nobody", "postgres"), datapunk.WithSetting("work_mem", "plenty")} {
		if _, err := datapunk.Open("", option); err == nil {
			t.Error("Open succeeded")
		}
	}
	if left, _ := os.ReadDir(os.TempDir()); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func BenchmarkOpen(b *testing.B) {
	for b.Loop() {
		db, err := datapunk.Open("")
		if err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		db.Close()
		b.StartTimer()
	}
}
