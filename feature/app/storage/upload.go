package storage

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"mime"
	"mime/multipart"
	"net/http"
)

// maxFormBytes limits what a form has besides its file.
const maxFormBytes = 4 * maxMetadataBytes

func uploadObject(r *request) error {
	return r.upload(r.HTTP.Method == http.MethodPut || r.wantsUpsert())
}

// upload stores the body, or the file of a form, as the object of the path.
func (r *request) upload(upsert bool) (err error) {
	f := &file{Bucket: r.bucket, Name: r.name, Upsert: upsert, Metadata: r.metadataHeader()}
	body := &io.LimitedReader{R: r.extend(math.MaxInt64), N: maxFormBytes}
	var content io.Reader = body
	var form *multipart.Reader
	if base, parameters, _ := mime.ParseMediaType(r.HTTP.Header.Get("Content-Type")); base == "multipart/form-data" {
		if err := r.Memory.Charge(maxMetadataBytes); err != nil {
			return err
		}
		form = multipart.NewReader(body, parameters["boundary"])
		if content, err = f.readFields(form); content == nil {
			return cmp.Or(err, errInvalid("the form has no file"))
		}
	} else {
		f.Type, f.CacheControl, f.Size = r.HTTP.Header.Get("Content-Type"), r.HTTP.Header.Get("Cache-Control"), max(r.HTTP.ContentLength, 0)
	}
	if err := f.validate(); err != nil {
		return err
	}
	maxSize, err := r.authorize(f)
	if err != nil {
		return err
	} else if r.HTTP.ContentLength > maxSize+maxFormBytes {
		return errTooLarge
	}

	body.N += maxSize + 1
	w, hash := &contentWriter{r: r}, md5.New() // clients of S3 expect that ETag
	defer w.close()
	if err := w.readFrom(io.TeeReader(content, hash), maxSize); err != nil {
		return err
	}
	if form != nil { // storage-js appends its fields to a caller's form
		body.N = min(body.N, maxFormBytes)
		if second, err := f.readFields(form); second != nil || err != nil {
			return cmp.Or(err, errInvalid("the form has more than one file"))
		}
	}
	f.etag = fmt.Sprintf(`"%x"`, hash.Sum(nil))
	id, err := r.finish(f, w)
	if err != nil {
		return err
	}
	return r.reply(record{"Id": id, "Key": f.Bucket + "/" + f.Name})
}

// finish checks the policies and limits again, and commits the row together with its content.
func (r *request) finish(f *file, w *contentWriter) (id string, err error) {
	if err := f.validate(); err != nil {
		return "", err
	}
	f.Size = w.size()
	err = r.writePermitted(f.Bucket, f.Name, func(tx transaction, p *permit) (err error) {
		if id, err = tx.replaceRow(f, p); err != nil || tx.mode == trial {
			return err
		}
		if err := w.flush(tx); err != nil {
			return err
		}
		_, _, err = tx.asAdmin(`UPDATE storage.contents SET object_id = $2::uuid, uploading_in = NULL, etag = $3, mimetype = $4, cache_control = $5,
			created_at = now() WHERE id = $1::uuid`, w.id, id, f.etag, f.Type, f.CacheControl)
		return err
	})
	return id, err
}

// metadataHeader returns the text of X-Metadata. If that is not Base64, it is not a JSON object either.
func (r *request) metadataHeader() string {
	text, err := base64.StdEncoding.DecodeString(r.HTTP.Header.Get("X-Metadata"))
	if err != nil {
		return "invalid"
	}
	return string(text)
}

// readFields reads a form up to its next file, and returns that, or nil at the end.
func (f *file) readFields(form *multipart.Reader) (io.Reader, error) {
	for {
		part, err := form.NextRawPart()
		if err == io.EOF {
			return nil, nil
		} else if err != nil {
			return nil, errBody(err)
		}
		name := part.FormName()
		if part.FileName() != "" || name == "" || name == "file" {
			f.Type = cmp.Or(f.Type, part.Header.Get("Content-Type"))
			return part, nil
		}
		value, err := io.ReadAll(io.LimitReader(part, maxMetadataBytes+1))
		if err != nil {
			return nil, errBody(err)
		}
		f.setField(name, string(value))
	}
}

// setField takes a field of a form, or of the metadata of a resumable upload.
func (f *file) setField(name, value string) {
	switch {
	case value == "":
	case name == "cacheControl":
		f.CacheControl = "max-age=" + value
	case name == "contentType":
		f.Type = value
	case name == "metadata" || name == "userMetadata":
		f.Metadata = value
	}
}
