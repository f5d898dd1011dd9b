package ddl

import (
	"slices"

	"datapunk/catalog/desc"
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
			if err = checkStandalone(t, "generated"); err == nil {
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

// inheritsGenerated rejects a default, identity or generation clause on a column that is generated in its parent.
func inheritsGenerated(c *desc.Column, constraints []*pg.Node) error {
	for _, n := range constraints {
		what := ""
		switch n.GetConstraint().Contype {
		case pg.ConstrType_CONSTR_GENERATED:
			return pgerr.Newf(pgerr.InvalidColumnDefinition, "child column \"%s\" specifies generation expression", c.Name).
				WithHint("Omit the generation expression in the definition of the child table column to inherit the generation expression from the parent table.")
		case pg.ConstrType_CONSTR_DEFAULT:
			what = "default"
		case pg.ConstrType_CONSTR_IDENTITY:
			what = "identity"
		default:
			continue
		}
		return pgerr.Newf(pgerr.InvalidColumnDefinition, "column \"%s\" inherits from generated column but specifies %s", c.Name, what)
	}
	return nil
}
