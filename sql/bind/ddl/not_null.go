package ddl

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
)

// asNotNull undoes the parser's translation of NOT NULL with NOT VALID or NO INHERIT into a CHECK, if the level has such constraints.
// Only a translated test begins where its constraint does. Other constraints, and nil, are returned as they are.
func (b *Binder) asNotNull(k *pg.Constraint) *pg.Constraint {
	test := k.GetRawExpr().GetNullTest()
	column := test.GetArg().GetColumnRef()
	if column == nil || k.Contype != pg.ConstrType_CONSTR_CHECK || test.Location != k.Location ||
		!compat.TableNotNullConstraints.In(b.Catalog.Level()) {
		return k
	}
	return &pg.Constraint{Contype: pg.ConstrType_CONSTR_NOTNULL, Conname: k.Conname, Keys: column.Fields, Location: k.Location,
		SkipValidation: k.SkipValidation, IsNoInherit: k.IsNoInherit}
}

func errSystemNotNull(column string) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot add not-null constraint on system column \"%s\"", column)
}

func errPartitionedNoInherit() error {
	return pgerr.New(pgerr.FeatureNotSupported, "not-null constraints on partitioned tables cannot be NO INHERIT")
}

// addNotNull binds ALTER TABLE ADD [CONSTRAINT name] NOT NULL.
func (t *alteration) addNotNull(k *pg.Constraint) ([]logical.Action, error) {
	name := k.Keys[0].GetString_().GetSval()
	n, column, err := t.column(name)
	switch {
	case k.IsNoInherit && t.rel.Partition != nil:
		return nil, errPartitionedNoInherit()
	case err != nil && bind.SystemColumn(name):
		return nil, errSystemNotNull(name)
	case err != nil:
		return nil, err
	}
	column.NotNull = column.NotNull || !k.SkipValidation
	return one(&logical.SetNotNull{Column: n, NotNull: true, Name: k.Conname, Declared: true, NotValid: k.SkipValidation, NoInherit: k.IsNoInherit}), nil
}

// impliesNotNull reports whether a new column is serial, an identity column or a part of the primary key.
func impliesNotNull(t *logical.CreateTable, i int) bool {
	return slices.ContainsFunc(t.Serial, func(s logical.Serial) bool { return s.Column == i }) ||
		slices.ContainsFunc(t.Constraints, func(c logical.Constraint) bool {
			return c.Kind == 'p' && slices.Contains(c.Columns, t.Columns[i].Name)
		})
}

// checkNoInherit checks that the NOT NULL constraint of a new column may be NO INHERIT.
func checkNoInherit(t *logical.CreateTable, i int, partitioned bool) error {
	switch {
	case partitioned:
		return errPartitionedNoInherit()
	case impliesNotNull(t, i):
		return pgerr.Newf(pgerr.SyntaxError, "conflicting NO INHERIT declarations for not-null constraints on column \"%s\"", t.Columns[i].Name)
	}
	return nil
}

// notNullDeclaration is a NOT NULL constraint that CREATE TABLE states or copies.
type notNullDeclaration struct {
	name, comment string
	noInherit     bool
}

// notNullDeclarations returns the NOT NULL declarations of a new table, by column name.
func (b *Binder) notNullDeclarations(t *logical.CreateTable, n *pg.CreateStmt, defs []*pg.ColumnDef) (map[string][]notNullDeclaration, error) {
	all := map[string][]notNullDeclaration{}
	for i, d := range defs {
		for _, c := range d.Constraints {
			if k, column := b.asNotNull(c.GetConstraint()), t.Columns[i].Name; k.Contype == pg.ConstrType_CONSTR_NOTNULL {
				all[column] = append(all[column], notNullDeclaration{name: k.Conname, noInherit: k.IsNoInherit})
			}
		}
	}
	for _, e := range n.TableElts {
		if k := b.asNotNull(e.GetConstraint()); k.GetContype() == pg.ConstrType_CONSTR_NOTNULL {
			column := k.Keys[0].GetString_().GetSval()
			all[column] = append(all[column], notNullDeclaration{name: k.Conname, noInherit: k.IsNoInherit})
		}
		like := e.GetTableLikeClause()
		if like == nil {
			continue
		}
		source, err := b.likeSource(like)
		if err != nil {
			return nil, err
		}
		for _, k := range source.NotNulls(b.Catalog.Relation) {
			c := &source.Columns[k.Column-1]
			d := notNullDeclaration{name: k.Name, noInherit: c.NotNullDef.NoInherit}
			if comment := b.Catalog.Comment(desc.ID{Class: desc.ClassConstraint, OID: k.OID}); comment != nil && like.Options&likeComments != 0 {
				d.comment = comment.Text
			}
			all[c.Name] = append(all[c.Name], d)
		}
	}
	return all, nil
}

// notNullConstraints merges the declared, implied and inherited NOT NULL constraints of a new table into one for each column. The
// executor chooses the missing names.
func (b *Binder) notNullConstraints(t *logical.CreateTable, n *pg.CreateStmt, defs []*pg.ColumnDef) error {
	if !compat.TableNotNullConstraints.In(b.Catalog.Level()) {
		return nil
	}
	declared, err := b.notNullDeclarations(t, n, defs)
	if err != nil {
		return err
	}
	inherited := map[string]string{} // by column, the name in the first parent that has a constraint
	for _, parent := range slices.Backward(t.Parents) {
		for _, k := range parent.NotNulls(b.Catalog.Relation) {
			if !k.NoInherit {
				inherited[parent.Columns[k.Column-1].Name] = k.Name
			}
		}
	}
	t.NotNullComments = map[int]string{}
	for i := range t.Columns {
		c := &t.Columns[i]
		own, err := mergeNotNulls(c.Name, declared[c.Name])
		if err == nil && own.noInherit {
			err = checkNoInherit(t, i, t.Partition != nil)
		}
		if err != nil {
			return err
		}
		switch local := declared[c.Name] != nil || impliesNotNull(t, i); {
		case own.noInherit && inherited[c.Name] != "":
			return pgerr.Newf(pgerr.DatatypeMismatch, "cannot define not-null constraint with NO INHERIT on column \"%s\"", c.Name).
				WithDetail("The column has an inherited not-null constraint.")
		case local:
			c.NotNull, c.NotNullName, c.NotNullDef = true, own.name, desc.NotNullDef{NoInherit: own.noInherit}
			t.NotNullComments[i] = own.comment
		default:
			c.NotNullName = inherited[c.Name]
			c.NotNull, c.NotNullDef = c.NotNullName != "", desc.NotNullDef{Foreign: c.NotNullName != ""}
		}
	}
	return nil
}

func mergeNotNulls(column string, list []notNullDeclaration) (merged notNullDeclaration, err error) {
	for _, d := range list {
		switch {
		case d.noInherit != list[0].noInherit:
			return merged, pgerr.Newf(pgerr.SyntaxError, "conflicting NO INHERIT declaration for not-null constraint on column \"%s\"", column)
		case d.name != "" && merged.name != "" && d.name != merged.name:
			return merged, pgerr.Newf(pgerr.SyntaxError, "conflicting not-null constraint names \"%s\" and \"%s\"", merged.name, d.name)
		}
		merged = notNullDeclaration{cmp.Or(merged.name, d.name), cmp.Or(merged.comment, d.comment), d.noInherit}
	}
	return merged, nil
}
