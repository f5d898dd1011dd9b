package mongo_fdw

import (
	"math"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

var operators = map[string]string{"=": "$eq", "<": "$lt", "<=": "$lte", ">": "$gt", ">=": "$gte"}

// nonStrings are the BSON types other than string, objectId and null.
var nonStrings = []string{"number", "bool", "date", "binData", "object", "array", "regex", "timestamp", "javascript", "javascriptWithScope",
	"symbol", "dbPointer", "undefined", "minKey", "maxKey"}

// addressable reports whether MongoDB reads a path as this wrapper does.
func addressable(path []string) bool {
	return path != nil && !slices.ContainsFunc(path, func(step string) bool { return strings.Trim(step, "0123456789") == "" || step[0] == '$' })
}

// translate returns a filter that every document with a matching row passes, or why there is none. MongoDB compares only values of
// one type, while a column converts several. So the filter also passes those other types, for the executor to check.
func translate(env *function.Env, t *fdw.Table, c fdw.Condition) (filter bson.M, reason string) {
	column := columnOf(t.Columns[c.Column])
	switch {
	case !addressable(column.path):
		return nil, "its path cannot be used in a filter"
	case column.Mod >= 0 || column.Type.Kind == types.Domain:
		return nil, "its type modifier or domain may change values"
	case c.Value == nil:
		return nil, ""
	}
	values, others := operands(column.Type, c.Op, ext.RowOf(env.Format, []*vector.Vector{c.Value}, 0)[0])
	if values == nil {
		return nil, "MongoDB compares this type or value differently"
	}
	path := strings.Join(column.path, ".")
	alternatives := sliceutil.Map(values, func(value any) bson.M { return bson.M{path: bson.M{operators[c.Op]: value}} })
	if slices.Contains([]*types.Type{types.Float8, types.NumericType}, column.Type) && c.Op[0] == '>' {
		alternatives = append(alternatives, bson.M{path: math.NaN()}) // the greatest number in SQL
	}
	alternatives = append(alternatives, bson.M{path: bson.M{"$type": others}})
	return bson.M{"$or": alternatives}, ""
}

// operands returns the BSON forms of a value, and the other BSON types that may convert to a match.
func operands(t *types.Type, op string, value any) (values []any, others []string) {
	switch t {
	case types.Int2, types.Int4, types.Int8:
		return []any{value}, []string{"string", "objectId"}
	case types.BoolType:
		return []any{value}, []string{"string", "number"}
	case types.Float8:
		if math.Abs(value.(float64)) < 1<<53 {
			return []any{value}, []string{"string", "objectId", "decimal"}
		}
	case types.NumericType:
		if d, err := bson.ParseDecimal128(value.(string)); err == nil && !d.IsNaN() {
			return []any{d}, []string{"string", "objectId", "double"}
		}
	case types.Timestamptz:
		if at, ok := value.(time.Time); ok && at.Nanosecond()%1e6 == 0 {
			return []any{at}, []string{"string", "number"}
		}
	case types.Text, types.Varchar, types.Name:
		const shortestClippedName = 60
		if text := value.(string); t != types.Name || len(text) < shortestClippedName {
			return textOperands(op, text)
		}
	}
	return nil, nil
}

// textOperands names few other types for an equality, so that an index can serve it.
func textOperands(op, text string) (values []any, others []string) {
	values = []any{text}
	if id, err := bson.ObjectIDFromHex(text); err == nil && id.Hex() == text {
		values = append(values, id)
	} else if op != "=" {
		others = []string{"objectId"}
	}
	if op != "=" || strings.IndexAny(text, "{[") == 0 {
		return values, append(others, nonStrings...)
	}
	return values, []string{"number", "bool", "date", "binData"}
}
