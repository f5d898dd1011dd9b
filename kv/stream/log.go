package stream

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"sync"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// inMemory is how many bytes of steps a transaction keeps in memory. With more it gets a file.
const inMemory = 1 << 20

// Log is the steps of one transaction, until it ends. A session uses the same one again and again.
type Log struct {
	mu       sync.Mutex // loads add their rows from several goroutines
	stream   *Stream    // nil while the transaction is not streamed
	xid      kv.XID
	tail     []byte   // the steps that are not in the file
	filed    int64    // bytes of the file that count; after a rollback it may have more
	file     vfs.File // while it is written
	sum      uint32   // checksum of all bytes that were written to the file
	summed   int64    // their number
	named    bool     // the file is there
	landmark bool
}

// file is what the store knows of a transaction's file.
type file struct {
	size     int64
	landmark bool
	commit   kv.Position // 0 while the transaction is prepared
}

const fileLen = 8 + 1 + 8

// encode gives the value of a file's key. The commit is its last 8 bytes.
func (f file) encode() []byte {
	value := append(binary.BigEndian.AppendUint64(nil, uint64(f.size)), 0)
	if f.landmark {
		value[8] = 1
	}
	return binary.BigEndian.AppendUint64(value, uint64(f.commit))
}

func readFile(value []byte) (file, error) {
	if len(value) != fileLen {
		return file{}, kv.ErrCorrupt
	}
	return file{int64(binary.BigEndian.Uint64(value)), value[8] == 1, kv.Position(binary.BigEndian.Uint64(value[9:]))}, nil
}

func fileName(x kv.XID) string { return strconv.FormatUint(uint64(x), 10) }

func (s *Stream) recoverFiles(prepared func(kv.XID) bool) error {
	s.mu.files = map[kv.XID]file{}
	wanted := map[string]bool{}
	err := s.scan(key(tagFile), key(tagFile+1), func(rest, value []byte) error {
		f, err := readFile(value)
		if len(rest) != 8 || err != nil {
			return kv.ErrCorrupt
		}
		x := kv.XID(binary.BigEndian.Uint64(rest))
		if f.commit == 0 && !prepared(x) {
			return s.write(func(b *pebble.Batch) error { return b.Delete(numbered(tagFile, x), nil) })
		}
		s.mu.files[x], wanted[fileName(x)] = f, true
		return nil
	})
	if err != nil {
		return err
	}
	names, err := s.folder.List()
	for _, name := range names {
		if !wanted[name] {
			s.folder.Remove(name)
		}
	}
	return err
}

// Begin makes an empty log that of a transaction, if anybody wants its steps. The transaction has just got its number (R3).
func (s *Stream) Begin(l *Log, x kv.XID) {
	if s.held.Load() || s.all.Load() {
		l.stream, l.xid = s, x
	}
}

// Resume makes an empty log that of a prepared transaction, if the transaction had one. steps is nil unless its record has them.
func (s *Stream) Resume(l *Log, x kv.XID, steps []byte) {
	if steps != nil {
		l.stream, l.xid, l.tail = s, x, steps
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if f, ok := s.mu.files[x]; ok {
		l.stream, l.xid, l.filed, l.named, l.landmark = s, x, f.size, true, f.landmark
	}
}

// On tells whether the log takes steps.
func (l *Log) On() bool { return l.stream != nil }

// InMemory reports whether the log takes steps, and has no file.
func (l *Log) InMemory() bool { return l.stream != nil && !l.named }

// Add appends a step, if the log takes any.
func (l *Log) Add(kind kv.StepKind, key, value []byte) error {
	if l.stream == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tail = kv.AppendStep(l.tail, kind, key, value); len(l.tail) > inMemory {
		return l.spill()
	}
	return nil
}

// Landmark lets Stream.Landmarks find the transaction.
func (l *Log) Landmark() { l.landmark = l.stream != nil }

// Size is how many bytes the steps have.
func (l *Log) Size() int64 {
	if l.stream == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.filed + int64(len(l.tail))
}

// Truncate takes back the steps from an earlier Size on.
func (l *Log) Truncate(size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.filed = min(l.filed, size)
	l.tail = l.tail[:min(size-l.filed, int64(len(l.tail)))]
}

// spill moves the tail to the file.
func (l *Log) spill() (err error) {
	if err := l.stream.store.Room(len(l.tail)); err != nil {
		return err
	}
	if l.file == nil {
		if l.file, err = l.stream.folder.Create(fileName(l.xid)); err != nil {
			l.file = nil
			return fmt.Errorf("make a file of the stream: %w", err)
		}
		l.named, l.sum, l.summed = true, 0, 0
	}
	if _, err := l.file.WriteAt(l.tail, l.filed); err != nil {
		return fmt.Errorf("write a file of the stream: %w", err)
	}
	l.sum, l.summed = crc32.Update(l.sum, castagnoli, l.tail), l.summed+int64(len(l.tail))
	l.filed, l.tail = l.filed+int64(len(l.tail)), l.tail[:0]
	return nil
}

// seal makes all steps durable in the file, which takes no more then.
func (l *Log) seal() error {
	if l.named && l.file == nil {
		return nil
	}
	if err := l.spill(); err != nil {
		return err
	}
	err := errors.Join(l.writeTrailer(), l.file.Sync(), l.file.Close(), l.stream.folder.Sync())
	if l.file = nil; err != nil {
		return fmt.Errorf("sync a file of the stream: %w", err)
	}
	return nil
}

// Keep lets the steps outlive the process, for a transaction that is about to be prepared. The store's log has to be synced
// after it.
func (l *Log) Keep() error {
	s := l.stream
	if s == nil {
		return nil
	}
	if err := l.seal(); err != nil {
		return err
	}
	f := file{size: l.filed, landmark: l.landmark}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.files[l.xid] = f
	return s.write(func(b *pebble.Batch) error { return b.Set(numbered(tagFile, l.xid), f.encode(), nil) })
}

// Leave empties the log and leaves its file, which an entry or a prepared transaction has now.
func (l *Log) Leave() {
	if cap(l.tail) > inMemory/4 {
		l.tail = nil
	}
	l.stream, l.tail, l.filed, l.named, l.landmark = nil, l.tail[:0], 0, false, false
}

// Discard empties the log and removes its file.
func (l *Log) Discard() {
	s := l.stream
	if s == nil {
		return
	}
	if l.file != nil {
		_ = l.file.Close()
		l.file = nil
	}
	if l.named && s.store.Failed() == nil { // else only the next start knows whether it was committed
		s.mu.Lock()
		delete(s.mu.files, l.xid) // the next start removes a key that is left
		s.mu.Unlock()
		s.folder.Remove(fileName(l.xid))
	}
	l.Leave()
}
