package node

import (
	"crypto/rand"
	"testing"
	"time"

	"datapunk/kv"
	"datapunk/server/auth"
	"datapunk/server/backup"
)

func TestHealthLimits(t *testing.T) {
	now := time.Now()
	certificate, err := auth.Certificate(t.TempDir(), "", "", now, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	var h healthChecks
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
	h.addBackup(now.AddDate(0, 0, -7))
	h.addFreeSpace(100<<30, 4<<40)
	h.addClock(time.Millisecond)
	want("ok")

	h.addCertificate(certificate, certificate.Leaf.NotAfter.AddDate(0, 0, -13))
	h.addCertificate(certificate, now.AddDate(0, 0, -1))
	h.addBackup(now.AddDate(0, 0, -9))
	h.addFreeSpace(9<<30, 100<<30)
	h.addFreeSpace(200<<20, 1<<30)
	h.addClock(time.Minute)
	h.addArchive(backup.Status{State: "starting"})
	h.addArchive(backup.Status{State: "unknown"})
	want("warning")

	h.addCertificate(certificate, certificate.Leaf.NotAfter.Add(time.Second))
	h.addArchive(backup.Status{State: "failing"})
	h.addCorruption([]kv.CorruptionError{{}})
	want("failing")
}
