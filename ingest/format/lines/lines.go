// Package lines reads text files in blocks of whole records, for the formats that have one behind the other: it finds out how
// the text is encoded, and where a file may be cut so that several goroutines can read it.
//
// Blocks of a plain file are those of its size. Where a block begins is known once the one before it has been cut, which is
// quick beside reading its values. A file that is compressed, or not in UTF-8, is read by one goroutine from its beginning.
package lines

import (
	"bufio"
	"bytes"
	"io"
	"strings"
	"sync"

	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/pgerr"

	"golang.org/x/text/transform"
)

const (
	// blockSize is how much is read at once.
	blockSize = 1 << 20
	// maxRecord bounds a record: a quote that nobody closes would have the rest of the file in memory.
	maxRecord = 512 << 20
	// Room is how many bytes a block has behind its end, so that eight may be looked at from any place.
	Room = 8
	// RecordSeparator ends the lines of generated text, so that line ends within values are not counted.
	RecordSeparator = 0x1e
)

// Cut finds where the first record begins at or behind a limit, if one begins at from. It is false if that lies behind the text, and
// tells then what is not closed in it, if that is why.
type Cut func(text []byte, from, limit int) (next int, ok bool)

// Source is a text file.
type Source struct {
	// BlockSize is how much is read at once; tests have small blocks.
	BlockSize int64
	// Padding has the bytes that are ignored at the end of the file. Without any, the file is read as a stream.
	Padding string
	// Tolerant passes a value without an end on to the reader, which rejects its line.
	Tolerant bool
	// Unlocated omits the file and line from errors. It is set while a record is read that would be rejected with its origin.
	Unlocated bool

	file     *format.File
	decoder  func() transform.Transformer // nil for UTF-8
	encoding string
	plain    bool  // it is read as it lies
	marks    int64 // the length of the byte order mark
	start    int64 // of the records, behind what stands before them
	end      int64 // of a plain file, without empty lines
	stop     byte  // that ends a line
	cut      Cut
	resume   format.Cursor // where reading starts
	mu       struct {
		sync.Mutex
		starts []int64 // of the blocks of a plain file, as far as they are known
	}
}

// Open prepares to read a file in an encoding, which is UTF-8 or that of a byte order mark if it is "".
func Open(f *format.File, encoding string) (*Source, error) {
	s := &Source{file: f, BlockSize: blockSize, Padding: "\r\n\x1a"} // DOS programs end a file with Ctrl-Z
	in, err := f.Stream()
	if err != nil {
		return nil, err
	}
	defer in.Close()
	var head [8]byte
	n, err := io.ReadFull(in, head[:])
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return nil, f.Broken(err)
	}
	if err := refuseBinary(f, head[:n]); err != nil {
		return nil, err
	}
	return s, s.setEncoding(strings.ToLower(encoding), head[:n])
}

// Begin says where the records begin in the sample, what ends a line, and how records are cut.
func (s *Source) Begin(at int, stop byte, cut Cut) error {
	s.start = max(s.Offset(at), s.resume.Offset)
	s.stop, s.cut, s.plain, s.end = stop, cut, s.decoder == nil && !s.file.Packed() && s.Padding != "", s.file.Size
	s.mu.starts = []int64{s.start}
	var tail [512]byte
	for s.plain && s.end > s.start {
		piece := tail[:min(int64(len(tail)), s.end-s.start)]
		if err := s.file.ReadFull(piece, s.end-int64(len(piece))); err != nil {
			return err
		}
		kept := len(bytes.TrimRight(piece, s.Padding))
		if s.end -= int64(len(piece) - kept); kept > 0 {
			break
		}
	}
	return nil
}

// Bytes is how many there are, as far as one can tell.
func (s *Source) Bytes() int64 {
	if s.plain {
		return max(0, s.end-s.start)
	}
	return s.file.Size * 4
}

// Parts is into how many blocks the file is cut; each is read by itself.
func (s *Source) Parts() int {
	if !s.plain {
		return 1
	}
	return max(1, int((s.end-s.start+s.BlockSize-1)/s.BlockSize))
}

// Close closes the file.
func (s *Source) Close() error { return s.file.Close() }

// stream reads the text from a place on.
func (s *Source) stream(from int64) (io.ReadCloser, error) {
	in, err := s.file.Stream()
	if err != nil {
		return nil, err
	}
	text := io.Reader(in)
	if s.decoder != nil {
		text = transform.NewReader(bufio.NewReaderSize(in, 64<<10), s.decoder())
	}
	if _, err := io.CopyN(io.Discard, text, from); err != nil && err != io.EOF {
		in.Close()
		return nil, s.file.Broken(err)
	}
	return struct {
		io.Reader
		io.Closer
	}{text, in}, nil
}

// Line is the number of the line at a place.
func (s *Source) Line(at int64) int {
	in, err := s.stream(0)
	if err != nil {
		return 0
	}
	defer in.Close()
	line, buffer, before := 1, make([]byte, 64<<10), byte(0)
	for generated := s.file.Generate != nil; at > 0; {
		n, err := in.Read(buffer[:min(int64(len(buffer)), at)])
		for _, c := range buffer[:n] {
			if generated && c == RecordSeparator || !generated && (c == '\n' && before != '\r' || c == '\r') {
				line++
			}
			before = c
		}
		if at -= int64(n); err != nil {
			break
		}
	}
	return line
}

// Errorf is an error about what is at a place.
func (s *Source) Errorf(at int64, code pgerr.Code, text string, args ...any) *pgerr.Error {
	if s.Unlocated {
		return format.Printable(pgerr.Newf(code, text, args...))
	}
	return format.Printable(pgerr.Newf(code, "line %d of file \"%s\": "+text, append([]any{s.Line(at), s.file.Name}, args...)...))
}

// At says where the value stands that an error is about.
func (s *Source) At(at int64, column string, err error) error {
	if _, unsettled := err.(spelling.Unsettled); unsettled || format.Interrupted(err) || s.Unlocated {
		return err
	}
	e := *pgerr.Of(err)
	e.Message = s.Errorf(at, e.Code, "column \"%s\": %s", column, e.Message).Message
	return format.Printable(&e)
}
