package storage

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"math"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"datapunk/feature/app/api"
	"datapunk/internal/textutil"
)

// Resumable uploads follow TUS 1.0.0 (tus.io).

const (
	tusVersion        = "1.0.0"
	tusBodyType       = "application/offset+octet-stream"
	resumableLifetime = 24 * time.Hour
	maxResumable      = 100 // unfinished ones of a user
)

// resumable is the value of contents.resumable.
type resumable struct {
	file
	User    string `json:"user"`
	Expires int64  `json:"expires"` // Unix seconds
}

// user identifies who may continue an upload.
func (r *request) user() string { return textutil.JSON([]string{r.Identity.Role.Name, r.subject()}) }

func describeTUS(r *request) error {
	h := r.w.Header()
	h.Set("Tus-Version", tusVersion)
	h.Set("Tus-Extension", "creation,creation-with-upload,termination,expiration")
	h.Set("Tus-Max-Size", strconv.FormatInt(r.maxFileSize(), 10))
	r.w.WriteHeader(http.StatusNoContent)
	return nil
}

func withTUS(serve func(*request) error) func(*request) error {
	return func(r *request) error {
		if r.w.Header().Set("Tus-Resumable", tusVersion); r.HTTP.Header.Get("Tus-Resumable") != tusVersion {
			r.w.Header().Set("Tus-Version", tusVersion)
			return api.Errorf(http.StatusPreconditionFailed, "InvalidRequest", "Tus-Resumable must be %s", tusVersion)
		}
		return serve(r)
	}
}

func (r *request) declaredUpload() (*resumable, error) {
	h := r.HTTP.Header
	if h.Get("Upload-Defer-Length") != "" || h.Get("Upload-Concat") != "" {
		return nil, errUnsupported("a deferred length or a concatenation of uploads")
	}
	size, err := strconv.ParseUint(h.Get("Upload-Length"), 10, 63)
	if err != nil {
		return nil, errInvalid("invalid Upload-Length")
	}
	u := &resumable{file{Size: int64(size), Upsert: r.wantsUpsert()}, r.user(), r.Host.Now().Add(resumableLifetime).Unix()}
	for pair := range strings.SplitSeq(h.Get("Upload-Metadata"), ",") {
		name, encoded, _ := strings.Cut(strings.TrimSpace(pair), " ")
		switch value, err := base64.StdEncoding.DecodeString(encoded); {
		case err != nil:
			return nil, errInvalid("invalid Upload-Metadata")
		case name == "bucketName":
			u.Bucket = string(value)
		case name == "objectName":
			u.Name = string(value)
		default:
			u.setField(name, string(value))
		}
	}
	return u, u.validate()
}

func createUpload(r *request) error {
	u, err := r.declaredUpload()
	if err != nil {
		return err
	}
	if _, err := r.authorize(&u.file); err != nil {
		return err
	}
	w := &contentWriter{r: r}
	defer w.close()
	if err := r.transact(asService, func(tx transaction) error {
		rows, err := tx.Query("SELECT count(*) FROM storage.contents WHERE object_id IS NULL AND uploading_in IS NOT NULL AND resumable->>'user' = $1", u.User)
		if err != nil {
			return err
		} else if rows[0].Int(0) >= maxResumable {
			return api.Errorf(http.StatusTooManyRequests, "SlowDown", "A user can have at most %d unfinished uploads", maxResumable)
		}
		return w.create(tx, textutil.JSON(u))
	}); err != nil {
		return err
	}
	// A reference that is relative to the request's path is also right behind a proxy that changes the prefix.
	_, last := path.Split(r.HTTP.URL.Path)
	r.w.Header().Set("Location", path.Join(last, w.id))
	if r.HTTP.Header.Get("Content-Type") == tusBodyType || u.Size == 0 {
		if err := r.appendBody(u, w); err != nil {
			return err
		}
	}
	return r.replyOffset(http.StatusCreated, u, w.stored)
}

// appendBody stores the body. The last bytes commit together with the object, so an upload that has all bytes has succeeded.
func (r *request) appendBody(u *resumable, w *contentWriter) error {
	if err := w.readFrom(r.extend(math.MaxInt64), u.Size); err != nil {
		return err
	}
	if w.size() < u.Size {
		return r.transact(asService, w.flush)
	}
	u.etag = `"` + w.id + `"`
	_, err := r.finish(&u.file, w)
	return err
}

func (r *request) replyOffset(status int, u *resumable, offset int64) error {
	h := r.w.Header()
	h.Set("Upload-Offset", strconv.FormatInt(offset, 10))
	h.Set("Upload-Length", strconv.FormatInt(u.Size, 10))
	h.Set("Upload-Expires", time.Unix(u.Expires, 0).UTC().Format(http.TimeFormat))
	r.w.WriteHeader(status)
	return nil
}

// findUpload returns the client's upload of the path, and how many bytes it has.
func (r *request) findUpload() (u *resumable, offset int64, err error) {
	if !isUUID(r.bucket) {
		return nil, 0, errNoUpload
	}
	err = r.transact(reading|asService, func(tx transaction) error {
		rows, err := tx.Query("SELECT resumable, size FROM storage.contents WHERE id = $1 AND (uploading_in = $2 OR object_id IS NOT NULL)", r.bucket, r.Catalog.Database())
		if len(rows) == 0 || json.Unmarshal([]byte(rows[0].Text(0)), &u) != nil || u.User != r.user() || r.Host.Now().Unix() >= u.Expires {
			return cmp.Or[error](err, errNoUpload)
		}
		offset = rows[0].Int(1)
		return nil
	})
	return u, offset, err
}

func describeUpload(r *request) error {
	u, offset, err := r.findUpload()
	if err != nil {
		return err
	}
	return r.replyOffset(http.StatusOK, u, offset)
}

func resumeUpload(r *request) error {
	if r.HTTP.Header.Get("Content-Type") != tusBodyType {
		return errType(r.HTTP.Header.Get("Content-Type"))
	}
	w := &contentWriter{r: r, id: strings.ToLower(r.bucket)}
	r.node.pin(w.id)
	defer w.close()
	u, offset, err := r.findUpload()
	if err != nil {
		return err
	} else if w.stored = offset; r.HTTP.Header.Get("Upload-Offset") != strconv.FormatInt(offset, 10) {
		return errOffset
	}
	if offset < u.Size {
		if _, err := r.authorize(&u.file); err != nil {
			return err
		}
		if err := r.appendBody(u, w); err != nil {
			return err
		}
	}
	return r.replyOffset(http.StatusNoContent, u, w.stored)
}

func cancelUpload(r *request) error {
	if _, _, err := r.findUpload(); err != nil {
		return err
	}
	if err := r.transact(asService, func(tx transaction) error {
		_, err := tx.Query("UPDATE storage.contents SET uploading_in = NULL, resumable = NULL WHERE id = $1", r.bucket)
		return err
	}); err != nil {
		return err
	}
	r.sweepSoon()
	r.w.WriteHeader(http.StatusNoContent)
	return nil
}
