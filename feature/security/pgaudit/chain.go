package pgaudit

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"datapunk/internal/crypt"
)

const (
	syncDelay    = 200 * time.Millisecond // from the first unsynced record to its fsync
	segmentShare = 16                     // a segment ends at this fraction of the size limit or of the retention
	headerBytes  = 288                    // at least the length of a CHAIN record
)

var errFull = errors.New("the chain has reached pgaudit.log_max_size")

// limits say which records the chain keeps.
type limits struct {
	retention time.Duration
	size      int64
	overwrite bool // when full, drop records that are not yet expired
}

// chain is a node's append-only audit log. It touches no file until it is used.
type chain struct {
	directory string
	logf      func(format string, args ...any)

	syncing sync.Mutex // taken before mu

	mu       sync.Mutex
	loaded   bool
	segments []segment // oldest first
	bytes    int64     // of all segments
	head     head
	restored bool        // from a backup, and no record says so yet
	oldest   int64       // the first record that retention has kept
	file     *crypt.File // of the last segment; nil until this process has begun one
	begun    time.Time   // when it did
	timer    *time.Timer
}

// append writes records, all or none. They are in the file when it returns, and on disk after syncDelay.
func (c *chain) append(list []record, now time.Time, l limits) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.load(); err != nil {
		return err
	}
	lines, next := encode(list, c.head, now)
	drop, err := c.surplus(int64(len(lines))+2*headerBytes, now, l)
	if err != nil {
		return err
	}
	if drop > 0 || c.file == nil || c.last().size > l.size/segmentShare || now.Sub(c.begun) > l.retention/segmentShare {
		if err := c.rotate(drop, now); err != nil {
			return err
		}
		lines, next = encode(list, c.head, now)
	}
	return c.write(lines, next, now)
}

// encode returns the lines of records that follow a head, and the new head.
func encode(list []record, h head, now time.Time) (lines []byte, _ head) {
	for _, r := range list {
		r.ID, r.Time = h.id+1, now
		body := r.appendJSON(make([]byte, 0, 512))
		h = head{r.ID, link(h.hash, body)}
		lines = slices.Grow(lines, len(h.hash)+len(body)+2)
		lines = append(append(append(append(lines, h.hash...), ' '), body...), '\n')
	}
	return lines, h
}

func (c *chain) last() *segment { return &c.segments[len(c.segments)-1] }

// surplus returns how many segments have expired or must make room for more bytes.
func (c *chain) surplus(more int64, now time.Time, l limits) (drop int, _ error) {
	total := c.bytes + more
	for _, s := range c.segments {
		if now.Sub(s.modified) <= l.retention && (total <= l.size || !l.overwrite) {
			break
		}
		total, drop = total-s.size, drop+1
	}
	if total > l.size {
		return 0, errFull
	}
	return drop, nil
}

// write appends to the last segment, and takes back what a failed write has left.
func (c *chain) write(lines []byte, next head, now time.Time) error {
	s := c.last()
	if _, err := c.file.WriteAt(lines, s.size); err != nil {
		if c.file.Encrypted() {
			c.begun = time.Time{} // ends the segment, so that other records do not reuse its keystream
		}
		return errors.Join(err, c.file.Truncate(s.size))
	}
	s.size, s.modified, c.bytes, c.head = s.size+int64(len(lines)), now, c.bytes+int64(len(lines)), next
	if c.timer == nil {
		c.timer = time.AfterFunc(syncDelay, func() {
			if _, err := c.sync(); err != nil {
				c.logf("could not sync the audit chain: %v", err)
			}
		})
	}
	return nil
}

// rotate begins a segment, and then removes the oldest ones. The new segment's first record says so, and is on disk before.
func (c *chain) rotate(drop int, now time.Time) error {
	if c.file != nil {
		if err := c.file.Sync(); err != nil {
			return err
		}
	}
	s := segment{first: c.head.id + 1, modified: now}
	oldest := c.oldest
	if drop > 0 {
		oldest = append(slices.Clip(c.segments), s)[drop].first
	}
	first := record{Type: typeChain, Previous: c.head.hash, Oldest: oldest}
	if c.restored {
		first.Command = commandRestore
	}
	line, next := encode([]record{first}, c.head, now)
	file, err := createSegment(s.path(c.directory), line)
	if err != nil {
		return err
	}
	if c.file != nil {
		_ = c.file.Close() // it was synced
	}
	s.size, c.oldest = int64(len(line)), oldest
	c.file, c.begun, c.head, c.segments, c.bytes = file, now, next, append(c.segments, s), c.bytes+s.size
	if c.restored {
		c.restored = false
		if err := os.Remove(filepath.Join(c.directory, restoredFile)); err != nil {
			return err
		}
	}
	for ; drop > 0; drop-- {
		if err := os.Remove(c.segments[0].path(c.directory)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		c.bytes, c.segments = c.bytes-c.segments[0].size, c.segments[1:]
	}
	return nil
}

// sync makes all records durable, notes the last in the head file, and returns it.
func (c *chain) sync() (head, error) {
	c.syncing.Lock()
	defer c.syncing.Unlock()
	c.mu.Lock()
	err := c.load()
	if c.timer != nil {
		c.timer.Stop()
	}
	file, h := c.file, c.head
	c.timer = nil
	c.mu.Unlock()
	if err != nil || file == nil {
		return h, err
	}
	if err := file.Sync(); err != nil && !errors.Is(err, os.ErrClosed) { // rotate syncs before it closes
		return h, err
	}
	return h, h.save(filepath.Join(c.directory, headFile))
}

// view returns the segments and the head at this moment.
func (c *chain) view() ([]segment, head, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.load()
	return slices.Clone(c.segments), c.head, err
}

// endsAtBackup reports whether the chain was restored, and has had no record since.
func (c *chain) endsAtBackup() (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.load()
	return c.restored, err
}

// retains reports whether the chain has not dropped a segment.
func (c *chain) retains(s segment) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.segments) > 0 && c.segments[0].first <= s.first
}

func (c *chain) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// Close syncs and closes the chain.
func (c *chain) Close() error {
	c.mu.Lock()
	used := c.file != nil
	c.mu.Unlock()
	if !used {
		return nil
	}
	_, err := c.sync()
	c.mu.Lock()
	defer c.mu.Unlock()
	err = errors.Join(err, c.file.Close())
	c.file = nil
	return err
}
