package files

import (
	"io"
	"os"
	"path/filepath"

	"datapunk/ingest/format"
)

// Stream supplies the decompressed content of a file or URL to the strict readers of COPY. It implements copyio.Source.
type Stream struct {
	file   *format.File
	in     io.ReadCloser
	buffer []byte
}

// NeedsStream reports whether a name is a URL, or the absolute path of a regular file that is named as a compressed one.
func NeedsStream(name string) bool {
	if !filepath.IsAbs(name) || format.CompressionOf(name) == "" {
		return Scheme(name) != ""
	}
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// OpenStream opens one file.
func OpenStream(store Store, name string) (*Stream, error) {
	f, err := store.Open(name)
	if err != nil {
		return nil, err
	}
	in, err := f.Stream()
	if err != nil {
		f.Close()
		return nil, err
	}
	return &Stream{f, in, make([]byte, 64<<10)}, nil
}

// Next returns the next bytes, which are valid until the following call.
func (s *Stream) Next() ([]byte, error) {
	n, err := s.in.Read(s.buffer)
	if n > 0 && err == io.EOF {
		err = nil
	}
	return s.buffer[:n], err
}

// Interrupt does nothing: the store ends its own waits.
func (s *Stream) Interrupt(bool) {}

// Close closes the file.
func (s *Stream) Close() error {
	s.in.Close()
	return s.file.Close()
}
