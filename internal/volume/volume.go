// Package volume watches the free space where a node keeps its data. It refuses writes (53100) while there is still room
// for what has to go on: the WAL, flushes, compactions, and the commits that free space (decision 090).
//
// The margin is an eighth of the volume, or 512 MB if that is less.
//
// Invariants:
//
//	V1  Large writes leave the margin free, and resume when a quarter more is. Small ones leave half of it, and those
//	    that are already decided a quarter.
//	V2  Commits that free space are admitted at any level. What else they write is limited by an allowance, which is
//	    renewed only while small writes are admitted.
//	V3  A reserve lies in a file of its own. Release gives it back to the volume when a write that cannot be refused
//	    finds no room; it is created again when there is plenty.
package volume

import (
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
)

// The limits, as fractions of the volume and their maximums.
const (
	marginShare  = 8
	maxMargin    = 512 << 20
	reserveShare = 32
	maxReserve   = 32 << 20
	smallWrite   = 256 << 10
	smallVolume  = 2 << 30           // see Scale
	unlimited    = math.MaxInt64 / 2 // the size of a volume that cannot be measured
	lookEvery    = 100 * time.Millisecond
)

// Volume is the file system of a directory. A nil one has room for everything.
type Volume struct {
	dir       string
	reserve   string
	measure   func() (free, size int64)
	logf      func(format string, args ...any)
	size      atomic.Int64
	free      atomic.Int64 // at the last measurement, less what writers have been promised since
	allowance atomic.Int64 // see RoomToFree
	low       atomic.Bool  // large writes are refused
	done      chan struct{}
	ended     sync.WaitGroup
	mu        struct {
		sync.Mutex
		kept int64 // bytes of the reserve
	}
}

// Open measures a directory's volume, and creates no file. measure returns the size 0 if it fails. logf gets a line when
// room runs out and when it is back.
func Open(dir string, measure func() (free, size int64), logf func(format string, args ...any)) *Volume {
	v := &Volume{dir: dir, reserve: filepath.Join(dir, "reserve"), measure: measure, logf: logf, done: make(chan struct{})}
	os.Remove(v.reserve) // of a node that was killed
	v.record(unlimited, unlimited)
	v.look()
	v.allowance.Store(v.reserveBytes() / 2)
	return v
}

// Watch measures the volume periodically, and keeps the reserve file in the directory.
func (v *Volume) Watch() {
	if v == nil {
		return
	}
	v.ended.Go(func() {
		tick := time.NewTicker(lookEvery)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if v.look(); v.Spare() > v.margin()+2*v.reserveBytes() {
					v.keep(v.reserveBytes())
				}
			case <-v.done:
				return
			}
		}
	})
}

// Close ends the watching and gives the reserve back.
func (v *Volume) Close() {
	if v == nil {
		return
	}
	close(v.done)
	v.ended.Wait()
	v.Release()
}

func (v *Volume) margin() int64       { return min(v.size.Load()/marginShare, maxMargin) }
func (v *Volume) reserveBytes() int64 { return min(v.size.Load()/reserveShare, maxReserve) }

// Scale reduces the size of a memtable or a file in proportion to a volume below 2 GB, so that a flush or a compaction
// fits into the margin.
func (v *Volume) Scale(bytes int64) int64 {
	if v == nil {
		return bytes
	}
	return bytes * min(v.size.Load(), smallVolume) / smallVolume
}

// Low reports whether large writes are refused.
func (v *Volume) Low() bool { return v != nil && v.low.Load() }

// Spare returns how many bytes large writes may still take.
func (v *Volume) Spare() int64 {
	if v == nil {
		return math.MaxInt64
	} else if v.Low() {
		return 0
	}
	return max(v.free.Load()-v.margin(), 0)
}

// Room reserves space for a write that is about to happen. A refused write reserves nothing. Room(0) is RoomToComplete(0).
func (v *Volume) Room(bytes int64) error {
	switch {
	case v == nil || bytes == 0:
		return v.RoomToComplete(0)
	case bytes <= smallWrite:
		return take(&v.free, 2*bytes, v.margin()/2) // for the WAL and the flush
	case v.Low():
		return errFull()
	}
	return take(&v.free, bytes, v.margin())
}

// RoomToComplete is Room for a write that is already decided: by a leader, or by the prepare of its transaction.
func (v *Volume) RoomToComplete(bytes int64) error {
	if v == nil {
		return nil
	}
	return take(&v.free, 2*bytes, v.margin()/4)
}

// RoomToFree admits a commit that frees space after Room has refused it, and charges some of its bytes to the allowance.
// Deletions of rows leave a part of that to DROP and TRUNCATE.
func (v *Volume) RoomToFree(charged int64, drops bool) error {
	switch {
	case v == nil || charged == 0:
		return nil
	case drops:
		return take(&v.allowance, charged, 0)
	}
	return take(&v.allowance, charged, v.reserveBytes()/8)
}

// take subtracts bytes from a balance, unless that would leave less than floor.
func take(balance *atomic.Int64, bytes, floor int64) error {
	for have := balance.Load(); have-bytes >= floor; have = balance.Load() {
		if balance.CompareAndSwap(have, have-bytes) {
			return nil
		}
	}
	return errFull()
}

func errFull() error {
	return pgerr.New(pgerr.DiskFull, "could not write to the data directory: No space left on device").WithHint("Check free disk space.")
}

// Release gives the reserve back, for a write that found no room.
func (v *Volume) Release() {
	if v == nil {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.mu.kept > 0 {
		os.Remove(v.reserve)
		v.mu.kept = 0
	}
}

// look measures the volume. If that fails, the writes themselves will report a full disk.
func (v *Volume) look() {
	if free, size := v.measure(); size > 0 {
		v.record(free, size)
	}
}

// record applies a measurement.
func (v *Volume) record(free, size int64) {
	v.size.Store(size)
	v.free.Store(free)
	margin, wasLow := v.margin(), v.Low()
	if free >= margin/2 {
		v.allowance.Store(v.reserveBytes() / 2)
	}
	low := free < margin || wasLow && free < margin+margin/4
	if v.low.Store(low); v.logf == nil || low == wasLow {
		return
	}
	if low {
		v.logf("no space left in %s: %d MB of %d are free, and writing is refused below %d", v.dir, free>>20, size>>20, margin>>20)
	} else {
		v.logf("there is room in %s again: writing goes on", v.dir)
	}
}

// keep makes the reserve if there is none. Its blocks have to be the volume's, so it is written and not only made long.
func (v *Volume) keep(bytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.mu.kept > 0 {
		return
	}
	file, err := os.OpenFile(v.reserve, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return
	}
	if err = platform.Allocate(file, bytes); err != nil {
		err = fill(file, bytes)
	}
	if err == nil {
		err = file.Close()
	}
	if err != nil {
		os.Remove(v.reserve)
		return
	}
	v.mu.kept = bytes
}

// fill makes a file as long as asked by writing to it.
func fill(file *os.File, bytes int64) error {
	block := make([]byte, 1<<20)
	for n := int64(0); n < bytes; n += int64(len(block)) {
		if _, err := file.Write(block); err != nil {
			return err
		}
	}
	return nil
}
