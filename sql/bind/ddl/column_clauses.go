package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// checkColumnClauses marks column i as generated if it is, and rejects duplicate or conflicting clauses.
func (b *Binder) checkColumnClauses(t *logical.CreateTable, i int, constraints []*pg.Node) error {
	c := &t.Columns[i]
	var null, notNull, value, identity, generated bool
	refuse := func(k *pg.Constraint, format string) error {
		return b.Errorf(k.Location, pgerr.SyntaxError, format+" for column \"%s\" of table \"%s\"", c.Name, t.Name)
	}
	check := func(k *pg.Constraint) error {
		once := func(seen *bool, what string) error {
			if *seen {
				return refuse(k, "multiple "+what)
			}
			*seen = true
			return nil
		}
		var err error
		switch k.Contype {
		case pg.ConstrType_CONSTR_NULL:
			null = true
		case pg.ConstrType_CONSTR_NOTNULL:
			notNull = true
		case pg.ConstrType_CONSTR_DEFAULT:
			err = once(&value, "default values specified")
		case pg.ConstrType_CONSTR_IDENTITY:
			if err = checkStandalone(t, "identity"); err == nil {
				err = once(&identity, "identity specifications")
			}
			notNull = true
		case pg.ConstrType_CONSTR_GENERATED:
			if !c.Generated { // a partition may override its parent's expression
				err = checkStandalone(t, "generated")
			}
			if err == nil {
				err = once(&generated, "generation clauses specified")
			}
		}
		switch {
		case err != nil:
			return err
		case null && notNull:
			return refuse(k, "conflicting NULL/NOT NULL declarations")
		case value && identity:
			return refuse(k, "both default and identity specified")
		case value && generated:
			return refuse(k, "both default and generation expression specified")
		case identity && generated:
			return refuse(k, "both identity and generation expression specified")
		}
		return nil
	}
	for _, n := range constraints {
		if err := check(n.GetConstraint()); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(t.Serial, func(s logical.Serial) bool { return s.Column == i && !s.Identity }) {
		for _, kind := range []pg.ConstrType{pg.ConstrType_CONSTR_DEFAULT, pg.ConstrType_CONSTR_NOTNULL} { // what serial stands for
			if err := check(&pg.Constraint{Contype: kind, Location: -1}); err != nil {
				return err
			}
		}
	}
	c.Generated = c.Generated || generated
	return nil
}

// checkStandalone rejects a kind of column that partitions and typed tables cannot define.
func checkStandalone(t *logical.CreateTable, kind string) error {
	switch {
	case t.OfType != 0:
		return pgerr.Newf(pgerr.FeatureNotSupported, "%s columns are not supported on typed tables", kind)
	case t.Bound != nil:
		return pgerr.Newf(pgerr.FeatureNotSupported, "%s columns are not supported on partitions", kind)
	}
	return nil
}

// checkInheritedGeneration rejects clauses that would make a column generated in only one of a child and its parent.
func (b *Binder) checkInheritedGeneration(c *desc.Column, constraints []*pg.Node, partition bool) error {
	conflict := func(what string) *pgerr.Error {
		return pgerr.Newf(pgerr.InvalidColumnDefinition, "column \"%s\" inherits from generated column but specifies %s", c.Name, what)
	}
	for _, n := range constraints {
		switch kind := n.GetConstraint().Contype; {
		case kind == pg.ConstrType_CONSTR_GENERATED && !c.Generated:
			e := pgerr.Newf(pgerr.InvalidColumnDefinition, "child column \"%s\" specifies generation expression", c.Name).
				WithHint("A child table column cannot be generated unless its parent column is.")
			if partition && compat.GeneratedInheritance.In(b.Catalog.Level()) { // no level allows it
				return e
			}
			return b.rejectSince(compat.GeneratedInheritance, e)
		case !c.Generated:
		case kind == pg.ConstrType_CONSTR_DEFAULT && partition:
			return b.rejectSince(compat.GeneratedInheritance, conflict("default"))
		case kind == pg.ConstrType_CONSTR_DEFAULT:
			return conflict("default")
		case kind == pg.ConstrType_CONSTR_IDENTITY && !partition:
			return conflict("identity")
		}
	}
	return nil
}

// tableNotNull binds the table constraint NOT NULL column.
func tableNotNull(t *logical.CreateTable, k *pg.Constraint) error {
	name := k.Keys[0].GetString_().GetSval()
	i := slices.IndexFunc(t.Columns, func(c desc.Column) bool { return c.Name == name })
	if i < 0 {
		return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, t.Name)
	}
	t.Columns[i].NotNull, t.Columns[i].NotNullName = true, k.Conname
	return nil
}
