package iceberg

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/types"
	"datapunk/types/numeric"
)

// tableMetadata is the content of a metadata file, as "Table Metadata" in the Iceberg specification describes it.
type tableMetadata struct {
	FormatVersion      int                  `json:"format-version"`
	UUID               string               `json:"table-uuid"`
	Location           string               `json:"location"`
	LastSequenceNumber int64                `json:"last-sequence-number"`
	LastUpdated        int64                `json:"last-updated-ms"`
	LastColumnID       int32                `json:"last-column-id"`
	Schemas            []schema             `json:"schemas"`
	CurrentSchemaID    int                  `json:"current-schema-id"`
	PartitionSpecs     json.RawMessage      `json:"partition-specs"`
	DefaultSpecID      int                  `json:"default-spec-id"`
	LastPartitionID    int                  `json:"last-partition-id"`
	SortOrders         json.RawMessage      `json:"sort-orders"`
	DefaultSortOrderID int                  `json:"default-sort-order-id"`
	CurrentSnapshotID  int64                `json:"current-snapshot-id"`
	Snapshots          []snapshot           `json:"snapshots"` // the oldest first
	SnapshotLog        []logEntry           `json:"snapshot-log"`
	Refs               map[string]reference `json:"refs"`
}

type snapshot struct {
	logEntry
	Parent         int64             `json:"parent-snapshot-id,omitempty"`
	SequenceNumber int64             `json:"sequence-number"`
	ManifestList   string            `json:"manifest-list"`
	Summary        map[string]string `json:"summary"`
	SchemaID       int               `json:"schema-id"`
}

type logEntry struct {
	ID   int64 `json:"snapshot-id"`
	Time int64 `json:"timestamp-ms"`
}

type reference struct {
	SnapshotID int64  `json:"snapshot-id"`
	Type       string `json:"type"`
}

type schema struct {
	Type   string        `json:"type"`
	ID     int           `json:"schema-id"`
	Fields []schemaField `json:"fields"`
}

// schemaField is always optional, like the columns of the Parquet files.
type schemaField struct {
	ID       int32           `json:"id"`
	Name     string          `json:"name"`
	Required bool            `json:"required"`
	Type     json.RawMessage `json:"type"`
}

// field is the Iceberg identity of a column.
type field struct {
	ID        int32  `json:"id"`
	ElementID int32  `json:"element_id,omitempty"` // of a list
	Primitive string `json:"type"`                 // its type, or that of its elements
}

func newMetadata(uuid, location string) tableMetadata {
	const noPartitionField = 999
	return tableMetadata{FormatVersion: 2, UUID: uuid, Location: location, LastPartitionID: noPartitionField,
		PartitionSpecs: []byte(`[{"spec-id":0,"fields":[]}]`), SortOrders: []byte(`[{"order-id":0,"fields":[]}]`)}
}

func marshal(value any) []byte {
	text, _ := json.Marshal(value) // the types of this package have nothing that could fail
	return text
}

var primitives = map[*types.Type]string{types.BoolType: "boolean", types.Int2: "int", types.Int4: "int", types.Int8: "long", types.Oid: "long",
	types.Float4: "float", types.Float8: "double", types.Date: "date", types.Time: "time", types.Timestamp: "timestamp",
	types.Timestamptz: "timestamptz", types.UUID: "uuid", types.Bytea: "binary"}

func underDomains(t *types.Type, mod int32) (*types.Type, int32) {
	for t.Kind == types.Domain {
		t, mod = t.Base, t.BaseMod
	}
	return t, mod
}

// mapType returns the Iceberg type of a column or of its elements. cast is the type from which the Parquet writer makes that, if the
// column's own will not do.
func mapType(t *types.Type, mod int32) (primitive string, isList bool, cast string) {
	if t, mod = underDomains(t, mod); t.IsArray() {
		element, nested, cast := mapType(t.Elem, mod)
		switch {
		case nested || t.Elem.Array != t.OID: // arrays of arrays, and int2vector
			return "string", false, "text"
		case cast != "":
			cast += "[]"
		}
		return element, true, cast
	}
	precision, scale, limited := numeric.SplitTypmod(mod)
	switch {
	case t == types.Int2:
		return "int", false, "int4"
	case t == types.JSON || t == types.JSONB || t.Kind == types.Composite:
		return "string", false, "text"
	case t == types.NumericType && limited && precision <= 38 && scale >= 0 && scale <= precision:
		return fmt.Sprintf("decimal(%d, %d)", precision, scale), false, ""
	case primitives[t] != "":
		return primitives[t], false, ""
	}
	return "string", false, ""
}

// promotes reports whether Iceberg lets a field change from one type to another.
func promotes(from, to string) bool {
	var fromPrecision, fromScale, precision, scale int
	_, fromErr := fmt.Sscanf(from, "decimal(%d, %d)", &fromPrecision, &fromScale)
	_, toErr := fmt.Sscanf(to, "decimal(%d, %d)", &precision, &scale)
	return from == to || from == "int" && to == "long" || from == "float" && to == "double" ||
		fromErr == nil && toErr == nil && scale == fromScale && precision > fromPrecision
}

// evolve makes a table's present columns the current schema. A column keeps its field id through renames and promotions. It returns
// the schema, the columns of the data files without their types, and the select list for those.
func (p *publication) evolve(c catalog.Snapshot, table *desc.Relation) (current schema, columns []format.Column, selectList string) {
	m, fields := &p.metadata, map[int]field{}
	var selected []string
	for i, column := range table.Columns {
		if column.Dropped {
			continue
		}
		primitive, isList, cast := mapType(c.Type(column.Type), column.Mod)
		f := p.state.Fields[i+1]
		if !promotes(f.Primitive, primitive) || isList != (f.ElementID != 0) {
			m.LastColumnID++
			if f = (field{ID: m.LastColumnID}); isList {
				m.LastColumnID++
				f.ElementID = m.LastColumnID
			}
		}
		f.Primitive = primitive
		fields[i+1] = f
		typ := marshal(primitive)
		if isList {
			typ = fmt.Appendf(nil, `{"type":"list","element-id":%d,"element":%s,"element-required":false}`, f.ElementID, typ)
		}
		current.Fields = append(current.Fields, schemaField{ID: f.ID, Name: column.Name, Type: typ})
		columns = append(columns, format.Column{Name: column.Name, Mod: column.Mod, FieldID: f.ID, ElementID: f.ElementID})
		if selected = append(selected, ext.QuoteName(column.Name)); cast != "" {
			selected[len(selected)-1] += "::" + cast
		}
	}
	p.state.Fields, current.Type = fields, "struct"
	if n := len(m.Schemas); n > 0 {
		if current.ID = m.CurrentSchemaID; !slices.Equal(marshal(current), marshal(m.Schemas[n-1])) {
			current.ID++
		}
	}
	if m.Schemas == nil || current.ID != m.CurrentSchemaID {
		m.Schemas, m.CurrentSchemaID = append(m.Schemas, current), current.ID
	}
	return current, columns, strings.Join(selected, ", ")
}
