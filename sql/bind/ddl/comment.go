package ddl

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// comment binds COMMENT ON.
func (b *Binder) comment(n *pg.CommentStmt) (logical.Utility, error) {
	c := &logical.Comment{What: describeObject(n.Objtype, n.Object)}
	if n.Comment != "" {
		c.Text = &n.Comment
	}
	var err error
	c.On, err = b.object(n.Objtype, n.Object)
	if err != nil && n.Objtype == pg.ObjectType_OBJECT_DATABASE && b.Notice != nil {
		e := pgerr.Of(err)
		e.Severity = "WARNING" // a dump may be restored under another name
		b.Notice(e)
		return c, nil
	}
	if err != nil && n.Objtype == pg.ObjectType_OBJECT_TABCONSTRAINT && pgerr.Is(err, pgerr.UndefinedObject) &&
		b.findUnlistedNotNull(c, bind.Names(n.Object.GetList().GetItems())) { // a dump of PostgreSQL 18 must restore
		return c, nil
	}
	return c, err
}

// findUnlistedNotNull makes a comment refer to a NOT NULL constraint that the level does not list, if a table's name is
// followed by that of one.
func (b *Binder) findUnlistedNotNull(c *logical.Comment, parts []string) bool {
	last := len(parts) - 1
	r, err := b.relationNamed(parts[:last])
	if err != nil || r.OID < desc.FirstUser {
		return false
	}
	for _, k := range r.NotNulls(b.Catalog.Relation) {
		if k.Name == parts[last] {
			c.On, c.NotNull = desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: k.Column}, true
		}
	}
	return c.NotNull
}

// rangeVar converts a qualified name to a RangeVar.
func rangeVar(parts []string) *pg.RangeVar {
	r := &pg.RangeVar{Relname: parts[len(parts)-1], Inh: true, Location: -1}
	if len(parts) > 1 {
		r.Schemaname = parts[len(parts)-2]
	}
	return r
}

func (b *Binder) constraintNamed(r *desc.Relation, name string) types.OID {
	for _, k := range system.NotNulls(b.Catalog, r) {
		if k.Name == name {
			return k.OID
		}
	}
	for _, c := range r.Checks {
		if c.Name == name {
			return c.OID
		}
	}
	for _, u := range r.Uniques {
		if u.Name == name {
			return u.OID
		}
	}
	return sliceutil.First(r.ForeignKeys, func(f desc.ForeignKey) bool { return f.Name == name }).OID
}
