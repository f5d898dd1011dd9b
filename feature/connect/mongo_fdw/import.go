package mongo_fdw

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

const (
	defaultSample = 1000
	maxColumns    = 1000
)

var sqlTypes = map[bson.Type]string{bson.TypeString: "text", bson.TypeObjectID: "text", bson.TypeInt32: "int8", bson.TypeInt64: "int8",
	bson.TypeDouble: "float8", bson.TypeDecimal128: "numeric", bson.TypeBoolean: "bool", bson.TypeDateTime: "timestamptz", bson.TypeBinary: "bytea"}

// Import makes a table of each collection of the database that the remote schema names.
func (wrapper) Import(env *function.Env, r fdw.ImportRequest) (statements []string, _ error) {
	remote, err := spec.Open(env, r.Server, r.User)
	if err := cmp.Or(err, connector.Checks{"sample_size": connector.Between(1, 1_000_000)}.Validate(r.Options)); err != nil {
		return nil, err
	}
	c, err := connect(env.Context, remote)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var names []string
	database := c.driver.Database(r.Schema)
	err = c.Call(env.Context, func(ctx context.Context) error {
		if names, err = collections(ctx, database, bson.M{}); err == nil && len(names) == 0 {
			return pgerr.Newf(pgerr.FdwSchemaNotFound, "database \"%s\" is not present on foreign server \"%s\"", r.Schema, r.Server.Name)
		}
		return err
	})
	for _, name := range names {
		if err != nil || strings.HasPrefix(name, "system.") || !connector.Wanted(r, name) {
			continue
		}
		err = c.Call(env.Context, func(ctx context.Context) error {
			columns, err := c.sample(ctx, database.Collection(name), connector.Int(r.Options, "sample_size", defaultSample))
			options := fdw.Options{{Name: "database", Value: r.Schema}, {Name: "collection", Value: name}}
			statements = append(statements, connector.CreateTable(r, name, columns, options))
			return err
		})
	}
	return statements, err
}

// sample returns columns for the top-level fields of random documents. If some cannot be columns, it adds the whole document.
func (c *client) sample(ctx context.Context, collection *mongo.Collection, size int) (columns []string, _ error) {
	cursor, err := collection.Aggregate(ctx, bson.A{bson.M{"$sample": bson.M{"size": size}}})
	if err != nil {
		return nil, err
	}
	defer c.release(cursor.Close)
	fields := map[string]string{}
	for cursor.Next(ctx) {
		elements, _ := cursor.Current.Elements() // the driver has validated it
		for _, e := range elements {
			key := e.Key()
			if key == "" || key == wholeDocument || strings.Contains(key, ".") || len(fields) >= maxColumns && fields[key] == "" {
				fields[wholeDocument] = "jsonb"
			} else {
				fields[key] = widen(fields[key], e.Value())
			}
		}
	}
	if len(fields) == 0 {
		fields = map[string]string{"_id": "text", wholeDocument: "jsonb"}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		columns = append(columns, connector.ColumnDefinition(name, cmp.Or(fields[name], "jsonb"), "field"))
	}
	return columns, cursor.Err()
}

// widen returns a type for both the earlier values and another. The type of nulls is "".
func widen(earlier string, v bson.RawValue) string {
	numbers, own := []string{"int8", "float8", "numeric"}, cmp.Or(sqlTypes[v.Type], "jsonb")
	if isUUID(v) {
		own = "uuid"
	}
	switch {
	case v.Type == bson.TypeNull:
		return earlier
	case earlier == "" || earlier == own:
		return own
	case slices.Contains(numbers, earlier) && slices.Contains(numbers, own):
		return "numeric"
	}
	return "jsonb"
}
