package pgaudit

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"datapunk/internal/crypt"
	"datapunk/internal/durable"
)

// The files of the chain are described in docs/format/audit.md.

const (
	headFile     = "head"
	restoredFile = "restored"
	hashLength   = 2 * sha256.Size
)

// head identifies a record and, by its hash, all before it. The zero value precedes the first record.
type head struct {
	id   int64
	hash string
}

// link returns the hash of a record.
func link(previous string, body []byte) string {
	h := sha256.New()
	h.Write([]byte(previous))
	h.Write(body)
	return hex.EncodeToString(h.Sum(nil))
}

func (h head) save(path string) error {
	return durable.WriteFile(path, fmt.Appendf(nil, "%d %s\n", h.id, h.hash), 0o600)
}

// loadHead returns the zero head if the file is missing or incomplete, as earlier releases could leave it after a power failure.
func loadHead(path string) (h head) {
	text, _ := os.ReadFile(path)
	if _, err := fmt.Sscanf(string(text), "%d %s\n", &h.id, &h.hash); err != nil || len(h.hash) != hashLength {
		return head{}
	}
	return h
}

// segment is a file of records.
type segment struct {
	first    int64 // the ID of its CHAIN record
	size     int64
	modified time.Time
}

func (s segment) path(directory string) string {
	return filepath.Join(directory, fmt.Sprintf("%019d.log", s.first))
}

// createSegment durably creates a file with its first line.
func createSegment(path string, line []byte) (*crypt.File, error) {
	directory := filepath.Dir(path)
	if err := durable.MkdirAll(directory, 0o700); err != nil {
		return nil, err
	}
	file, err := crypt.Create(path, os.O_EXCL)
	if err != nil {
		return nil, err
	}
	_, err = file.Write(line)
	if err = errors.Join(err, file.Sync(), durable.SyncDir(directory)); err != nil {
		return nil, errors.Join(err, file.Close(), os.Remove(path))
	}
	return file, nil
}

// load finds the segments and the head. If the files end before the saved head, the chain continues from that, so the gap stays.
func (c *chain) load() error {
	if c.loaded {
		return nil
	}
	entries, err := os.ReadDir(c.directory)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	c.segments, c.bytes, c.head, c.oldest = nil, 0, head{}, 1
	for _, e := range entries {
		c.restored = c.restored || e.Name() == restoredFile
		first, err := strconv.ParseInt(strings.TrimSuffix(e.Name(), ".log"), 10, 64)
		if err != nil || filepath.Base(segment{first: first}.path("")) != e.Name() {
			continue
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		size, err := crypt.Size(filepath.Join(c.directory, e.Name()))
		if err != nil {
			return err
		}
		c.segments = append(c.segments, segment{first, size, info.ModTime()})
	}
	for len(c.segments) > 0 && c.head.id == 0 {
		if err := c.recoverLast(); err != nil {
			return err
		}
	}
	if saved := loadHead(filepath.Join(c.directory, headFile)); saved.id >= c.head.id {
		c.head = saved
	}
	for _, s := range c.segments {
		c.bytes += s.size
	}
	c.loaded = true
	return nil
}

// recoverLast takes the head from the last segment. It cuts off a line that a crash has left incomplete, and removes an empty file.
func (c *chain) recoverLast() error {
	s := c.last()
	path, complete, h := s.path(c.directory), int64(0), head{id: s.first}
	r := reader{chain: c, rest: []segment{*s}}
	for {
		e, err := r.next()
		if err != nil {
			return err
		} else if e == nil {
			break
		}
		if e.complete {
			complete = e.end
		}
		if e.valid && e.Type == typeChain {
			c.oldest = e.Oldest
		}
		if e.valid && e.ID >= h.id {
			h = head{e.ID, e.hash}
		}
	}
	if complete == 0 {
		c.segments = c.segments[:len(c.segments)-1]
		return os.Remove(path)
	}
	if c.head = h; complete == s.size {
		return nil
	}
	c.logf("removing an incomplete record of %d bytes from %s", s.size-complete, path)
	s.size = complete
	return crypt.Truncate(path, complete)
}

// entry is a line of a segment.
type entry struct {
	record
	hash            string
	body            []byte
	end             int64 // the offset behind it
	complete, valid bool  // it ends with a newline; it is a record
}

// reader reads lines of segments. It keeps no file open between calls, since a query may abandon it.
type reader struct {
	chain   *chain
	rest    []segment
	offset  int64 // in rest[0], behind the buffered entries
	entries []entry
}

// next returns nil at the end. It skips a file that does not exist.
func (r *reader) next() (*entry, error) {
	for len(r.entries) == 0 {
		if len(r.rest) == 0 {
			return nil, nil
		}
		if err := r.fill(); err != nil {
			return nil, err
		}
		if len(r.entries) == 0 {
			r.rest, r.offset = r.rest[1:], 0
		}
	}
	e := &r.entries[0]
	r.entries = r.entries[1:]
	return e, nil
}

func (r *reader) fill() error {
	const batchBytes = 256 << 10
	s := r.rest[0]
	file, err := crypt.Open(s.path(r.chain.directory))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer file.Close()
	in := bufio.NewReader(io.NewSectionReader(file, r.offset, s.size-r.offset))
	for end := r.offset + batchBytes; r.offset < end; {
		line, err := in.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return err
		} else if len(line) == 0 {
			break
		}
		r.offset += int64(len(line))
		r.entries = append(r.entries, parseLine(line, r.offset))
	}
	return nil
}

func parseLine(line []byte, end int64) entry {
	line, complete := bytes.CutSuffix(line, []byte("\n"))
	hash, body, _ := bytes.Cut(line, []byte(" "))
	e := entry{hash: string(hash), body: body, end: end, complete: complete}
	e.valid = complete && len(hash) == hashLength && json.Unmarshal(body, &e.record) == nil
	return e
}
