package logfile

import (
	"errors"
	"fmt"
)

// The file "synced" says where the last synced record ends: segment (8) · end (8) · checksum (4). Without it a damaged last record
// would pass for a torn one, and the member would forget an entry or a vote that it has confirmed. It is written after each sync
// and is not synced itself, so it is exact after a stop or a kill, and a lower bound after a power loss.
const (
	syncedName  = "synced"
	syncedBytes = 20
)

type position struct {
	segment uint64
	end     int64
}

// readSynced returns zeros if the file is missing, as in the logs of earlier versions, or invalid.
func readSynced(d Disk) position {
	file, err := d.Open(syncedName, false)
	if err != nil {
		return position{}
	}
	defer file.Close()
	var b [syncedBytes]byte
	if n, _ := file.ReadAt(b[:], 0); n < syncedBytes || be.Uint32(b[16:]) != checksum(b[:16]) {
		return position{}
	}
	return position{be.Uint64(b[:]), int64(be.Uint64(b[8:]))}
}

// openSynced opens the file for writing. The log works without it.
func (l *Log) openSynced() {
	for _, create := range []bool{false, true} {
		if file, err := l.o.Disk.Open(syncedName, create); err == nil {
			l.synced = file
			return
		}
	}
}

// recordSynced ignores a failed write, which leaves a lower bound.
func (l *Log) recordSynced(p position) {
	if l.synced != nil {
		b := be.AppendUint64(be.AppendUint64(l.syncedBuf[:0], p.segment), uint64(p.end))
		_, _ = l.synced.WriteAt(be.AppendUint32(b, checksum(b)), 0)
	}
}

// reaches returns an error if the recovered log ends before a position.
func (l *Log) reaches(p position) error {
	switch last := l.mu.segments[len(l.mu.segments)-1]; {
	case last.number < p.segment:
		return l.damaged(p.segment, errors.New("it is missing"))
	case last.number == p.segment && last.end < p.end:
		return l.damaged(p.segment, fmt.Errorf("no whole record at byte %d, of %d bytes that were synced", last.end, p.end))
	}
	return nil
}
