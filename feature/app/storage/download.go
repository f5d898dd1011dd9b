package storage

import (
	"cmp"
	"mime"
	"net/http"
	"path"
	"strings"
	"time"

	"datapunk/ext"
)

// object is a row of storage.objects with its content.
type object struct {
	file
	source   string // empty if it has no content
	public   bool
	modified time.Time
	info     ext.Row // infoColumns
}

const infoColumns = "id, name, version, bucket_id, size, content_type, cache_control, etag, metadata, last_modified, created_at"

// findObject returns an object if it has the given ID, or if anyPublic is set and its bucket is public. The ID may be nil.
func (tx transaction) findObject(bucket, name string, id any, anyPublic bool) (*object, error) {
	rows, _, err := tx.asAdmin(`SELECT o.id, o.name, o.version, o.bucket_id, c.size, c.mimetype, c.cache_control, c.etag, o.user_metadata, o.updated_at, o.created_at,
			c.source, b.public, c.created_at
		FROM storage.objects o JOIN storage.buckets b ON b.id = o.bucket_id LEFT JOIN storage.contents c ON c.object_id = o.id
		WHERE o.bucket_id = $1 AND o.name = $2 AND (o.id = $3::uuid OR $4 AND b.public)`, bucket, name, id, anyPublic)
	if err != nil || len(rows) == 0 {
		return nil, cmp.Or[error](err, errNoObject)
	}
	o := &object{info: rows[0], file: file{Bucket: bucket, Name: name}}
	err = rows[0].Scan(nil, nil, nil, nil, &o.Size, &o.Type, &o.CacheControl, &o.etag, &o.Metadata, nil, nil, &o.source, &o.public, &o.modified)
	return o, err
}

// visibleID returns the ID of an object, or nil unless the client's policies show it.
func (tx transaction) visibleID(bucket, name string) (any, error) {
	rows, err := tx.Query("SELECT id FROM storage.objects WHERE bucket_id = $1 AND name = $2", bucket, name)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0][0], nil
}

// readableObject returns the object of the path, if it is public or visible to the client.
func (r *request) readableObject() (o *object, err error) {
	err = r.transact(reading, func(tx transaction) (err error) {
		var id any
		if !r.route.public {
			if id, err = tx.visibleID(r.bucket, r.name); err != nil {
				return err
			}
		}
		o, err = tx.findObject(r.bucket, r.name, id, true)
		return err
	})
	return o, err
}

func describeObject(r *request) error {
	o, err := r.readableObject()
	if err != nil {
		return err
	}
	info, err := r.newRecord(infoColumns, o.info)
	if err != nil {
		return err
	}
	if !o.public { // the client's masks and column privileges apply
		own, err := r.read("metadata", "SELECT user_metadata FROM storage.objects WHERE id = $1", info["id"])
		if len(own) == 0 {
			return cmp.Or[error](err, errNoObject)
		}
		info["metadata"] = own[0]["metadata"]
	}
	return r.reply(info)
}

func download(r *request) error {
	o, err := r.readableObject()
	if err != nil {
		return err
	}
	return r.send(o)
}

// send answers with an object's content. The gateway has set Content-Security-Policy: sandbox and X-Content-Type-Options: nosniff.
func (r *request) send(o *object) error {
	if o.source == "" {
		return errNoContent
	}
	r.node.pin(o.source)
	defer r.node.unpin(o.source)
	if err := r.Memory.Charge(int(2 * min(o.Size, chunkSize))); err != nil { // a chunk and its successor
		return err
	}
	h := r.w.Header()
	h.Set("ETag", o.etag)
	h.Set("Content-Type", o.Type)
	if base := baseType(o.Type); base == "text/html" { // even without scripts, a page could pose as the console
		h.Set("Content-Type", "text/plain"+strings.TrimSpace(o.Type)[len(base):])
	}
	if h.Set("Cache-Control", o.CacheControl); !o.public {
		h.Set("Cache-Control", "private, "+o.CacheControl)
		h.Add("Vary", "Authorization, Apikey")
	}
	if query := r.HTTP.URL.Query(); query.Has("download") {
		h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": cmp.Or(query.Get("download"), path.Base(o.Name))}))
	}
	if strings.Contains(r.HTTP.Header.Get("Range"), ",") { // each of many small ranges could cost a chunk
		r.HTTP.Header.Del("Range")
	}
	r.extend(0)
	content := &contentReader{r: r, source: o.source, size: o.Size}
	http.ServeContent(r.w, r.HTTP, "", o.modified, content)
	return content.err
}
