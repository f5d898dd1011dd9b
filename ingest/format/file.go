package format

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"datapunk/internal/pgerr"
)

// File is a file that is read.
type File struct {
	io.ReaderAt
	io.Closer
	Name string // as users know it
	Size int64  // as it lies
	// Modified and ETag are set if the store knows them.
	Modified time.Time
	ETag     string
	Spooler  Spooler
	// Generate, if set, replaces Stream for content that is computed from the file.
	Generate func() (io.ReadCloser, error)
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
	if _, ok := err.(*pgerr.Error); ok || Interrupted(err) {
		return err
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return f.Errorf(pgerr.BadCopyFileFormat, "it ends too early")
	}
	return f.Errorf(pgerr.BadCopyFileFormat, "%s", err)
}
