package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"

	"datapunk/kv"
)

// A batch holds the entries of a line between two positions. Its main object has the last bytes, and lists the part objects
// that have the earlier ones.
const (
	streamFolder = "stream"
	partsFolder  = "parts"
)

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

// batches returns the batches of all lines, ordered by line and first position.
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

// batchWriter writes a batch.
type batchWriter struct {
	batch
	ctx    context.Context
	target *Target
	after  mark // of the entry before the batch
	last   mark
	parts  []byte // their digests, one on each line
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
	w.to, w.last = e.End, markOf(e)
	return writeEntry(w, e, buffer)
}

// finish writes the batch's own object (K1).
func (w *batchWriter) finish() error {
	_, err := w.target.write(w.ctx, w.name(), appendAfter(append(append(w.parts, '\n'), w.tail...), w.after))
	return err
}

// batchReader reads the bytes of a batch.
type batchReader struct {
	batch
	ctx        context.Context
	target     *Target
	rest, have []byte // the unread bytes of the main object, and of the current piece
	last       bool   // the current piece is the last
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

// entries calls fn for each entry of a batch. The steps of a large entry are buffered in a file in the directory scratch.
func (t *Target) entries(ctx context.Context, b batch, scratch string, fn func(*kv.Entry) error) error {
	own, err := t.read(ctx, b.name())
	if err != nil {
		return err
	}
	return t.entriesOf(ctx, b, own, scratch, fn)
}

// entriesOf is entries for a caller that has read the batch's own object.
func (t *Target) entriesOf(ctx context.Context, b batch, own []byte, scratch string, fn func(*kv.Entry) error) (err error) {
	in := entryReader{in: &batchReader{batch: b, ctx: ctx, target: t, rest: own}, target: t, scratch: scratch}
	for at := b.from; at < b.to && err == nil; {
		var e kv.Entry
		if e, err = in.head(); err != nil {
			break
		}
		if e.Start < at || e.End > b.to || e.End <= e.Start || e.Size() <= 0 {
			return t.damaged(b.name(), "has an entry out of order")
		}
		at, err = e.End, in.steps(&e, fn)
	}
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return t.damaged(b.name(), "ends too early")
	}
	return err
}

// expireBatches removes, of some lines, the batches that end at or before a position, and their parts.
func (t *Target) expireBatches(ctx context.Context, before map[string]kv.Position) error {
	list, err := t.batches(ctx)
	if err != nil {
		return err
	}
	first := map[string]kv.Position{} // of each line's batches that stay
	maps.Copy(first, before)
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
