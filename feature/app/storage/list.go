package storage

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"datapunk/internal/textutil"
)

const (
	entryColumns = "name, id, updated_at, created_at, last_accessed_at, metadata"
	maxListed    = 1500
)

type sortOrder struct{ Column, Order string }

// check makes the name the default column.
func (o *sortOrder) check(columns ...string) error {
	if o.Column = cmp.Or(o.Column, "name"); !slices.Contains(columns, o.Column) {
		return errInvalid("the sort column must be one of %s", strings.Join(columns, ", "))
	}
	if o.Order = strings.ToLower(cmp.Or(o.Order, "asc")); o.Order != "asc" && o.Order != "desc" {
		return errInvalid("the sort order must be asc or desc")
	}
	return nil
}

func (o sortOrder) descending() bool { return o.Order == "desc" }

func listFolder(r *request) error {
	body := struct {
		Prefix, Search string
		Limit, Offset  lenient[int32]
		SortBy         sortOrder
	}{Limit: lenient[int32]{100}}
	if err := r.decode(&body); err != nil {
		return err
	}
	if err := body.SortBy.check("name", "updated_at", "created_at", "last_accessed_at"); err != nil {
		return err
	}
	if !validText(body.Prefix) || !validText(body.Search) || body.Limit.value < 1 || body.Offset.value < 0 {
		return errInvalid("invalid prefix, search, limit or offset")
	}
	// A search may name a subfolder.
	slash := strings.LastIndexByte(body.Search, '/') + 1
	subfolder, folder := body.Search[:slash], strings.TrimLeft(strings.TrimRight(body.Prefix, "/")+"/", "/")
	list, err := r.read(entryColumns, "SELECT $8 || "+entryColumns+" FROM storage.search($1, $2, $3, 1, $4, $5, $6, $7)",
		folder+subfolder, r.bucket, min(body.Limit.value, maxListed), body.Offset.value, body.Search[slash:], body.SortBy.Column, body.SortBy.Order, subfolder)
	if err != nil {
		return err
	}
	return r.reply(list)
}

// cursor is the end of a page.
type cursor struct {
	Sort       sortOrder
	Name, Time any
}

// pageByTime reads all entries of the prefix. Folders have no time, and count as oldest.
const pageByTime = "SELECT " + entryColumns + `, moment::text FROM storage.list_entries($1, $2, $3, false, NULL, '', NULL),
		LATERAL (SELECT coalesce(extract(epoch FROM CASE $7 WHEN 'created_at' THEN created_at ELSE updated_at END), 0)) k (moment)
	WHERE $5::text IS NULL OR CASE WHEN $4 THEN (moment, name COLLATE "C") < ($8::numeric, $5) ELSE (moment, name COLLATE "C") > ($8::numeric, $5) END
	ORDER BY CASE WHEN $4 THEN moment END DESC, CASE WHEN $4 THEN name END COLLATE "C" DESC, moment, name COLLATE "C" LIMIT $6`

// listPage serves list-v2, which has whole names and a cursor.
func listPage(r *request) error {
	body := struct {
		Prefix, Cursor string
		Limit          lenient[int32]
		Folders        lenient[bool] `json:"with_delimiter"`
		SortBy         sortOrder
	}{Limit: lenient[int32]{maxBatch}}
	if err := r.decode(&body); err != nil {
		return err
	}
	at := cursor{Sort: body.SortBy}
	if text, err := base64.RawURLEncoding.DecodeString(body.Cursor); err != nil || len(text) > 0 && json.Unmarshal(text, &at) != nil {
		return errInvalid("invalid cursor")
	}
	if err := at.Sort.check("name", "updated_at", "created_at"); err != nil {
		return err
	}
	if !validText(body.Prefix) || body.Limit.value < 1 {
		return errInvalid("invalid prefix or limit")
	}
	limit := min(int(body.Limit.value), maxBatch)
	sql, args := "SELECT "+entryColumns+", NULL FROM storage.list_entries($1, $2, $3, $4, $5, '', $6)",
		[]any{r.bucket, body.Prefix, body.Folders.value, at.Sort.descending(), at.Name, limit + 1}
	if at.Sort.Column != "name" {
		sql, args = pageByTime, append(args, at.Sort.Column, at.Time)
	}
	list, err := r.read(entryColumns+", moment", sql, args...)
	if err != nil {
		return err
	}
	page := record{"hasNext": len(list) > limit}
	if len(list) > limit {
		list = list[:limit]
		at.Name, at.Time = list[limit-1]["name"], list[limit-1]["moment"]
		page["nextCursor"], page["nextCursorKey"] = base64.RawURLEncoding.EncodeToString([]byte(textutil.JSON(at))), at.Name
	}
	folders, objects := []record{}, []record{}
	for _, entry := range list {
		if body.Folders.value {
			entry["key"] = path.Base(entry["name"].(string))
		}
		if delete(entry, "moment"); entry["id"] == nil {
			folders = append(folders, entry)
		} else {
			objects = append(objects, entry)
		}
	}
	page["folders"], page["objects"] = folders, objects
	return r.reply(page)
}
