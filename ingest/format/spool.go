package format

import (
	"bytes"
	"io"

	"datapunk/internal/budget"
)

// Temporary is a file that disappears when it is closed.
type Temporary interface {
	io.WriteCloser
	io.ReaderAt
}

// Spooler creates temporary files. A nil Spooler keeps them in memory.
type Spooler func() (Temporary, error)

// Spool copies a stream to a temporary file.
func (s Spooler) Spool(name string, in io.Reader, interrupt func() error) (_ *File, err error) {
	var to Temporary = &Buffer{}
	if s != nil {
		if to, err = s(); err != nil {
			return nil, err
		}
	}
	size, err := Copy(to, in, interrupt)
	if err != nil {
		to.Close()
		return nil, err
	}
	return &File{ReaderAt: to, Closer: to, Name: name, Size: size, Spooler: s}, nil
}

// Copy is io.Copy that can be interrupted.
func Copy(to io.Writer, from io.Reader, interrupt func() error) (int64, error) {
	return io.Copy(to, interruptible{from, interrupt})
}

type interruptible struct {
	io.Reader
	interrupt func() error
}

func (r interruptible) Read(p []byte) (int, error) {
	if err := r.interrupt(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// Unpack replaces a compressed file by its content, for formats that need random access.
func (f *File) Unpack(interrupt func() error) error {
	if !f.Packed() {
		return nil
	}
	in, err := f.Stream()
	if err != nil {
		return err
	}
	defer in.Close()
	content, err := f.Spooler.Spool(f.Name, in, interrupt)
	if err == nil {
		f.Close()
		*f = *content
	}
	return err
}

// Buffer is a Temporary in memory. Writes fail beyond the node's free memory or 1 GB.
type Buffer []byte

func (b *Buffer) Write(p []byte) (int, error) {
	if err := budget.CheckValue(len(*b) + len(p)); err != nil {
		return 0, err
	}
	grown, err := budget.Grow(*b, len(p))
	if err != nil {
		return 0, err
	}
	*b = append(grown, p...)
	return len(p), nil
}

// ReadAt implements io.ReaderAt.
func (b *Buffer) ReadAt(p []byte, at int64) (int, error) { return bytes.NewReader(*b).ReadAt(p, at) }

// Close implements io.Closer.
func (b *Buffer) Close() error { return nil }
