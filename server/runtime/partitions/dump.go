package partitions

import (
	"maps"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Dump is the set of tables that pg_dump has locked, which are those that it dumps. Its options select tables by schema and name, so
// they easily miss the partitions in a schema of their own, and with them all rows.
type Dump struct {
	Tables  map[types.OID]bool
	checked bool // the next LOCK belongs to another dump
}

// Add notes the tables of a LOCK statement.
func (d *Dump) Add(c catalog.Snapshot, n *pg.LockStmt) {
	if d.Tables == nil || d.checked {
		*d = Dump{Tables: map[types.OID]bool{}}
	}
	for _, item := range n.Relations {
		if schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: item.GetRangeVar().Schemaname}); schema != nil {
			if r := c.RelationNamed(schema.ID().OID, item.GetRangeVar().Relname); r != nil {
				d.Tables[r.OID] = true
			}
		}
	}
}

// dataQuery begins the query for the order of refreshing materialized views, which pg_dump sends unless it dumps the schema only.
const dataQuery = "WITH RECURSIVE w AS ( SELECT d1.objid, d2.refobjid,"

// Check is called before each query of pg_dump. It fails if the dump has data, and a table without any of its partitions in another schema.
func (d *Dump) Check(c catalog.Snapshot, query string) error {
	if d.checked || !strings.HasPrefix(query, dataQuery) {
		return nil
	}
	dumped := d.Tables
	d.checked = true
	for _, oid := range slices.Sorted(maps.Keys(dumped)) {
		table := c.Relation(oid)
		if table == nil || partition.Parameter(table.Options, partition.SchemaParameter) == "" {
			continue
		}
		apart := slices.DeleteFunc(slices.Clone(table.Children), func(child types.OID) bool { return c.Relation(child).Schema == table.Schema })
		if len(apart) > 0 && !slices.ContainsFunc(apart, func(child types.OID) bool { return dumped[child] }) {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the dump does not include the chunks of \"%s\", which have its rows", table.Name).
				WithHint("Select the chunks in schema %s too, exclude the table, or use --schema-only.", c.Schema(c.Relation(apart[0]).Schema).Name)
		}
	}
	return nil
}
