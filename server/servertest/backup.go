package servertest

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"datapunk/server/backup"
	"datapunk/server/config"
	"datapunk/server/node"
)

// RestoredPeer returns a stopped node with the latest state of a target.
func RestoredPeer(t *testing.T, target *backup.Target, settings map[string]string) *Peer {
	t.Helper()
	p := NewPeer(t, settings)
	if _, err := node.Restore(t.Context(), target, backup.Moment{}, p.Options.Data); err != nil {
		t.Fatal(err)
	}
	return p
}

// WantErrorText fails the test unless err contains a text.
func WantErrorText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

// Now is the node's time, between two commits: a moment counts in milliseconds.
func (e *Client) Now() string {
	time.Sleep(2 * time.Millisecond)
	defer time.Sleep(2 * time.Millisecond)
	return e.Do("SELECT clock_timestamp()")
}

// StartArchiving starts a node with an archive, and waits for its first backup.
func StartArchiving(t *testing.T, settings ...string) (*Restartable, *Client, *backup.Target) {
	target, err := backup.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	o := config.Options{Settings: map[string]string{"datapunk.archive": target.Name, "max_prepared_transactions": "2"}}
	for _, s := range settings {
		o.Set(s)
	}
	n := StartRestartable(t, o.Settings)
	for list := []*backup.Manifest{}; len(list) == 0; time.Sleep(10 * time.Millisecond) {
		if list, err = target.Backups(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	return n, n.Restart(), target
}

// RestoreAt restores a node, checks its directory and starts it. An empty moment is the latest.
func RestoreAt(t *testing.T, target *backup.Target, moment string) *Client {
	t.Helper()
	var at backup.Moment
	var err error
	if moment != "" {
		at.Time, err = node.ParseTime(moment)
	}
	dir := t.TempDir()
	if err == nil {
		_, err = node.Restore(context.Background(), target, at, dir)
	}
	if err == nil {
		err = node.Check(context.Background(), dir, func(string, float64) {}, t.Errorf)
	}
	if err != nil {
		t.Fatal(err)
	}
	return Dial(t, StartAt(t, dir))
}

// CopyDirectory copies a directory.
func CopyDirectory(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// AwaitLog waits until a node's log has a text so often.
func (p *Peer) AwaitLog(text string, times int) {
	p.Helper()
	for limit := time.Now().Add(20 * time.Second); strings.Count(p.ServerLog.String(), text) < times; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(limit) {
			p.Fatalf("the log does not say %q", text)
		}
	}
}
