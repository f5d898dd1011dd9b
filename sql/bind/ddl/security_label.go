package ddl

import (
	"datapunk/catalog/label"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// securityLabel binds SECURITY LABEL. The parse tree does not distinguish an empty label from NULL, so both remove it.
func (b *Binder) securityLabel(n *pg.SecLabelStmt) (logical.Utility, error) {
	if err := label.CheckProvider(n.Provider); err != nil {
		return nil, err
	}
	switch n.Objtype {
	case pg.ObjectType_OBJECT_AGGREGATE, pg.ObjectType_OBJECT_COLUMN, pg.ObjectType_OBJECT_DATABASE, pg.ObjectType_OBJECT_DOMAIN,
		pg.ObjectType_OBJECT_EVENT_TRIGGER, pg.ObjectType_OBJECT_FOREIGN_TABLE, pg.ObjectType_OBJECT_FUNCTION, pg.ObjectType_OBJECT_LANGUAGE,
		pg.ObjectType_OBJECT_LARGEOBJECT, pg.ObjectType_OBJECT_MATVIEW, pg.ObjectType_OBJECT_PROCEDURE, pg.ObjectType_OBJECT_PUBLICATION,
		pg.ObjectType_OBJECT_ROLE, pg.ObjectType_OBJECT_ROUTINE, pg.ObjectType_OBJECT_SCHEMA, pg.ObjectType_OBJECT_SEQUENCE,
		pg.ObjectType_OBJECT_SUBSCRIPTION, pg.ObjectType_OBJECT_TABLE, pg.ObjectType_OBJECT_TABLESPACE, pg.ObjectType_OBJECT_TYPE,
		pg.ObjectType_OBJECT_VIEW:
	default:
		return nil, pgerr.New(pgerr.WrongObjectType, "security labels are not supported for this type of object")
	}
	u := &logical.SecurityLabel{Comment: logical.Comment{What: describeObject(n.Objtype, n.Object)}, Provider: n.Provider}
	if n.Label != "" {
		u.Text = &n.Label
	}
	var err error
	u.On, err = b.object(n.Objtype, n.Object)
	return u, err
}
