package mongo_fdw

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// keyFields returns the fields of a record that have _id: its column, the columns of its parts, or the whole document.
func keyFields(columns []column) []string {
	var parts []string
	fallback := "_id" // as an undeclared field
	for _, c := range columns {
		switch {
		case c.path == nil:
			fallback = c.Name
		case c.path[0] != "_id":
		case len(c.path) == 1:
			return []string{c.Name}
		default:
			parts = append(parts, c.Name)
		}
	}
	if parts == nil {
		return []string{fallback}
	}
	return parts
}

// noteCollidingIDs collects the IDs that would collide with an _id: the values of other BSON types that become the same key, unless its column is JSON.
func (c *collection) noteCollidingIDs(id bson.RawValue) {
	if slices.ContainsFunc(c.columns, func(k column) bool { return k.Name == c.table.Key[0] && types.IsJSON(k.Type.BaseType()) }) {
		return
	}
	text, isString := id.StringValueOK()
	if !isString {
		if value, err := convert(id, types.Text); err == nil {
			c.collidingIDs = append(c.collidingIDs, connector.Field("", value).Text)
		}
		return
	}
	if object, err := bson.ObjectIDFromHex(text); err == nil && object.Hex() == text {
		c.collidingIDs = append(c.collidingIDs, object)
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(n, 10) == text {
		c.collidingIDs = append(c.collidingIDs, n)
	} else if f, err := strconv.ParseFloat(text, 64); err == nil && connector.Field("", f).Text == text {
		c.collidingIDs = append(c.collidingIDs, f)
	}
	if data, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && len(text) == 36 && len(data) == 16 {
		c.collidingIDs = append(c.collidingIDs, bson.Binary{Subtype: bson.TypeBinaryUUID, Data: data})
	}
}

// checkCollidingIDs fails if one of the collected IDs exists, whose row a record would overwrite or delete.
func (c *collection) checkCollidingIDs(ctx context.Context) error {
	for ids := range slices.Chunk(c.collidingIDs, batchSize) {
		found, err := c.collection.FindOne(ctx, bson.M{"_id": bson.M{"$in": ids}}, options.FindOne().SetProjection(bson.M{"_id": 1})).Raw()
		if err == nil {
			return fdw.Drift(c.foreign.Table, "two documents of collection \"%s\" get the same key, since their _id differs only in its type", c.source).
				WithDetail("One is %s. A column of type jsonb distinguishes them.", found)
		} else if !errors.Is(err, mongo.ErrNoDocuments) {
			return err
		}
	}
	c.collidingIDs = nil
	return nil
}
