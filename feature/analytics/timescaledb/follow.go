package timescaledb

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/safesql"
)

// followHashColumn keeps the parameter of a hash dimension with its column.
func followHashColumn(s ext.Session, before, after *desc.Relation) error {
	name, _ := partition.HashDimension(after)
	number, old := before.Column(name)
	if old == nil {
		return nil
	}
	switch column := after.Columns[number-1]; {
	case column.Dropped:
		return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot drop column \"%s\" because it is a dimension of \"%s\"", name, after.Name)
	case column.Name != name:
		x, err := engine.SessionOf(s).DDL()
		if err != nil {
			return err
		}
		return x.UpdateParameter(after.OID, partition.HashColumnParameter, func(string) string { return column.Name })
	}
	return nil
}

func setStatement(c catalog.Snapshot, r *desc.Relation, options []string) string {
	return safesql.Format("ALTER TABLE %s SET (%s)", ext.RelationName(c, r), safesql.Options(options)).String()
}

// resetStatement takes options as name=value, too.
func resetStatement(c catalog.Snapshot, r *desc.Relation, options []string) string {
	names := slices.Clone(options)
	for i, o := range options {
		names[i], _, _ = strings.Cut(o, "=")
	}
	return safesql.Format("ALTER TABLE %s RESET (%s)", ext.RelationName(c, r), safesql.Options(names)).String()
}

// followStorage repeats a change of PostgreSQL's storage parameters on the chunks.
func followStorage(s ext.Session, c catalog.Snapshot, before, after *desc.Relation) error {
	only := func(r, other *desc.Relation) []string {
		return slices.DeleteFunc(ddl.ChunkParameters(r), func(o string) bool { return slices.Contains(other.Options, o) })
	}
	removed, added := only(before, after), only(after, before)
	if len(removed)+len(added) == 0 || !partition.Automatic(after) {
		return nil
	}
	var statements []string
	for _, chunk := range ddl.InLockOrder(c, partition.Under(c, after).Leaves) {
		if chunk.Kind == desc.Table && len(removed) > 0 {
			statements = append(statements, resetStatement(c, chunk, removed))
		}
		if chunk.Kind == desc.Table && len(added) > 0 {
			statements = append(statements, setStatement(c, chunk, added))
		}
	}
	return run(s, statements...)
}

// followTables gives chunks the new schema, storage parameters and replica identity of their table. It also does so without the extension.
func followTables(s ext.Session, c *ext.DDLCommand) error {
	if c.Tag != "ALTER TABLE" {
		return nil
	}
	for _, id := range c.Changed {
		before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || before == nil || after == nil {
			continue
		} else if err := followHashColumn(s, before, after); err != nil {
			return err
		} else if err := followStorage(s, c.After, before, after); err != nil {
			return err
		} else if before.Schema == after.Schema && before.Replica == after.Replica {
			continue
		}
		for _, chunk := range derived.Chunks(c.After, after) {
			var action safesql.SQL
			switch {
			case before.Schema != after.Schema && chunk.Schema == before.Schema:
				action = safesql.Format("SET SCHEMA %s", safesql.Ident(c.After.Schema(after.Schema).Name))
			case before.Replica == after.Replica || chunk.Kind != desc.Table:
				continue
			case after.Replica == 'f' || after.Replica == 'i': // as for a new chunk
				action = safesql.Text("REPLICA IDENTITY FULL")
			default:
				action = safesql.Text("REPLICA IDENTITY DEFAULT")
			}
			if err := run(s, safesql.Format("ALTER TABLE %s %s", ext.RelationName(c.After, chunk), action).String()); err != nil {
				return err
			}
		}
	}
	return nil
}

// routineName returns the name of a function without arguments as set_integer_now_func stores it, or "".
func routineName(c catalog.Snapshot, o desc.Object) string {
	f, ok := o.(*desc.Function)
	if !ok || f == nil || slices.ContainsFunc(f.Args, func(a desc.Argument) bool { return a.Mode != 'o' }) || c.Schema(f.Schema) == nil {
		return ""
	}
	return format.QuoteIdent(c.Schema(f.Schema).Name) + "." + format.QuoteIdent(f.Name)
}

// followIntegerNow keeps the parameter of set_integer_now_func with its function. It is removed with the function, or else another
// role could take the name and be called as the owner of the hypertable.
func followIntegerNow(s ext.Session, c *ext.DDLCommand) error {
	if c.Tag == "RESET BRANCH" { // it brings back the parameters too
		return nil
	}
	renamed := map[string]string{}
	for _, id := range c.Changed {
		routines := []desc.ID{id}
		if id.Class == desc.ClassSchema && c.Before.Schema(id.OID) != nil {
			routines = c.Before.Dependents(id)
		}
		for _, routine := range routines {
			if routine.Class != desc.ClassProc {
				continue
			}
			before, after := routineName(c.Before, c.Before.Get(routine.Class, routine.OID)), routineName(c.After, c.After.Get(routine.Class, routine.OID))
			if before != "" && before != after {
				renamed[before] = after
			}
		}
	}
	if len(renamed) == 0 {
		return nil
	}
	for _, oid := range withIntegerNow(c.Before) { // whose memo, unlike that of After, can outlast the transaction
		table := c.After.Relation(oid)
		if table == nil {
			continue
		}
		name, found := renamed[partition.Parameter(table.Options, partition.IntegerNowParameter)]
		if !found {
			continue
		} else if name == "" {
			warn(s, pgerr.Newf(pgerr.Warning, "hypertable \"%s\" has lost its integer_now function", table.Name).WithHint("Call set_integer_now_func again."))
		}
		x, err := engine.SessionOf(s).DDL()
		if err != nil {
			return err
		} else if err := x.UpdateParameter(table.OID, partition.IntegerNowParameter, func(string) string { return name }); err != nil {
			return err
		}
	}
	return nil
}

// withIntegerNow lists the relations that have the parameter of set_integer_now_func.
func withIntegerNow(c catalog.Snapshot) []types.OID {
	type key struct{}
	having := func(objects []desc.Object) (list []types.OID) {
		for _, o := range objects {
			if r := o.(*desc.Relation); partition.Parameter(r.Options, partition.IntegerNowParameter) != "" {
				list = append(list, r.OID)
			}
		}
		return list
	}
	return c.MemoIncremental(key{}, []types.OID{desc.ClassRelation}, func(previous any, removed, added []desc.Object) any {
		old, _ := previous.([]types.OID)
		gone := having(removed)
		return append(sliceutil.Filter(old, func(oid types.OID) bool { return !slices.Contains(gone, oid) }), having(added)...)
	}).([]types.OID)
}
