package format

import (
	"bufio"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"strings"

	"datapunk/internal/pgerr"

	"github.com/klauspost/compress/zstd"
)

// File is a file that is read.
type File struct {
	io.ReaderAt
	io.Closer
	Name string // as users know it
	Size int64  // as it lies
}

// packings are the beginnings of compressed files.
var packings = []struct {
	magic string
	open  func(io.Reader) (io.ReadCloser, error)
}{
	{"\x1f\x8b", func(r io.Reader) (io.ReadCloser, error) { return gzip.NewReader(r) }},
	{"\x28\xb5\x2f\xfd", openZstd},
	{"\x50\x2a\x4d\x18", openZstd}, // a skippable frame, with which pzstd begins
}

func openZstd(r io.Reader) (io.ReadCloser, error) {
	d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxWindow))
	if err != nil {
		return nil, err
	}
	return d.IOReadCloser(), nil
}

// maxWindow is how much memory a zstd file may ask for: that of its --long=27.
const maxWindow = 128 << 20

// Packed tells whether the file is compressed, so that it can only be read from its beginning.
func (f *File) Packed() bool { return f.packing() >= 0 }

func (f *File) packing() int {
	var head [4]byte
	n, _ := f.ReadAt(head[:], 0)
	for i, p := range packings {
		if n >= len(p.magic) && string(head[:len(p.magic)]) == p.magic {
			return i
		}
	}
	return -1
}

// Stream reads what is in the file, from its beginning.
func (f *File) Stream() (io.ReadCloser, error) {
	in := io.NewSectionReader(f, 0, f.Size)
	p := f.packing()
	if p < 0 {
		return io.NopCloser(in), nil
	}
	out, err := packings[p].open(bufio.NewReaderSize(in, 64<<10))
	if err != nil {
		return nil, f.Broken(err)
	}
	return unpacked{out, f}, nil
}

// unpacked tells the end of what is in a file from that of one which is cut off.
type unpacked struct {
	io.ReadCloser
	f *File
}

func (u unpacked) Read(p []byte) (int, error) {
	n, err := u.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = u.f.Broken(err)
	}
	return n, err
}

// Errorf is an error about what is in the file.
func (f *File) Errorf(code pgerr.Code, text string, args ...any) *pgerr.Error {
	return Printable(pgerr.Newf(code, "file \"%s\": "+text, append([]any{f.Name}, args...)...))
}

// Printable makes an error that quotes a file fit to be sent: short, valid UTF-8 and without zero bytes.
func Printable(e *pgerr.Error) *pgerr.Error {
	const most = 8 << 10
	for _, text := range []*string{&e.Message, &e.Detail} {
		if len(*text) > most {
			*text = (*text)[:most] + "…"
		}
		*text = strings.ToValidUTF8(strings.ReplaceAll(*text, "\x00", "?"), "?")
	}
	return e
}

// Interrupted reports whether an error says that the statement or session is to end, and nothing about the file.
func Interrupted(err error) bool {
	e := pgerr.Of(err)
	return e.Code == pgerr.QueryCanceled || e.Severity == "FATAL" || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// Wrap adds the file's name to an error. If that wraps an SQL error, its code and hint are kept.
func (f *File) Wrap(err error) error {
	if Interrupted(err) {
		return err
	}
	var cause *pgerr.Error
	if !errors.As(err, &cause) {
		return f.Errorf(pgerr.BadCopyFileFormat, "%s", err)
	}
	e := *cause
	e.Message = f.Errorf(e.Code, "%s%s", strings.TrimSuffix(err.Error(), cause.Error()), e.Message).Message
	return Printable(&e)
}

// ReadFull fills b from an offset. It fails if the file has shrunk since it was opened.
func (f *File) ReadFull(b []byte, offset int64) error {
	if n, err := f.ReadAt(b, offset); n < len(b) {
		return f.Broken(err)
	}
	return nil
}

// Broken is the error of a file that cannot be read to its end.
func (f *File) Broken(err error) error {
	if e, ok := err.(*pgerr.Error); ok {
		return e
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return f.Errorf(pgerr.BadCopyFileFormat, "it ends too early")
	}
	return f.Errorf(pgerr.BadCopyFileFormat, "%s", err)
}
