package storage

import (
	"cmp"
	"net/http"
	"strings"

	"datapunk/internal/textutil"
)

// file is what a request declares about an object. A resumable upload stores it as JSON.
type file struct {
	Bucket       string `json:"bucket"`
	Name         string `json:"name"`
	Type         string `json:"type"`
	CacheControl string `json:"cache_control"`
	Metadata     string `json:"metadata"` // the user's, a JSON object
	Size         int64  `json:"size"`
	Upsert       bool   `json:"upsert"`

	etag string
}

// validate also fills in the defaults.
func (f *file) validate() error {
	if f.Type == "undefined" { // from uploadToSignedUrl of storage-js without a type
		f.Type = ""
	}
	f.Type, f.CacheControl, f.Metadata = cmp.Or(f.Type, "application/octet-stream"), cmp.Or(f.CacheControl, "no-cache"), cmp.Or(f.Metadata, "{}")
	switch {
	case !validText(f.Bucket):
		return errBucketName
	case !validName(f.Name):
		return errName(f.Name)
	case baseType(f.Type) == "":
		return errType(f.Type)
	case !validHeader(f.CacheControl):
		return errInvalid("the cache control must have at most %d printable ASCII characters", maxHeaderBytes)
	case !validMetadata(f.Metadata):
		return errInvalid("the metadata must be a JSON object of at most %d bytes", maxMetadataBytes)
	}
	return nil
}

func (r *request) wantsUpsert() bool { return strings.EqualFold(r.HTTP.Header.Get("X-Upsert"), "true") }

const insertObject = `INSERT INTO storage.objects (id, bucket_id, name, owner, owner_id, metadata, user_metadata, version)
	VALUES ($1, $2, $3, $4, $5, $6, $7, gen_random_uuid())`

// writeRow checks the limits, and writes the row of a file. It returns the row's ID and the limit of size.
func (tx transaction) writeRow(f *file, p *permit) (id string, maxSize int64, err error) {
	if maxSize, err = tx.checkLimits(f.Bucket, f.Type, f.Size); err != nil {
		return "", 0, err
	}
	rows, err := tx.Query("SELECT gen_random_uuid()")
	if err != nil {
		return "", 0, err
	}
	owner, ownerID := tx.r.owner()
	metadata := record{"size": f.Size, "contentLength": f.Size, "mimetype": f.Type, "cacheControl": f.CacheControl, "eTag": f.etag,
		"lastModified": formatTime(tx.r.Host.Now()), "httpStatusCode": http.StatusOK}
	args := []any{rows[0][0], f.Bucket, f.Name, owner, ownerID, textutil.JSON(metadata), f.Metadata}
	var written bool
	if f.Upsert {
		if err := p.coversOld(tx, f.Bucket, f.Name); err != nil {
			return "", 0, err
		}
		rows, err = tx.Query(insertObject+` ON CONFLICT (bucket_id, name) DO UPDATE SET version = excluded.version, metadata = excluded.metadata,
			user_metadata = excluded.user_metadata, owner_id = coalesce(excluded.owner_id, objects.owner_id),
			owner = CASE WHEN excluded.owner_id IS NULL THEN objects.owner ELSE excluded.owner END RETURNING id`, args...)
		if written = len(rows) > 0; written && rows[0][0] != args[0] {
			if err := p.covers(errChanged, rows[0][0]); err != nil { // it may be newer than the lock
				return "", 0, err
			}
		}
	} else {
		written, err = tx.change(insertObject, args...)
	}
	if !written {
		return "", 0, cmp.Or[error](err, errSkipped)
	}
	return rows[0].Text(0), maxSize, p.coversNew(tx, rows[0][0])
}

// authorize tries to write the row of a file, and returns the limit of its size.
func (r *request) authorize(f *file) (maxSize int64, err error) {
	err = r.transact(trial, func(tx transaction) (err error) { _, maxSize, err = tx.writeRow(f, nil); return err })
	return maxSize, err
}

// replaceRow is writeRow that also detaches the earlier content.
func (tx transaction) replaceRow(f *file, p *permit) (id string, err error) {
	if id, _, err = tx.writeRow(f, p); err == nil && f.Upsert {
		_, _, err = tx.asAdmin("UPDATE storage.contents SET object_id = NULL WHERE object_id = $1::uuid", id)
	}
	return id, err
}

// transfer is the body of a move or a copy.
type transfer struct {
	BucketID, SourceKey, DestinationBucket, DestinationKey string
	CopyMetadata                                           *lenient[bool]
	Metadata                                               struct{ CacheControl, Mimetype string }
}

func (r *request) decodeTransfer() (t transfer, err error) {
	err = r.decode(&t)
	switch t.DestinationBucket = cmp.Or(t.DestinationBucket, t.BucketID); {
	case err != nil:
	case !validText(t.BucketID) || !validText(t.DestinationBucket):
		err = errBucketName
	case !validText(t.SourceKey):
		err = errName(t.SourceKey)
	case !validName(t.DestinationKey):
		err = errName(t.DestinationKey)
	}
	return t, err
}

