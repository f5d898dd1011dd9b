package pipeline

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// addColumns adds the source's new columns as new_columns says.
func (a *alteration) addColumns(changes []*columnChange) error {
	for _, c := range changes {
		if c.after == nil || c.before != nil && !a.adopts(c) {
			continue
		}
		if err := a.addColumn(c); err != nil {
			return err
		}
	}
	return nil
}

func (a *alteration) addColumn(c *columnChange) error {
	source, err := a.m.sourceRelation(a.s)
	if err != nil {
		return err
	}
	adds, isNew := a.m.NewColumns == load.Add, c.before == nil
	if c.declared, c.name = a.declaredAs(source.request.Table, c.after.Name), remote.LocalName(c.after.Name); c.declared != nil {
		c.name = c.declared.Name
	} else if a.column(a.m.source, c.name) != nil { // a renamed column has kept the name
		c.name = a.freeName(c.name, "_new")
	}
	declared, inTarget := c.declared != nil, a.m.Transform == "" && a.column(a.m.target, c.name) != nil
	filled := c.after.Fill != nil && !a.copying && c.after.Generated == ""
	switch {
	case !isNew && (inTarget || declared):
		return nil
	case !isNew && !a.copying && a.m.Transform == "":
		return a.recopy("the target lacks the values of column \"%s\"", c.after.Name)
	case !adds && !inTarget && filled && !declared && !c.after.Hidden && a.m.NewColumns != load.Ignore:
		return pgerr.Newf(pgerr.UndefinedColumn, "the source of \"%s\" has a new column \"%s\", with a value in all rows", a.foreign.Name, c.after.Name).
			WithHint("Call datapunk.alter_pipeline with new_columns => 'add' or 'ignore'.")
	case filled && (declared || inTarget || adds && !c.after.Hidden) && (a.shared || declared && a.m.Transform != ""):
		return a.recopy("column \"%s\" was added, and existing rows have values in it", c.after.Name)
	case !adds && !inTarget:
		if filled && declared && !slices.Contains(a.m.state.Omitted, c.name) {
			a.m.state.Omitted = append(a.m.state.Omitted, c.name)
		}
		return nil
	}
	t, err := a.localType(c.after.Type, c.after.Custom)
	if err != nil {
		return err
	}
	if adds && !declared {
		option := safesql.Format("OPTIONS (column_name %s)", safesql.Literal(c.after.Name))
		if err := a.optionally(func() error { return a.add(a.m.source, c.name, t, option, c.after) }); err != nil {
			return err
		}
		declared = a.column(a.m.source, c.name) != nil
	}
	if a.m.Transform == "" && (declared || !c.after.Hidden) {
		err = a.addToTarget(c.name, t, c.after)
	}
	if err != nil {
		return err
	}
	return a.addLabels(t.OID, c.after.Custom)
}

// addToTarget adds a column with the value that the source has given to the existing rows. It uses a column that the target's user
// has prepared, but never overwrites other values.
func (a *alteration) addToTarget(name string, t columnType, c *connector.Column) error {
	fill := safesql.Text("NULL")
	if c.Fill != nil {
		fill = safesql.Literal(*c.Fill)
	}
	if column := a.column(a.m.target, name); column != nil {
		if prepared, err := a.usePrepared(column, fill); prepared || err != nil {
			return err
		}
	}
	if c.Generated != "" { // its functions may be missing
		return a.optionally(func() error {
			return a.takeName(name, func() error { return a.add(a.m.target, name, t, safesql.SQL{}, c) })
		})
	}
	return a.takeName(name, func() error {
		if c.Fill == nil {
			return a.add(a.m.target, name, t, safesql.SQL{}, c)
		}
		if err := a.add(a.m.target, name, t, safesql.Format("DEFAULT %s", fill), c); err != nil {
			return err
		}
		return a.exec(a.m.target, safesql.Format("ALTER %s DROP DEFAULT", safesql.Ident(name)))
	})
}

// usePrepared reports whether a column of the target can stand for a new one: it has the right value or null in all rows.
func (a *alteration) usePrepared(column *desc.Column, fill safesql.SQL) (bool, error) {
	dropped := slices.Contains(a.m.state.Dropped, column.Name)
	if a.shared || a.copying && !dropped || column.Generated && !dropped {
		a.m.state.Dropped = without(a.m.state.Dropped, column.Name)
		return true, nil
	} else if dropped {
		return false, nil
	}
	snapshot, err := a.s.Catalog()
	if err != nil {
		return false, err
	}
	table, name := ext.RelationName(snapshot, snapshot.Relation(a.m.target)), safesql.Ident(column.Name)
	value := safesql.Format("%s::%s", fill, a.typeOf(column).sql(a.s))
	n, err := a.s.Run(ext.Query{SQL: safesql.Format("SELECT FROM %s WHERE %s::pg_catalog.text <> coalesce(%s::pg_catalog.text, %[2]s::pg_catalog.text || '.') LIMIT 1", table, name, value).String()})
	if err != nil || n > 0 || fill == safesql.Text("NULL") {
		return n == 0, err
	}
	if err := a.begin(); err != nil {
		return false, err
	}
	_, err = a.s.Run(ext.Query{SQL: safesql.Format("UPDATE %s SET %s = %s WHERE %[2]s IS NULL", table, name, fill).String()})
	return true, err
}

// add adds a column. It is nullable, since the log may have rows from before it was filled.
func (a *alteration) add(table types.OID, name string, t columnType, clause safesql.SQL, c *connector.Column) error {
	definition := safesql.Format("ADD %s %s %s", safesql.Ident(name), t.sql(a.s), clause)
	if len(c.Collation) == 2 {
		collation := safesql.Qualified(c.Collation...)
		if rows, err := a.s.System("SELECT FROM pg_collation c JOIN pg_namespace n ON n.oid = collnamespace WHERE nspname = $1 AND collname = $2",
			c.Collation[0], c.Collation[1]); err != nil {
			return err
		} else if rows != nil {
			definition = safesql.Format("%s COLLATE %s", definition, collation)
		}
	}
	if c.Generated != "" {
		definition = safesql.Format("%s GENERATED ALWAYS AS (%s\n) STORED", definition, safesql.Unchecked(c.Generated))
	}
	return a.exec(table, definition)
}
