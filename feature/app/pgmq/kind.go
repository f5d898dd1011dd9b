package pgmq

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
)

var objectKinds = []ext.ObjectKind{{
	Name: "queue", NameColumns: []string{"queue_name"}, Creator: "pgmq.create", PlainDump: true,
	Root: ext.ObjectTable{Name: "pgmq.meta", Status: []string{"created_at"}, References: []ext.Reference{
		{Form: ext.Computed, Find: tableOf("queue_name"), OnDrop: ext.Automatic}, {Form: ext.Computed, Find: tableOf("dead_letter_queue"), OnDrop: ext.Warn, Writes: true}}},
}}

// tableOf finds the table of the queue that a column names.
func tableOf(column string) func(catalog.Snapshot, ext.Record) []desc.ID {
	return func(c catalog.Snapshot, r ext.Record) []desc.ID {
		if schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: "pgmq"}); schema != nil {
			if table := c.RelationNamed(schema.ID().OID, "q_"+strings.ToLower(r[column])); table != nil {
				return []desc.ID{table.ID()}
			}
		}
		return nil
	}
}
