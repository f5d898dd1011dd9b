package storage

import (
	"cmp"
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

const (
	bucketColumns = "id, name, owner, public, file_size_limit, allowed_mime_types, created_at, updated_at"
	selectBuckets = "SELECT id, name, coalesce(owner::text, ''), public, file_size_limit, to_json(allowed_mime_types), created_at, updated_at, type FROM storage.buckets"
)

// bucketOptions is the body that creates or updates a bucket. An update keeps what is absent, and removes a limit that is null.
type bucketOptions struct {
	ID, Name, Type string
	Public         *lenient[bool]
	SizeLimit      json.RawMessage `json:"file_size_limit"`
	Types          json.RawMessage `json:"allowed_mime_types"`
}

// values returns those of the columns public, file_size_limit and allowed_mime_types, the last as JSON.
func (o *bucketOptions) values() (public, size, types any, err error) {
	if o.Type != "" && o.Type != "STANDARD" {
		return nil, nil, nil, errUnsupported("a bucket of type " + o.Type)
	}
	if o.Public != nil {
		public = o.Public.value
	}
	var list []string
	if o.Types != nil && json.Unmarshal(o.Types, &list) != nil || len(list) > maxBatch {
		return nil, nil, nil, errInvalid("allowed_mime_types must be an array of at most %d strings", maxBatch)
	}
	for _, mimetype := range list {
		if baseType(mimetype) == "" {
			return nil, nil, nil, errType(mimetype)
		}
	}
	if list != nil {
		types = textutil.JSON(list)
	}
	if o.SizeLimit != nil && string(o.SizeLimit) != "null" {
		size, err = parseSize(strings.Trim(string(o.SizeLimit), `"`))
	}
	return public, size, types, err
}

// parseSize reads a number of bytes, or of decimal units such as 20MB.
func parseSize(text string) (int64, error) {
	number := strings.TrimRight(strings.ToUpper(text), "KMGB")
	unit := map[string]float64{"": 1, "B": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9}[strings.ToUpper(text)[len(number):]]
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || unit == 0 || !(value >= 0 && value*unit < 1e18) {
		return 0, errInvalid("file_size_limit must be a number of bytes, or have the unit B, KB, MB or GB")
	}
	return int64(math.Round(value * unit)), nil
}

func createBucket(r *request) error {
	var o bucketOptions
	if err := r.decode(&o); err != nil {
		return err
	}
	id := cmp.Or(o.ID, o.Name)
	if !validBucketName(id) || !validBucketName(o.Name) {
		return errBucketName
	}
	public, size, types, err := o.values()
	if err != nil {
		return err
	}
	owner, ownerID := r.owner()
	if err := r.changeOrFail(errSkipped, `INSERT INTO storage.buckets (id, name, owner, owner_id, public, file_size_limit, allowed_mime_types)
		VALUES ($1, $2, $3, $4, coalesce($5, false), $6, CASE WHEN $7::json IS NOT NULL THEN ARRAY(SELECT json_array_elements_text($7::json)) END)`,
		id, o.Name, owner, ownerID, public, size, types); err != nil {
		return err
	}
	return r.reply(record{"name": o.Name})
}

func updateBucket(r *request) error {
	var o bucketOptions
	if err := r.decode(&o); err != nil {
		return err
	}
	public, size, types, err := o.values()
	if err != nil {
		return err
	}
	if err := r.changeOrFail(errNoBucket, `UPDATE storage.buckets SET updated_at = now(), public = coalesce($2, public),
		file_size_limit = CASE WHEN $3 THEN file_size_limit ELSE $4::bigint END,
		allowed_mime_types = CASE WHEN $5 THEN allowed_mime_types WHEN $6::json IS NOT NULL THEN ARRAY(SELECT json_array_elements_text($6::json)) END
		WHERE id = $1`, r.bucket, public, o.SizeLimit == nil, size, o.Types == nil, types); err != nil {
		return err
	}
	return r.replyMessage("Successfully updated")
}

func deleteBucket(r *request) error {
	if err := r.changeOrFail(errNoBucket, "DELETE FROM storage.buckets WHERE id = $1", r.bucket); err != nil {
		if pgerr.Of(err).Constraint == "objects_bucketId_fkey" {
			return errNotEmpty
		}
		return err
	}
	return r.replyMessage("Successfully deleted")
}

// changeOrFail runs a statement in a transaction of the client, and returns unchanged if it changes no row.
func (r *request) changeOrFail(unchanged error, sql string, args ...any) error {
	return r.transact(writing, func(tx transaction) error {
		changed, err := tx.change(sql, args...)
		if err == nil && !changed {
			return unchanged
		}
		return err
	})
}

func (r *request) findBucket() (record, error) {
	list, err := r.read(bucketColumns, selectBuckets+" WHERE id = $1", r.bucket)
	if err != nil || len(list) == 0 {
		return nil, cmp.Or[error](err, errNoBucket)
	}
	return list[0], nil
}

func getBucket(r *request) error {
	bucket, err := r.findBucket()
	if err != nil {
		return err
	}
	return r.reply(bucket)
}

func listBuckets(r *request) error {
	query := r.HTTP.URL.Query()
	order := sortOrder{query.Get("sortColumn"), query.Get("sortOrder")}
	if err := order.check("id", "name", "created_at", "updated_at"); err != nil {
		return err
	}
	list, err := r.read(bucketColumns+", type", selectBuckets+`, LATERAL (SELECT CASE $1 WHEN 'id' THEN id WHEN 'name' THEN name END,
			CASE $1 WHEN 'created_at' THEN created_at WHEN 'updated_at' THEN updated_at END) k (word, moment)
		WHERE strpos(lower(name), lower($3)) > 0
		ORDER BY CASE WHEN $2 THEN word END DESC, CASE WHEN $2 THEN moment END DESC, word, moment, id LIMIT $4 OFFSET $5`,
		order.Column, order.descending(), query.Get("search"), ext.NullIf(query.Get("limit"), ""), ext.NullIf(query.Get("offset"), ""))
	if err != nil {
		return err
	}
	return r.reply(list)
}

// emptyBucket deletes in batches, so a failure may leave a part.
func emptyBucket(r *request) error {
	if r.name != "empty" {
		return errNoRoute
	}
	if _, err := r.findBucket(); err != nil {
		return err
	}
	r.extend(0)
	defer r.sweepSoon()
	var last any = ""
	var kept int64
	for last != nil {
		if err := r.transact(writing, func(tx transaction) error {
			rows, err := tx.Query(`WITH batch AS (SELECT id, name FROM storage.objects WHERE bucket_id = $1 AND name > $2 ORDER BY name LIMIT $3),
				deleted AS (DELETE FROM storage.objects WHERE id = ANY (ARRAY(SELECT id FROM batch)) RETURNING 1)
				SELECT max(name), count(*) - (SELECT count(*) FROM deleted) FROM batch`, r.bucket, last, maxBatch)
			if err == nil {
				last, kept = rows[0][0], kept+rows[0].Int(1)
			}
			return err
		}); err != nil {
			return err
		}
	}
	if kept > 0 {
		return api.Errorf(http.StatusForbidden, "AccessDenied", "%d objects of the bucket could not be deleted", kept)
	}
	return r.replyMessage("Successfully emptied")
}

func (r *request) maxFileSize() int64 {
	kB, _ := strconv.ParseInt(r.Host.Setting(sizeSetting), 10, 64) // the server has validated it
	return kB << 10
}

// checkLimits fails unless a bucket accepts a file, and returns its limit of size. An empty type is not known yet.
// The client needs no policy on the bucket.
func (tx transaction) checkLimits(bucket, mimetype string, size int64) (maxSize int64, err error) {
	rows, _, err := tx.asAdmin(`SELECT type::text, least(nullif(file_size_limit, 0), $2), coalesce(cardinality(allowed_mime_types), 0) = 0 OR EXISTS (
			SELECT FROM unnest(allowed_mime_types) t WHERE lower(trim(split_part(t, ';', 1))) IN ($3, split_part($3, '/', 1) || '/*', '*/*'))
		FROM storage.buckets WHERE id = $1`, bucket, tx.r.maxFileSize(), baseType(mimetype))
	switch {
	case err != nil:
		return 0, err
	case len(rows) == 0:
		return 0, errNoBucket
	case rows[0].Text(0) != "STANDARD":
		return 0, errUnsupported("a bucket of type " + rows[0].Text(0))
	case size > rows[0].Int(1):
		return 0, errTooLarge
	case mimetype != "" && !rows[0].Bool(2):
		return 0, errType(mimetype)
	}
	return rows[0].Int(1), nil
}
