package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/sql/parser"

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
		if err := check(b.asNotNull(n.GetConstraint())); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(t.Serial, func(s logical.Serial) bool { return s.Column == i && !s.Identity }) {
		for _, kind := range []pg.ConstrType{pg.ConstrType_CONSTR_DEFAULT, pg.ConstrType_CONSTR_NOTNULL} { // the clauses that serial implies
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
	has := func(kind pg.ConstrType) bool {
		return slices.ContainsFunc(constraints, func(n *pg.Node) bool { return n.GetConstraint().Contype == kind })
	}
	for _, n := range constraints {
		if k := n.GetConstraint(); k.Contype == pg.ConstrType_CONSTR_GENERATED {
			if err := CheckGenerationKind(c, parser.Virtual.In(k)); err != nil {
				return err
			}
		}
	}
	generated, hasDefault := has(pg.ConstrType_CONSTR_GENERATED), has(pg.ConstrType_CONSTR_DEFAULT)
	switch { // errors at every compatibility level
	case c.Generated && !partition && hasDefault:
		return errOverridesGeneration(c, "default")
	case c.Generated && !partition && has(pg.ConstrType_CONSTR_IDENTITY):
		return errOverridesGeneration(c, "identity")
	case !c.Generated && partition && generated && compat.GeneratedInheritance.In(b.Catalog.Level()):
		return errChildGeneration(c)
	}
	return b.checkMergedGeneration(c, generated, hasDefault)
}

// checkMergedGeneration checks a child's own definition of the inherited column c.
func (b *Binder) checkMergedGeneration(c *desc.Column, generated, hasDefault bool) error {
	switch {
	case generated && !c.Generated:
		return b.rejectSince(compat.GeneratedInheritance, errChildGeneration(c))
	case !generated && c.Generated && hasDefault:
		return b.rejectSince(compat.GeneratedInheritance, errOverridesGeneration(c, "default"))
	}
	return nil
}

func errChildGeneration(c *desc.Column) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidColumnDefinition, "child column \"%s\" specifies generation expression", c.Name).
		WithHint("A child table column cannot be generated unless its parent column is.")
}

func errOverridesGeneration(c *desc.Column, with string) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidColumnDefinition, "column \"%s\" inherits from generated column but specifies %s", c.Name, with)
}

// tableNotNull binds the table constraint NOT NULL column.
func tableNotNull(t *logical.CreateTable, k *pg.Constraint) error {
	name := k.Keys[0].GetString_().GetSval()
	i := slices.IndexFunc(t.Columns, func(c desc.Column) bool { return c.Name == name })
	if i < 0 && bind.SystemColumn(name) {
		return errSystemNotNull(name)
	}
	if i < 0 {
		return pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, t.Name)
	}
	t.Columns[i].NotNull, t.Columns[i].NotNullName = true, k.Conname
	return nil
}
