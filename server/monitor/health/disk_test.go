package health

import (
	"strings"
	"testing"
	"testing/synctest"

	"datapunk/internal/clock"
	"datapunk/internal/testsize"
)

func TestDiskProbe(t *testing.T) {
	testsize.Slow(t)
	if dir := t.TempDir(); SyncScratchFile(dir) != nil || SyncScratchFile(dir+"/unmounted") == nil {
		t.Error("a probe has to succeed in a directory, and only there")
	}
	synctest.Test(t, func(t *testing.T) {
		disk := make(chan error)
		p := &DiskProbe{Clock: clock.Wall{}, Go: func(f func()) { go f() }, Write: func() error { return <-disk }}
		if err := p.check(t.Context()); err == nil || !strings.Contains(err.Error(), "stalled") {
			t.Errorf("while the disk hangs: %v", err)
		}
		close(disk)
		synctest.Wait()
		if err := p.check(t.Context()); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}