func moveObject(r *request) error {
	t, err := r.decodeTransfer()
	if err != nil {
		return err
	}
	owner, ownerID := r.owner()
	if err := r.rewrite(t.BucketID, t.SourceKey, func(tx transaction, p *permit) error {
		if _, err := tx.checkLimits(t.DestinationBucket, "", 0); err != nil {
			return err
		}
		if err := p.coversOld(tx, t.BucketID, t.SourceKey); err != nil {
			return err
		}
		rows, err := tx.Query(`UPDATE storage.objects SET bucket_id = $3, name = $4, owner_id = coalesce($6::text, owner_id),
			owner = CASE WHEN $6::text IS NULL THEN owner ELSE $5::uuid END WHERE bucket_id = $1 AND name = $2 RETURNING id, bucket_id, name`,
			t.BucketID, t.SourceKey, t.DestinationBucket, t.DestinationKey, owner, ownerID)
		if len(rows) == 0 {
			return cmp.Or[error](err, errNoObject)
		} else if err := cmp.Or(p.covers(errChanged, rows[0][0]), p.coversNew(tx, rows[0][0])); err != nil || t.DestinationBucket == t.BucketID {
			return err
		}
		o, err := tx.findObject(rows[0].Text(1), rows[0].Text(2), rows[0][0], false)
		if err == nil {
			_, err = tx.checkLimits(o.Bucket, o.Type, o.Size)
		}
		return err
	}); err != nil {
		return err
	}
	return r.replyMessage("Successfully moved")
}

// copyObject shares the chunks.
func copyObject(r *request) error {
	t, err := r.decodeTransfer()
	if err != nil {
		return err
	}
	var id string
	if err := r.rewrite(t.DestinationBucket, t.DestinationKey, func(tx transaction, p *permit) error {
		o, err := tx.lockSource(t.BucketID, t.SourceKey, p)
		if err != nil {
			return err
		}
		f := o.file
		f.Bucket, f.Name, f.Upsert = t.DestinationBucket, t.DestinationKey, r.wantsUpsert()
		if t.CopyMetadata != nil && !t.CopyMetadata.value {
			f.Type, f.CacheControl = cmp.Or(t.Metadata.Mimetype, f.Type), cmp.Or(t.Metadata.CacheControl, f.CacheControl)
			f.Metadata = r.metadataHeader()
		}
		if err := f.validate(); err != nil {
			return err
		}
		if id, err = tx.replaceRow(&f, p); err != nil {
			return err
		}
		_, _, err = tx.asAdmin(`INSERT INTO storage.contents (id, object_id, source, size, etag, mimetype, cache_control)
			VALUES (uuidv7(), $1::uuid, $2::uuid, $3, $4, $5, $6)`, id, o.source, f.Size, f.etag, f.Type, f.CacheControl)
		return err
	}); err != nil {
		return err
	}
	r.sweepSoon()
	return r.reply(record{"Id": id, "Key": t.DestinationBucket + "/" + t.DestinationKey})
}

// lockSource returns an object that the client can see, and keeps its content attached for S3. A lock of the client's own would need a
// policy for UPDATE.
func (tx transaction) lockSource(bucket, name string, p *permit) (*object, error) {
	locked, _, err := tx.asAdmin("SELECT id, owner, owner_id FROM storage.objects WHERE bucket_id = $1 AND name = $2 FOR SHARE", bucket, name)
	if err != nil {
		return nil, err
	}
	id, err := tx.visibleID(bucket, name)
	if id == nil || len(locked) == 0 || locked[0][0] != id {
		return nil, cmp.Or[error](err, errNoObject)
	}
	if err := p.covers(errChanged, locked[0]...); err != nil {
		return nil, err
	}
	o, err := tx.findObject(bucket, name, id, false)
	if err == nil && o.source == "" {
		return nil, errNoContent
	}
	return o, err
}

const objectColumns = "id, bucket_id, name, owner, owner_id, version, created_at, updated_at, last_accessed_at, metadata, user_metadata"

// remove returns the objects that the client's policies let it delete.
func (r *request) remove(names []string) (removed []record, err error) {
	defer r.sweepSoon()
	err = retryDeadlocks(func() error {
		return r.transact(writing, func(tx transaction) (err error) {
			removed, err = tx.records(objectColumns, "DELETE FROM storage.objects WHERE bucket_id = $1 AND name = ANY ($2) RETURNING "+objectColumns, r.bucket, textutil.Array(names))
			return err
		})
	})
	return removed, err
}

func removeObject(r *request) error {
	if removed, err := r.remove([]string{r.name}); err != nil || len(removed) == 0 {
		return cmp.Or[error](err, errNoObject)
	}
	return r.replyMessage("Successfully deleted")
}

func removeObjects(r *request) error {
	var body struct{ Prefixes []string } // whole names
	if err := r.decode(&body); err != nil {
		return err
	}
	if err := checkNames(body.Prefixes); err != nil {
		return err
	}
	removed, err := r.remove(body.Prefixes)
	if err != nil {
		return err
	}
	return r.reply(removed)
}

func checkNames(names []string) error {
	if len(names) == 0 || len(names) > maxBatch {
		return errInvalid("a request must have 1 to %d names", maxBatch)
	}
	for _, name := range names {
		if !validText(name) {
			return errName(name)
		}
	}
	return nil
}
