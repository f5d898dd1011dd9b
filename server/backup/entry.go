package backup

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"time"

	"datapunk/internal/crypt"
	"datapunk/kv"
	"datapunk/kv/shard"
)

// entryHead is how many bytes come before the steps of an entry: its start, end, XID, timestamp and time.
const entryHead = 5 * 8

func appendHead(dst []byte, e *kv.Entry) []byte {
	for _, n := range [...]uint64{uint64(e.Start), uint64(e.End), uint64(e.XID), uint64(e.At), uint64(e.Time.UnixMicro())} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	return dst
}

func writeEntry(w io.Writer, e *kv.Entry, buffer []byte) error {
	if _, err := w.Write(appendHead(buffer[:0], e)); err != nil {
		return err
	}
	n, err := io.CopyBuffer(w, io.NewSectionReader(e.Steps, 0, e.Size()), buffer)
	if err == nil && n != e.Size() {
		return fmt.Errorf("%w: the file of the commit at %v is too short", kv.ErrCorrupt, e.Commit())
	}
	return err
}

// entryReader reads what writeEntry has written.
type entryReader struct {
	in      io.Reader
	target  *Target
	scratch string // a directory for the steps of large entries
	header  [entryHead]byte
	buffer  bytes.Buffer
}

func (r *entryReader) head() (kv.Entry, error) {
	_, err := io.ReadFull(r.in, r.header[:])
	number := func(i int) uint64 { return binary.BigEndian.Uint64(r.header[8*i:]) }
	return kv.Entry{Start: kv.Position(number(0)), End: kv.Position(number(1)), XID: kv.XID(number(2)), At: kv.Timestamp(number(3)), Time: time.UnixMicro(int64(number(4)))}, err
}

// steps completes the entry of the last head, and passes it to fn.
func (r *entryReader) steps(e *kv.Entry, fn func(*kv.Entry) error) error {
	if r.buffer.Reset(); e.Size() <= chunkBytes {
		if _, err := io.CopyN(&r.buffer, r.in, e.Size()); err != nil {
			return err
		}
		e.Steps = bytes.NewReader(r.buffer.Bytes())
		return fn(e)
	}
	if r.target.streams {
		steps := &forwardReader{in: r.in}
		e.Steps = steps
		if err := fn(e); err != nil {
			return cmp.Or(steps.failure, err)
		}
		_, err := io.CopyN(io.Discard, r.in, e.Size()-steps.end)
		return err
	}
	f, err := tempFile(r.scratch, r.target.Keys)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := io.CopyN(f, r.in, e.Size()); err != nil {
		return err
	}
	e.Steps = f
	return fn(e)
}

// forwardReader is an io.ReaderAt for a kv.StepReader, each of whose reads begins within the previous one or at its end.
type forwardReader struct {
	in      io.Reader
	window  bytes.Buffer // the bytes before end
	end     int64
	failure error // of in
}

func (r *forwardReader) ReadAt(into []byte, offset int64) (int, error) {
	start := r.end - int64(r.window.Len())
	if offset < start || offset > r.end {
		return 0, fmt.Errorf("backup: a read at %d of an entry is out of order", offset)
	}
	r.window.Next(int(offset - start))
	n, err := io.CopyN(&r.window, r.in, int64(max(len(into)-r.window.Len(), 0)))
	r.end, r.failure = r.end+n, err
	return copy(into, r.window.Bytes()), err
}

// tempFile creates a temporary file that is removed when it is closed.
func tempFile(dir string, keys *crypt.Keyring) (shard.TempFile, error) {
	file, err := os.CreateTemp(dir, ".steps-*")
	if err != nil {
		return nil, err
	}
	f, err := keys.NewFile(file)
	if err := cmp.Or(err, os.Remove(file.Name())); err != nil {
		return nil, cmp.Or(err, file.Close())
	}
	return f, nil
}
