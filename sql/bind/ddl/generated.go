package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// generationExpr binds the expression of the generated column c, one of columns, and stores it in c.
func (b *Binder) generationExpr(s *bind.TableScope, columns []desc.Column, c *desc.Column, node *pg.Node) error {
	e, err := s.Expr(bind.InGenerated, node)
	if err != nil {
		return err
	}
	if e, err = b.Coerce(e, b.Catalog.Type(c.Type), c.Mod, types.Assignment, bind.Location(node)); err != nil {
		return err
	}
	if whole := bind.HasWholeRow(e); whole {
		return b.Errorf(bind.Location(node), pgerr.InvalidObjectDefinition, "cannot use whole-row variable in column generation expression").
			WithDetail("This would cause the generated column to depend on its own value.")
	}
	if !s.Immutable(e) {
		return pgerr.New(pgerr.InvalidObjectDefinition, "generation expression is not immutable")
	}
	var mentions []int16
	if c.Default, mentions, err = s.Store(e); err != nil {
		return err
	}
	for _, n := range mentions {
		if n > 0 && int(n) <= len(columns) && columns[n-1].Generated {
			return b.Errorf(bind.Location(node), pgerr.InvalidObjectDefinition, "cannot use generated column \"%s\" in column generation expression", columns[n-1].Name).
				WithDetail("A generated column cannot reference another generated column.")
		}
	}
	c.Generated = true
	return nil
}

// setExpression binds ALTER COLUMN SET EXPRESSION, which rewrites the table as a change of type does.
func (t *alteration) setExpression(n int16, c *desc.Column, node *pg.Node) ([]logical.Action, error) {
	if !c.Generated {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "column \"%s\" of relation \"%s\" is not a generated column", c.Name, t.rel.Name)
	}
	err := t.b.generationExpr(t.b.TableScope(t.rel.Schema, t.rel.Name, t.columns), t.columns, c, node)
	return one(&logical.SetType{Column: n, Type: c.Type, Mod: c.Mod, Collation: c.Collation, Using: c.Default, Generated: true}), err
}
