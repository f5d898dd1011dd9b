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

// noteTwins collects the twins of an _id: the values of other BSON types that become the same key, unless its column is JSON.
func (c *collection) noteTwins(id bson.RawValue) {
	if slices.ContainsFunc(c.columns, func(k column) bool { return k.Name == c.table.Key[0] && connector.IsJSON(k.Type.Undomained()) }) {
		return
	}
	text, isString := id.StringValueOK()
	if !isString {
		if value, err := convert(id, types.Text); err == nil {
			c.twins = append(c.twins, connector.Field("", value).Text)
		}
		return
	}
	if object, err := bson.ObjectIDFromHex(text); err == nil && object.Hex() == text {
		c.twins = append(c.twins, object)
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && strconv.FormatInt(n, 10) == text {
		c.twins = append(c.twins, n)
	} else if f, err := strconv.ParseFloat(text, 64); err == nil && connector.Field("", f).Text == text {
		c.twins = append(c.twins, f)
	}
	if data, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && len(text) == 36 && len(data) == 16 {
		c.twins = append(c.twins, bson.Binary{Subtype: bson.TypeBinaryUUID, Data: data})
	}
}

// checkTwins fails if one of the collected twins exists, whose row a record would overwrite or delete.
func (c *collection) checkTwins(ctx context.Context) error {
	for twins := range slices.Chunk(c.twins, batchSize) {
		found, err := c.collection.FindOne(ctx, bson.M{"_id": bson.M{"$in": twins}}, options.FindOne().SetProjection(bson.M{"_id": 1})).Raw()
		if err == nil {
			return fdw.Drift(c.foreign.Table, "two documents of collection \"%s\" get the same key, since their _id differs only in its type", c.source).
				WithDetail("One is %s. A column of type jsonb distinguishes them.", found)
		} else if !errors.Is(err, mongo.ErrNoDocuments) {
			return err
		}
	}
	c.twins = nil
	return nil
}
