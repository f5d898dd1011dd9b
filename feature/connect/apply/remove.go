package apply

import (
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// removal is a DELETE from the target, which is named t. Only where is required.
type removal struct {
	using, where safesql.SQL
	returning    []string
	out          *spool
}

// remove deletes rows. It fails if a policy keeps one, which DELETE would skip without an error.
func (t *table) remove(r removal, in rows) (int64, error) {
	from := safesql.Format("%s t", t.name)
	sql := safesql.Format("DELETE FROM %s WHERE %s", from, r.where)
	if r.using.String() != "" {
		sql, from = safesql.Format("DELETE FROM %s USING %s WHERE %s", from, r.using, r.where), safesql.Format("%s, %s", from, r.using)
	}
	if r.out != nil {
		sql = safesql.Format("%s RETURNING %s", sql, safesql.Join(safesql.Map(r.returning, func(name string) safesql.SQL { return safesql.Qualified("t", name) }), ", "))
	}
	n, err := t.run(sql, in, r.out)
	if err != nil || !t.Loader.Target.Secured {
		return n, err
	}
	kept, err := t.run(safesql.Format("SELECT FROM %s WHERE pg_catalog.row_security_active(%s::pg_catalog.oid) AND %s LIMIT 1",
		from, safesql.Int(int64(t.Loader.Target.OID)), r.where), in, nil)
	if kept > 0 {
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "deletion violates row-level security policy for table \"%s\"", t.Loader.Target.Name)
	}
	return n, err
}
