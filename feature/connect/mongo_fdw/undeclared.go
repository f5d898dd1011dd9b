package mongo_fdw

import (
	"maps"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"

	"datapunk/ingest/record"
	"datapunk/types/format"
)

// maxUndeclared limits the field names in a collection's state.
const maxUndeclared = 1000

// remember notes the undeclared fields of a whole document that can be columns.
func (c *collection) remember(r record.Record) {
	for _, f := range r.Fields[len(c.columns):] {
		if !c.state.Undeclared[f.Name] && len(c.state.Undeclared) < maxUndeclared && format.ClipName(f.Name) == f.Name {
			c.state.Undeclared[f.Name], c.stateChanged = true, true
		}
	}
}

// complete adds nulls for the undeclared fields that an event removed. A replacement does not name them, so all that are known count.
// Columns that only the target has keep their values.
func (c *collection) complete(r record.Record, event bson.Raw) record.Record {
	c.remember(r)
	var removed []string
	if operation, _ := event.Lookup("operationType").StringValueOK(); operation == "replace" {
		removed = slices.Collect(maps.Keys(c.state.Undeclared))
	} else if operation == "update" {
		_ = event.Lookup("updateDescription", "removedFields").Unmarshal(&removed) // an array of strings
	}
	return withNulls(r, removed)
}

// withNulls adds nulls for the named fields that a record lacks.
func withNulls(r record.Record, names []string) record.Record {
	present := r.Fields
	for _, name := range names {
		if !slices.ContainsFunc(present, func(f record.Field) bool { return strings.EqualFold(f.Name, name) }) {
			r.Fields = append(r.Fields, record.Field{Name: name})
		}
	}
	return r
}
