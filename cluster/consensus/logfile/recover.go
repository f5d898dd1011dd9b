package logfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

var (
	// ErrExists is Create's, where there is a log.
	ErrExists = errors.New("there is a log already")
	// ErrDamaged is in the error for a file that is not as it was written.
	ErrDamaged = errors.New("the log is damaged")
)

func (l *Log) damaged(number uint64, why error) error {
	return fmt.Errorf("%w: %s: %w", ErrDamaged, l.o.Disk.Path(segmentName(number)), why)
}

// list gives the segments in their order, and the spares.
func list(d Disk) (numbers []uint64, spares []string, err error) {
	names, err := d.List()
	for _, name := range names {
		if n, err := strconv.ParseUint(strings.TrimSuffix(name, ".log"), 16, 64); err == nil && name == segmentName(n) {
			numbers = append(numbers, n)
		} else if strings.HasPrefix(name, sparePrefix) {
			spares = append(spares, name)
		}
	}
	slices.Sort(numbers)
	return numbers, spares, err
}

// Open reads a log, and gives its batches to replay in their order. Their bytes hold only during the call. The first ones may
// come before any base. A torn record at the end is left out, and will be written over.
func Open(o Options, replay func(*Batch) error) (*Log, error) {
	l := newLog(o)
	spares, err := l.read(replay)
	if err != nil {
		return nil, err
	}
	// A process that was killed may have left what is written and not durable.
	if err := final(errors.Join(l.file.Sync(), o.Disk.Sync())); err != nil {
		_ = l.file.Close()
		return nil, err
	}
	for _, name := range spares {
		_ = o.Disk.Remove(name)
	}
	last := l.mu.segments[len(l.mu.segments)-1]
	if f, ok := l.file.(osFile); ok {
		l.sealed = f.Encrypted()
	}
	l.openSynced()
	l.recordSynced(position{last.number, last.end})
	return l, nil
}

func errNoLog(dir string) error { return fmt.Errorf("%w: there is no log in %s", ErrDamaged, dir) }

// read replays all segments, and leaves the last one open.
func (l *Log) read(replay func(*Batch) error) (spares []string, err error) {
	o, synced := l.o, readSynced(l.o.Disk)
	numbers, spares, err := list(o.Disk)
	if err != nil {
		return nil, err
	}
	if len(numbers) == 0 {
		return nil, errNoLog(o.Disk.Path(""))
	}
	var content []byte
	for _, n := range numbers {
		if l.file != nil {
			_ = l.file.Close()
		}
		if l.file, err = o.Disk.Open(segmentName(n), false); err != nil {
			return nil, err
		}
		if content, err = readAll(l.file, content); err == nil {
			err = l.recoverSegment(n, content, replay)
		}
		if err != nil {
			break
		}
	}
	if m := &l.mu; err == nil && (m.based == 0 || len(m.runs) > 0 && m.runs[0].first > m.base+1) {
		err = l.damaged(numbers[0], errors.New("what came before it is missing"))
	}
	if err == nil {
		err = l.reaches(synced)
	}
	if err != nil {
		_ = l.file.Close()
	}
	return spares, err
}

func readAll(f File, buf []byte) ([]byte, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	buf = slices.Grow(buf[:0], int(size))[:size]
	if n, err := f.ReadAt(buf, 0); n < len(buf) {
		return nil, errors.Join(io.ErrUnexpectedEOF, err)
	}
	return buf, nil
}

func (l *Log) recoverSegment(number uint64, content []byte, replay func(*Batch) error) error {
	h, err := decodeHead(content)
	if err != nil {
		return l.damaged(number, err)
	}
	if h.number != number {
		return l.damaged(number, fmt.Errorf("it is segment %d", h.number))
	}
	if n := len(l.mu.segments); n > 0 {
		if before := l.mu.segments[n-1]; before.number+1 != number {
			return l.damaged(before.number+1, errors.New("it is missing"))
		} else if before.end != h.before {
			return l.damaged(before.number, fmt.Errorf("no whole record at byte %d", before.end))
		}
	}
	s := &segment{head: h, end: headBytes, size: int64(len(content))}
	l.mu.segments = append(l.mu.segments, s)
	for {
		body := recordAt(content, s.end, s.salt)
		if body == nil {
			break
		}
		at := s.end
		b, err := decodeBatch(body)
		if err == nil {
			err = l.note(s, b)
		}
		if err == nil {
			err = replay(b)
		}
		if err != nil {
			return l.damaged(number, fmt.Errorf("at byte %d: %w", at, err))
		}
	}
	for at := s.end + align; at < s.size; at += align {
		if recordAt(content, at, s.salt) != nil { // F1
			return l.damaged(number, fmt.Errorf("no whole record at byte %d", s.end))
		}
	}
	return nil
}
