package storage

import (
	"io"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

const (
	// chunkSize is part of the stored format: chunk n begins at byte n × chunkSize.
	chunkSize = 256 << 10
	// batchSize is the most that one transaction of an upload writes.
	batchSize = 4 * chunkSize
)

// contentWriter appends to the chunks of an unfinished upload. It has to be closed.
type contentWriter struct {
	r       *request
	id      string // empty until its row exists
	stored  int64
	pending []byte
}

func (w *contentWriter) size() int64 { return w.stored + int64(len(w.pending)) }

// readFrom stores all of body but a last batch, which is left for flush. So a small file takes one transaction, and maxSize bytes are
// never stored before the object is.
func (w *contentWriter) readFrom(body io.Reader, maxSize int64) (err error) {
	for {
		if len(w.pending) >= batchSize && w.size() < maxSize {
			if err := w.r.transact(asService, w.flush); err != nil {
				return err
			}
		}
		if w.pending, err = w.r.Memory.Grow(w.pending, 1); err != nil {
			return err
		}
		n, err := body.Read(w.pending[len(w.pending):min(cap(w.pending), max(batchSize, len(w.pending)+1))])
		switch w.pending = w.pending[:len(w.pending)+n]; {
		case w.size() > maxSize:
			return errTooLarge
		case err == io.EOF:
			return nil
		case err != nil:
			return errBody(err)
		}
	}
}

// create inserts the row, and keeps the sweep from it.
func (w *contentWriter) create(tx transaction, resumable any) error {
	rows, _, err := tx.asAdmin(`INSERT INTO storage.contents (id, source, uploading_in, resumable, size)
		SELECT id, id, $1::oid, $2::jsonb, 0 FROM uuidv7() id RETURNING id`, w.r.Catalog.Database(), resumable)
	if err == nil {
		w.id = rows[0].Text(0)
		w.r.node.pin(w.id)
	}
	return err
}

// flush writes the pending bytes. It fails if another request has continued the upload, or a reset has rewound it.
func (w *contentWriter) flush(tx transaction) error {
	if w.id == "" {
		if err := w.create(tx, nil); err != nil {
			return err
		}
	}
	_, count, err := tx.asAdmin("UPDATE storage.contents SET size = $3 WHERE id = $1::uuid AND size = $2 AND uploading_in IS NOT NULL", w.id, w.stored, w.size())
	if err != nil {
		return err
	} else if count == 0 {
		return errOffset
	}
	for rest := w.pending; len(rest) > 0; {
		n := min(len(rest), int(chunkSize-w.stored%chunkSize))
		data := vector.New(types.Builtin(types.OIDBytea), 1) // a []byte would be converted to text and back
		data.SetBytes(0, rest[:n])
		data.Const = true
		if _, _, err := tx.asAdmin(`INSERT INTO storage.chunks AS c VALUES ($1::uuid, $2, $3)
			ON CONFLICT (content_id, number) DO UPDATE SET data = c.data || excluded.data`, w.id, w.stored/chunkSize, data); err != nil {
			return err
		}
		w.stored, rest = w.stored+int64(n), rest[n:]
	}
	w.r.node.uploaded.Add(int64(len(w.pending)))
	w.pending = w.pending[:0]
	return nil
}

// close leaves what no object has, now or after a failure, to the sweep.
func (w *contentWriter) close() {
	if w.id != "" {
		w.r.node.unpin(w.id)
		w.r.sweepSoon()
	}
}

// contentReader is an io.ReadSeeker that reads each chunk in a transaction of its own.
type contentReader struct {
	r            *request
	source       string
	size, offset int64
	number       int64 // of chunk
	chunk        []byte
	err          error // http.ServeContent does not return it
}

func (c *contentReader) Seek(offset int64, whence int) (int64, error) {
	c.offset = offset + [...]int64{io.SeekStart: 0, io.SeekCurrent: c.offset, io.SeekEnd: c.size}[whence]
	return c.offset, nil
}

func (c *contentReader) Read(p []byte) (int, error) {
	if c.offset >= c.size {
		return 0, io.EOF
	}
	if number := c.offset / chunkSize; c.chunk == nil || number != c.number {
		if c.err = c.load(number); c.err != nil {
			return 0, c.err
		}
	}
	n := copy(p, c.chunk[c.offset%chunkSize:])
	c.offset += int64(n)
	c.r.node.downloaded.Add(int64(n))
	return n, nil
}

func (c *contentReader) load(number int64) error {
	var rows []ext.Row
	if err := c.r.transact(reading|asService, func(tx transaction) (err error) {
		rows, err = tx.Query("SELECT data FROM storage.chunks WHERE content_id = $1 AND number = $2", c.source, number)
		return err
	}); err != nil {
		return err
	}
	if c.chunk, c.number = nil, number; len(rows) > 0 {
		c.chunk, _ = rows[0][0].([]byte)
	}
	if int64(len(c.chunk)) != min(chunkSize, c.size-number*chunkSize) {
		return pgerr.Newf(pgerr.DataCorrupted, "chunk %d of content %s is missing", number, c.source)
	}
	return nil
}
