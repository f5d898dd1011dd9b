package partitions

import (
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Dump is the set of tables that pg_dump has locked, which are those that it dumps. Its options select tables by schema and name, so
// they easily miss the partitions in a schema of their own, and with them all rows.
type Dump map[types.OID]bool

// Add notes the tables of a LOCK statement.
func (d *Dump) Add(c catalog.Snapshot, n *pg.LockStmt) {
	if *d == nil {
		*d = Dump{}
	}
	for _, item := range n.Relations {
		if schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: item.GetRangeVar().Schemaname}); schema != nil {
			if r := c.RelationNamed(schema.ID().OID, item.GetRangeVar().Relname); r != nil {
				(*d)[r.OID] = true
			}
		}
	}
}

// Check warns of each table that is dumped without any of its partitions in another schema, and empties the set.
func (d *Dump) Check(c catalog.Snapshot, notice func(*pgerr.Error)) {
	dumped := *d
	*d = nil
	for _, oid := range slices.Sorted(maps.Keys(dumped)) {
		table := c.Relation(oid)
		if table == nil || partition.Parameter(table.Options, partition.SchemaParameter) == "" {
			continue
		}
		apart := slices.DeleteFunc(slices.Clone(table.Children), func(child types.OID) bool { return c.Relation(child).Schema == table.Schema })
		if len(apart) > 0 && !slices.ContainsFunc(apart, func(child types.OID) bool { return dumped[child] }) {
			warning := pgerr.Newf(pgerr.Warning, "the dump does not include the chunks of \"%s\", which have its rows", table.Name).
				WithHint("They are in schema %s.", c.Schema(c.Relation(apart[0]).Schema).Name)
			warning.Severity = "WARNING"
			notice(warning)
		}
	}
}
