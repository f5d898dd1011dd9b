package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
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
	return c, err
}

// rangeVar converts a qualified name to a RangeVar.
func rangeVar(parts []string) *pg.RangeVar {
	r := &pg.RangeVar{Relname: parts[len(parts)-1], Inh: true, Location: -1}
	if len(parts) > 1 {
		r.Schemaname = parts[len(parts)-2]
	}
	return r
}

func constraintNamed(r *desc.Relation, name string) types.OID {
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
	for _, f := range r.ForeignKeys {
		if f.Name == name {
			return f.OID
		}
	}
	return 0
}
