package mongo_fdw

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"

	"datapunk/ingest/record"
	"datapunk/types/format"
)

// maxUndeclared limits the field names in a position.
const maxUndeclared = 1000

// position returns the resume token, followed by any undeclared fields as a JSON array.
func (s *stream) position() string {
	if len(s.undeclared) == 0 {
		return s.token
	}
	names, _ := json.Marshal(slices.Sorted(maps.Keys(s.undeclared)))
	return s.token + " " + string(names)
}

func parsePosition(position string) (token string, undeclared map[string]bool, err error) {
	token, list, _ := strings.Cut(position, " ")
	var names []string
	if _, err = hex.DecodeString(token); err == nil {
		err = json.Unmarshal([]byte(cmp.Or(list, "[]")), &names)
	}
	undeclared = map[string]bool{}
	for _, name := range names {
		undeclared[name] = true
	}
	return token, undeclared, err
}

// remember notes the undeclared fields of a whole document that can be columns.
func (s *stream) remember(r record.Record) {
	for _, f := range r.Fields[len(s.columns):] {
		if len(s.undeclared) < maxUndeclared && format.ClipName(f.Name) == f.Name {
			s.undeclared[f.Name] = true
		}
	}
}

// complete adds nulls for the undeclared fields that an event removed. A replacement does not name them, so all that are known count.
// Columns that only the target has keep their values.
func (s *stream) complete(r record.Record, event bson.Raw) record.Record {
	s.remember(r)
	var removed []string
	if operation, _ := event.Lookup("operationType").StringValueOK(); operation == "replace" {
		removed = slices.Collect(maps.Keys(s.undeclared))
	} else if operation == "update" {
		_ = event.Lookup("updateDescription", "removedFields").Unmarshal(&removed) // an array of strings
	}
	present := r.Fields
	for _, name := range removed {
		if !slices.ContainsFunc(present, func(f record.Field) bool { return strings.EqualFold(f.Name, name) }) {
			r.Fields = append(r.Fields, record.Field{Name: name})
		}
	}
	return r
}
