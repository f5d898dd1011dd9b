package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"
)

// foreignTableBase returns the definition of a foreign table, without the options of LIKE that do not apply to one.
func foreignTableBase(n *pg.CreateForeignTableStmt) *pg.CreateStmt {
	base := proto.Clone(n.BaseStmt).(*pg.CreateStmt)
	for _, e := range base.TableElts {
		if like := e.GetTableLikeClause(); like != nil {
			like.Options &^= likeCompression | likeIdentity | likeIndexes | likeStorage
		}
	}
	return base
}

func (b *Binder) createForeignTable(n *pg.CreateForeignTableStmt) (logical.Utility, error) {
	base := foreignTableBase(n)
	t, defs, inherited, err := b.tableColumns(base)
	if err != nil {
		return nil, err
	}
	t.Source = &desc.ForeignSource{}
	u, err := b.tableConstraints(t, base, defs, inherited)
	if err != nil {
		return nil, err
	}
	id, err := b.plainNamed(desc.ClassForeignServer, n.Servername)
	if err != nil {
		return nil, err
	}
	if err := b.checkForeignUsage(id); err != nil {
		return nil, err
	}
	t.Source.Server = id.OID
	t.Source.Options, err = genericOptions(nil, n.Options)
	return u, err
}

// checkForeignConstraint rejects constraints that foreign tables do not support.
func (b *Binder) checkForeignConstraint(k *pg.Constraint) error {
	what := map[pg.ConstrType]string{pg.ConstrType_CONSTR_PRIMARY: "primary key", pg.ConstrType_CONSTR_UNIQUE: "unique",
		pg.ConstrType_CONSTR_FOREIGN: "foreign key", pg.ConstrType_CONSTR_EXCLUSION: "exclusion"}[k.GetContype()]
	if what == "" {
		return nil
	}
	return b.Errorf(k.Location, pgerr.FeatureNotSupported, "%s constraints are not supported on foreign tables", what)
}

// alterColumnOptions changes a column's options for its foreign-data wrapper.
func alterColumnOptions(c *desc.Column, list []*pg.Node) (err error) {
	c.ForWrapper, err = genericOptions(c.ForWrapper, list)
	return err
}
