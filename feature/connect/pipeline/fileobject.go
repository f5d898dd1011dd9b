package pipeline

import (
	"fmt"
	"hash/crc64"
	"io"
	"sync"

	"datapunk/ext"
	"datapunk/ingest/files"
	"datapunk/ingest/format"
)

// digest is the checksum of all of the first Size bytes of an S3 object. An ETag also depends on how the object was uploaded and encrypted.
type digest struct {
	Size int64  `json:"size"`
	Sum  uint64 `json:"sum"`
}

// digester extends a digest by the bytes that are read in order, which saves downloading them again.
type digester struct {
	io.ReaderAt
	mu     sync.Mutex
	digest digest
}

func (d *digester) ReadAt(p []byte, at int64) (int, error) {
	n, err := d.ReaderAt.ReadAt(p, at)
	d.mu.Lock()
	defer d.mu.Unlock()
	if known := d.digest.Size - at; 0 <= known && known < int64(n) {
		d.digest = digest{at + int64(n), crc64.Update(d.digest.Sum, crc64.MakeTable(crc64.ECMA), p[known:n])}
	}
	return n, err
}

func (d *digester) current() digest {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.digest
}

// upTo reads what is missing of the first size bytes.
func (d *digester) upTo(size int64) (digest, error) {
	from := d.current().Size
	_, err := io.Copy(io.Discard, io.NewSectionReader(d, from, max(size-from, 0)))
	return d.current(), err
}

func (f *openFile) updateDigest() (err error) {
	if f.digester == nil {
		return nil
	}
	if f.entry.Digest = f.digester.current(); f.ended {
		f.entry.Digest, err = f.digester.upTo(f.entry.version.Size)
	}
	return err
}

// loadedAs reports whether all of a version of a remote file is loaded.
func (e *entry) loadedAs(v files.Version) bool {
	return e != nil && e.done && v != files.Version{} && v.Size == e.version.Size && (v == e.Remote || v.ETag != "" && v.ETag == e.ETag)
}

// openChanged opens a file to observe it. It returns none if the store says that it is as it was loaded or last observed, and then
// completes the watch itself. e is the entry of its path, or nil.
func (c *scan) openChanged(w *watch, e *entry) (f *format.File, err error) {
	listed, known := c.versions[w.path], files.Version{}
	switch {
	case e.loadedAs(listed):
		w.remote = listed
	case listed != files.Version{}:
		if e == nil && listed == w.remote && w.err == nil {
			return nil, nil
		}
		w.remote = listed // if the object is replaced just now, the next listing differs
		return c.spec.Store.Open(w.path)
	default:
		if e != nil && e.loadedAs(e.Remote) {
			known = e.Remote
		}
		if f, w.remote, err = files.Versioned(c.spec.Store).OpenChanged(w.path, known); f != nil || err != nil {
			return f, err
		}
	}
	if w.version != e.version || w.etag != e.ETag || w.changed.IsZero() {
		w.appeared, w.changed, w.digest, w.held = c.now, c.now, digest{}, false
	}
	w.version, w.packed, w.modified, w.etag, w.grown, w.continues = e.version, e.Packed, e.Modified, e.ETag, e.Grown, e
	return nil, nil
}

// confirmVersion reports whether a file with the fingerprint of its entry also has the entry's content, and if so records its version.
func (c *scan) confirmVersion(f *format.File, w *watch, e *entry) (same bool, err error) {
	if f.ETag != e.ETag && f.Size > 2*sampleBytes && e.Digest.Size == f.Size {
		if w.digest.Size != f.Size {
			w.digest, err = (&digester{ReaderAt: f}).upTo(f.Size)
		}
		if err != nil || w.digest != e.Digest {
			return false, err
		}
	}
	if e.Remote != w.remote {
		e.Remote, e.ETag, c.registry.changed[e] = w.remote, f.ETag, true
	}
	return true, nil
}

// renamedObject recognizes an S3 object that was copied and then deleted. An equal one that appears after the deletion is another delivery.
func (c *scan) renamedObject(s suspect) bool {
	for _, e := range s.sameObject {
		if from := e.path; s.continues == nil && c.gone(e) && !s.appeared.After(e.Gone) && c.equalObject(s.watch, e) {
			if c.assign(s.watch, e); s.err == nil {
				e.RenamedFrom = from
			}
			return true
		}
	}
	return false
}

// equalObject reports whether an object with the fingerprint of an entry also has its content.
func (c *scan) equalObject(w *watch, e *entry) bool {
	if e.ETag == w.etag || e.version.Size <= 2*sampleBytes {
		return true
	}
	if w.digest.Size != e.Digest.Size {
		c.read(w, func(f *format.File) (err error) {
			w.digest, err = (&digester{ReaderAt: f}).upTo(e.Digest.Size)
			return err
		})
	}
	return e.Digest.Size > 0 && w.digest == e.Digest
}

// findLateRename looks for an object that has just been deleted after an equal one was loaded too.
func (c *scan) findLateRename() {
	deleted := map[digest]string{}
	for _, e := range c.missed {
		if c.gone(e) && e.done && e.Digest.Size > 0 && e.Ledger.Loaded > 0 {
			deleted[e.Digest] = e.path
		}
	}
	if len(deleted) == 0 {
		return
	}
	for path, e := range c.registry.current {
		if original := deleted[e.Digest]; original != "" && c.listed[path] && e.Ledger.Loaded > 0 {
			c.lateRename = fmt.Sprintf(`"%s" was deleted and the equal object "%s" remains: if that was a rename, its records were loaded twice`+
				" (see duplicate_of in datapunk.pipeline_files)", files.Redacted(original), files.Redacted(path))
			return
		}
	}
}

// reportLateRename does not fail the pipeline, since the objects may have been two deliveries.
func (x *fileSource) reportLateRename(s ext.Session) (err error) {
	if x.lateRename != "" {
		_, err = s.System("UPDATE datapunk_pipeline.pipelines SET last_error = $2, last_error_at = now() WHERE id = $1", x.id, x.lateRename)
	}
	return err
}
