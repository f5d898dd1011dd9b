package health

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/auth"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
	"datapunk/server/node/identity"
	"datapunk/server/settings/guc"
	"datapunk/types/datetime"
)

func TestHealthLimits(t *testing.T) {
	testsize.Slow(t)
	now := time.Now()
	certificate, err := auth.Certificate(t.TempDir(), "", "", now, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	var h checks
	want := func(state string) {
		t.Helper()
		for _, row := range h {
			if row.State != state || state != "ok" && row.Remedy == "" {
				t.Errorf("got %+v, want %s", row, state)
			}
		}
		h = nil
	}
	h.addCertificate(certificate, now)
	h.addBackup(now.AddDate(0, 0, -7), now)
	h.addFreeSpace(100<<30, 4<<40)
	h.addClock(time.Millisecond)
	want("ok")

	h.addCertificate(certificate, certificate.Leaf.NotAfter.AddDate(0, 0, -13))
	h.addCertificate(certificate, now.AddDate(0, 0, -1))
	h.addBackup(now.AddDate(0, 0, -9), now)
	h.addFreeSpace(9<<30, 100<<30)
	h.addFreeSpace(200<<20, 1<<30)
	h.addClock(time.Minute)
	h.addArchive(backup.Status{State: "starting"}, now)
	h.addArchive(backup.Status{State: "unknown"}, now)
	want("warning")

	h.addCertificate(certificate, certificate.Leaf.NotAfter.Add(time.Second))
	h.addArchive(backup.Status{State: "failing"}, now)
	h.addCorruption([]kv.CorruptionError{{}})
	want("failing")
}

// primary is the Engine of a standalone node.
type primary struct{}

func (primary) Follows() bool                          { return false }
func (primary) VerifyLeadership(context.Context) error { return nil }

func TestProbesOfBrokenDisk(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	db, err := txn.Open(txn.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	configuration, err := guc.Configure(nil, "", dir, func() datetime.Timestamp { return 0 })
	if err != nil {
		t.Fatal(err)
	}
	alone := func() *member.Member { return nil }
	open := &Store{DB: db.(*txn.DB), Engine: primary{}, Configuration: configuration, Fence: new(identity.Fence), Member: alone}
	disk := &DiskProbe{Write: func() error { return syscall.EIO }, Clock: clock.Wall{}, Go: func(f func()) { go f() }}
	n := &Probes{Living: t.Context(), Clock: clock.Wall{}, Disk: disk, Member: alone,
		Starting: func() error { return nil }, Store: func() *Store { return open }}
	want := func(path, answer string) {
		t.Helper()
		w := httptest.NewRecorder()
		n.diskChecked.Store(nil)
		n.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		if got := fmt.Sprint(w.Code, " ", w.Body); got != answer+"\n" {
			t.Errorf("%s: got %s, want %s", path, got, answer)
		}
	}
	if rows := open.Checks(t.Context(), disk); len(rows) != 1 || rows[0].State != "failing" || rows[0].Remedy == "" {
		t.Errorf("health: %v", rows)
	}
	want("/readyz", `503 {"ready":false,"reasons":["the disk fails"]}`)
	want("/livez", `200 {"live":true,"reasons":[]}`)

	_ = disk.check(t.Context()) // waits for a running probe
	disk.running, disk.began = make(chan struct{}), time.Now().Add(-diskStallAfter)
	want("/livez", `503 {"live":false,"reasons":["the disk is stalled"]}`)
}
