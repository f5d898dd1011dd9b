package lines

import (
	"bytes"
	"io"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// Blocks are those of a part. Nobody else has their memory.
type Blocks struct {
	s    *Source
	part int
	done bool
	last bool
	// Of a file that is read from its beginning:
	in   io.ReadCloser
	rest []byte // read, and in no block yet
	at   int64  // where it begins
}

// Read begins a part.
func (s *Source) Read(part int) *Blocks { return &Blocks{s: s, part: part, at: s.start} }

// AtEnd reports whether the blocks returned so far reach the end of the file.
func (b *Blocks) AtEnd() bool { return b.last }

// Close ends reading.
func (b *Blocks) Close() {
	if b.in != nil {
		b.in.Close()
		b.in = nil
	}
	b.done = true
}

// Next gives the next block and where it begins. It has whole records, each with the end of its line, and Room behind them. At
// the end it is nil.
func (b *Blocks) Next() (text []byte, at int64, err error) {
	switch {
	case b.done:
		return nil, 0, nil
	case b.s.plain:
		b.done = true
		text, at, err = b.s.block(b.part)
		b.last = len(text) > 0 && at+int64(len(text)) >= b.s.end
		return text, at, err
	case b.in == nil:
		if b.in, err = b.s.stream(b.s.start); err != nil {
			return nil, 0, err
		}
	}
	return b.following()
}

// block reads a block of a plain file, and finds where the next one begins.
func (s *Source) block(part int) ([]byte, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.mu.starts) <= part { // whoever took those before has not come to them yet
		if _, err := s.read(len(s.mu.starts) - 1); err != nil {
			return nil, 0, err
		}
	}
	text, err := s.read(part)
	return text, s.mu.starts[part], err
}

// read reads the block whose start is the last one known, or one before it.
func (s *Source) read(part int) ([]byte, error) {
	start, limit := s.mu.starts[part], min(s.end, s.start+int64(part+1)*s.BlockSize)
	known := part+1 < len(s.mu.starts)
	if start >= limit { // a record before it goes beyond it
		if !known {
			s.mu.starts = append(s.mu.starts, start)
		}
		return nil, nil
	}
	slack := int64(4 << 10)
	if known {
		limit, slack = s.mu.starts[part+1], 0
	}
	var text []byte
	for {
		end := min(s.end, limit+slack)
		have := len(text)
		var err error
		if text, err = s.enlarge(text, int(end-start), start); err != nil {
			return nil, err
		}
		if err := s.file.ReadFull(text[have:], start+int64(have)); err != nil {
			return nil, err
		}
		if known {
			break
		}
		if end == s.end {
			text = append(text, s.stop)
		}
		next, ok := s.cut(text, 0, int(limit-start))
		if !ok && end == s.end && s.Tolerant {
			next, ok = len(text), true
		}
		if ok {
			s.mu.starts = append(s.mu.starts, min(start+int64(next), s.end))
			return text[:next], nil
		}
		if end == s.end {
			return nil, s.unclosed(start + int64(next))
		}
		slack = max(2*slack, 128<<10)
	}
	if start+int64(len(text)) == s.end {
		text = append(text, s.stop)
	}
	return text, nil
}

func (s *Source) unclosed(at int64) error {
	return s.Errorf(at, pgerr.BadCopyFileFormat, "a value from here on has no end")
}

// TooLong is the error for a record that exceeds maxRecord or the memory that is left.
func (s *Source) TooLong(at int64) error {
	return s.Errorf(at, pgerr.ProgramLimitExceeded, "a record from here on is longer than %d MB, or does not fit in memory", maxRecord>>20).
		WithHint("A quote or bracket may not be closed.")
}

// enlarge copies the start of a block at an offset to a new buffer of a size, which has capacity for a line end and Room.
func (s *Source) enlarge(text []byte, size int, at int64) ([]byte, error) {
	if size > 4*blockSize {
		taken, err := budget.NewClaim(int64(size))
		defer taken.Release()
		if err != nil || size > maxRecord+blockSize {
			return nil, s.TooLong(at)
		}
	}
	grown := make([]byte, size, size+1+Room)
	copy(grown, text)
	return grown, nil
}

// following gives the next block of a file that is read from its beginning.
func (b *Blocks) following() ([]byte, int64, error) {
	text, size := b.rest, int(b.s.BlockSize)+len(b.rest)
	for {
		have := len(text)
		var err error
		if text, err = b.s.enlarge(text, size, b.at); err != nil {
			return nil, 0, err
		}
		n, err := io.ReadFull(b.in, text[have:])
		text = text[:have+n]
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			b.done, b.last = true, true
			if text = bytes.TrimRight(text, b.s.Padding); len(text) == 0 {
				return nil, 0, nil
			}
			text = append(bytes.TrimSuffix(text, []byte{b.s.stop}), b.s.stop)
			if at, ok := b.s.cut(text, 0, len(text)); !ok && !b.s.Tolerant {
				return nil, 0, b.s.unclosed(b.at + int64(at))
			}
			return text, b.at, nil
		}
		if err != nil {
			return nil, 0, b.s.file.Broken(err)
		}
		if next, ok := b.s.cut(text, 0, min(len(text)*7/8, max(int(b.s.BlockSize), len(b.rest)))); ok {
			at := b.at
			b.rest, b.at = bytes.Clone(text[next:]), at+int64(next)
			return text[:next], at, nil
		}
		size *= 2
	}
}
