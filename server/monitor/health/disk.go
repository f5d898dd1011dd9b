package health

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/platform"
)

const (
	diskProbeEvery = 10 * time.Second // on a member of a cluster; a standalone node probes only when it is asked
	diskStallAfter = 5 * time.Second
)

var errDiskStalled = fmt.Errorf("its disk is stalled: a write has not been synced within %v", diskStallAfter)

// DiskProbe finds a stalled or failing disk even while nothing is committed. At most one probe runs at a time.
type DiskProbe struct {
	Write func() error // such as SyncScratchFile
	Clock clock.Clock
	Go    func(func()) // starts a goroutine that nobody awaits, since a write may hang

	mu      sync.Mutex
	began   time.Time
	running chan struct{} // closed when the current probe ends; nil between probes
	err     error         // of the last probe that ended
}

// SyncScratchFile writes and syncs an unnamed file in a directory.
func SyncScratchFile(dir string) error {
	f, err := platform.CreateUnnamed(dir)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte{0})
	return cmp.Or(err, f.Sync(), f.Close())
}

// poll starts a probe if the last one is older than maxAge, and returns what is known so far without waiting.
func (p *DiskProbe) poll(maxAge time.Duration) (running <-chan struct{}, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch age := p.Clock.Now().Sub(p.began); {
	case p.running != nil && age >= diskStallAfter:
		return nil, errDiskStalled
	case p.running == nil && age >= maxAge:
		p.began, p.running = p.Clock.Now(), make(chan struct{})
		p.Go(p.run)
	}
	return p.running, p.err
}

func (p *DiskProbe) run() {
	err := p.Write()
	if err != nil {
		err = fmt.Errorf("its disk fails: %w", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.running)
	p.running, p.err = nil, err
}

// check probes now, and waits until the result is known.
func (p *DiskProbe) check(ctx context.Context) error {
	running, err := p.poll(0)
	if running == nil {
		return err
	}
	select {
	case <-running:
	case <-time.After(diskStallAfter):
	case <-ctx.Done():
	}
	_, err = p.poll(diskProbeEvery)
	return err
}

// Trouble returns the latest result without waiting, and starts a probe if one is due.
func (p *DiskProbe) Trouble() error {
	_, err := p.poll(diskProbeEvery)
	return err
}
