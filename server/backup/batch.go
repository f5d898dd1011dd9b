package backup

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"time"

	"datapunk/kv"
)

// A batch is the entries of a line between two positions. It is one object, which has its last bytes and names the parts
// that have those before.
const (
	streamFolder = "stream"
	partsFolder  = "parts"
)

// entryHead is how many bytes come before the steps of an entry: its start, end, XID, timestamp and time.
const entryHead = 5 * 8

type batch struct {
	line     string
	from, to kv.Position
}

func (b batch) name() string {
	return fmt.Sprintf("%s/%s-%016X-%016X", streamFolder, b.line, uint64(b.from), uint64(b.to))
}

func (b batch) part(chunk string) string {
	return fmt.Sprintf("%s/%s-%016X-%s", partsFolder, b.line, uint64(b.from), chunk)
}

// batches lists those of all lines, each line's by their first position.
func (t *Target) batches(ctx context.Context) (list []batch, err error) {
	names, err := t.names(ctx, streamFolder)
	for _, name := range names {
		var b batch
		if _, err := fmt.Sscanf(name, streamFolder+"/%16s-%16X-%16X", &b.line, &b.from, &b.to); err == nil && b.name() == name {
			list = append(list, b)
		}
	}
	return list, err
}

// batchWriter takes the bytes of a batch.
type batchWriter struct {
	batch
	ctx    context.Context
	target *Target
	after  mark // of the entry before the batch
	last   mark
	parts  []byte // their digests, a line each
	tail   []byte
}

func (w *batchWriter) Write(data []byte) (int, error) {
	for w.tail = append(w.tail, data...); len(w.tail) >= chunkBytes; w.tail = w.tail[chunkBytes:] {
		_, digest := w.target.digester()
		chunk := digest(w.tail[:chunkBytes])
		if _, err := w.target.write(w.ctx, w.part(chunk), w.tail[:chunkBytes]); err != nil {
			return 0, err
		}
		w.parts = append(append(w.parts, chunk...), '\n')
	}
	return len(data), nil
}

// add appends an entry.
func (w *batchWriter) add(e *kv.Entry, buffer []byte) error {
	for _, n := range [...]uint64{uint64(e.Start), uint64(e.End), uint64(e.XID), uint64(e.At), uint64(e.Time.UnixMicro())} {
		w.tail = binary.BigEndian.AppendUint64(w.tail, n)
	}
	w.to, w.last = e.End, markOf(e)
	n, err := io.CopyBuffer(w, io.NewSectionReader(e.Steps, 0, e.Size()), buffer)
	if err == nil && n != e.Size() {
		return fmt.Errorf("%w: the file of the commit at %v is too short", kv.ErrCorrupt, e.Commit())
	}
	return err
}

// finish writes the batch's own object (K1).
func (w *batchWriter) finish() error {
	_, err := w.target.write(w.ctx, w.name(), appendAfter(append(append(w.parts, '\n'), w.tail...), w.after))
	return err
}

// batchReader gives the bytes of a batch.
type batchReader struct {
	batch
	ctx        context.Context
	target     *Target
	rest, have []byte // of its own object, and of the piece at hand
	last       bool   // that piece is the last
}

func (r *batchReader) Read(into []byte) (n int, err error) {
	for len(r.have) == 0 && err == nil {
		var chunk []byte
		switch chunk, r.rest, _ = bytes.Cut(r.rest, []byte{'\n'}); {
		case r.last:
			return 0, io.EOF
		case len(chunk) == 0:
			r.have, r.rest, r.last = r.rest, nil, true
		case bytes.ContainsAny(chunk, "/."):
			err = r.target.damaged(r.name(), "is no batch")
		default:
			r.have, err = r.target.read(r.ctx, r.part(string(chunk)))
		}
	}
	n = copy(into, r.have)
	r.have = r.have[n:]
	return n, err
}

// entries calls fn with those of a batch. The steps of a large one wait in a file of the directory scratch meanwhile.
func (t *Target) entries(ctx context.Context, b batch, scratch string, fn func(*kv.Entry) error) error {
	own, err := t.read(ctx, b.name())
	if err != nil {
		return err
	}
	return t.entriesOf(ctx, b, own, scratch, fn)
}

// entriesOf is entries for a caller that has read the batch's own object.
func (t *Target) entriesOf(ctx context.Context, b batch, own []byte, scratch string, fn func(*kv.Entry) error) (err error) {
	in := bufio.NewReader(&batchReader{batch: b, ctx: ctx, target: t, rest: own})
	var head [entryHead]byte
	var steps bytes.Buffer
	for at := b.from; at < b.to; {
		if _, err = io.ReadFull(in, head[:]); err != nil {
			break
		}
		number := func(i int) uint64 { return binary.BigEndian.Uint64(head[8*i:]) }
		e := kv.Entry{Start: kv.Position(number(0)), End: kv.Position(number(1)), XID: kv.XID(number(2)), At: kv.Timestamp(number(3)), Time: time.UnixMicro(int64(number(4)))}
		if e.Start < at || e.End > b.to || e.End <= e.Start || e.Size() <= 0 {
			return t.damaged(b.name(), "has an entry out of order")
		}
		if at = e.End; e.Size() > chunkBytes {
			err = t.throughFile(in, &e, scratch, fn)
		} else if _, err = io.CopyN(&steps, in, e.Size()); err == nil {
			e.Steps = bytes.NewReader(steps.Bytes())
			err = fn(&e)
		}
		if steps.Reset(); err != nil {
			break
		}
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return t.damaged(b.name(), "ends too early")
	}
	return err
}

func (t *Target) throughFile(in io.Reader, e *kv.Entry, scratch string, fn func(*kv.Entry) error) error {
	file, err := os.CreateTemp(scratch, ".steps-*")
	if err != nil {
		return err
	}
	defer file.Close()
	if err := os.Remove(file.Name()); err != nil { // it goes when it is closed
		return err
	}
	f, err := t.Keys.NewFile(file)
	if err != nil {
		return err
	}
	if _, err := io.CopyN(f, in, e.Size()); err != nil {
		return err
	}
	e.Steps = f
	return fn(e)
}

// expireBatches removes, of some lines, the batches that end at or before a position, and their parts.
func (t *Target) expireBatches(ctx context.Context, before map[string]kv.Position) error {
	list, err := t.batches(ctx)
	if err != nil {
		return err
	}
	first := map[string]kv.Position{} // of each line's batches that stay
	for line, at := range before {
		first[line] = at
	}
	for _, b := range list {
		if b.to > before[b.line] {
			first[b.line] = min(first[b.line], b.from)
		} else if err := t.remove(ctx, b.name()); err != nil {
			return err
		}
	}
	parts, err := t.names(ctx, partsFolder)
	for _, name := range parts {
		var b batch
		if _, bad := fmt.Sscanf(name, partsFolder+"/%16s-%16X-", &b.line, &b.from); err == nil && bad == nil && b.from < first[b.line] {
			err = t.remove(ctx, name)
		}
	}
	return err
}
