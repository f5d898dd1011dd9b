package mongo_fdw

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
	pgformat "datapunk/types/format"
)

// wholeDocument is the name of the column that has the whole document.
const wholeDocument = "__doc"

// column is a column with its path in a document, which is empty for the whole document.
type column struct {
	fdw.Column
	path []string
}

func columnOf(c fdw.Column) column {
	if field := cmp.Or(connector.Text(c.Options, "field"), c.Name); field != wholeDocument {
		return column{c, strings.Split(field, ".")}
	}
	return column{Column: c}
}

// decoder converts documents to records.
type decoder struct {
	source  string
	columns []column
	count   int64
	table   *record.Table // set for a pipeline, whose records also get the document's text and its undeclared fields
}

func (d *decoder) decode(document bson.Raw, op record.Op) record.Record {
	d.count++
	r := record.Record{Op: op, Table: d.table}
	r.Source, r.Line = d.source, d.count
	add := func(name string, t *types.Type, value bson.RawValue) {
		converted, err := convert(value, t)
		if r.Fields = append(r.Fields, connector.Field(name, converted)); err != nil {
			r.Err = pgerr.Newf(pgerr.DataException, "could not convert field \"%s\": %v", name, err)
		}
	}
	whole := bson.RawValue{Type: bson.TypeEmbeddedDocument, Value: document}
	for _, c := range d.columns {
		if c.path == nil {
			add(c.Name, c.Type, whole)
		} else if value := document.Lookup(c.path...); !value.IsZero() || op != record.Delete {
			add(c.Name, c.Type, value)
		}
	}
	if d.table != nil {
		r.Text = document.String()
		elements, _ := document.Elements() // the driver has validated it
		for _, e := range elements {
			key := e.Key()
			if !slices.ContainsFunc(d.columns, func(c column) bool { return c.path == nil || c.path[0] == key || c.Name == key }) {
				add(key, types.Text, e.Value())
			}
		}
	}
	return r
}

// convert returns a value for connector.Field. JSON columns, and types without a SQL counterpart, get relaxed Extended JSON.
func convert(v bson.RawValue, t *types.Type) (any, error) {
	switch t = t.BaseType(); {
	case v.IsZero() || v.Type == bson.TypeNull:
		return nil, nil
	case types.IsJSON(t):
		return extendedJSON(v)
	case v.Type == bson.TypeArray && t.IsArray():
		return convertArray(v.Array(), t)
	}
	switch v.Type {
	case bson.TypeString:
		if t == types.Bytea {
			return []byte(v.StringValue()), nil
		}
		return v.StringValue(), nil
	case bson.TypeInt32, bson.TypeInt64:
		return v.AsInt64(), nil
	case bson.TypeDouble:
		return v.Double(), nil
	case bson.TypeDecimal128:
		return v.Decimal128().String(), nil
	case bson.TypeBoolean:
		return v.Boolean(), nil
	case bson.TypeDateTime:
		return v.Time(), nil
	case bson.TypeObjectID:
		if t == types.Bytea {
			return v.Value, nil
		}
		return v.ObjectID().Hex(), nil
	case bson.TypeBinary:
		_, data := v.Binary()
		if isUUID(v) && t != types.Bytea {
			return string(pgformat.AppendUUID(nil, data)), nil
		}
		return data, nil
	}
	return extendedJSON(v)
}

func isUUID(v bson.RawValue) bool {
	subtype, data, ok := v.BinaryOK()
	return ok && subtype == bson.TypeBinaryUUID && len(data) == 16
}

func convertArray(array bson.RawArray, t *types.Type) (any, error) {
	values, err := array.Values()
	list := make([]any, len(values))
	for i := 0; i < len(values) && err == nil; i++ {
		if values[i].Type == bson.TypeArray { // another dimension
			list[i], err = convert(values[i], t)
		} else {
			list[i], err = convert(values[i], t.Elem)
		}
	}
	return list, err
}

func extendedJSON(v bson.RawValue) (any, error) {
	text, err := bson.MarshalExtJSON(bson.D{{Key: "v", Value: v}}, false, false)
	if err != nil {
		return nil, err
	}
	return json.RawMessage(text[len(`{"v":`) : len(text)-1]), nil
}
