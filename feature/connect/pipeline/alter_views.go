package pipeline

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// dependentViewsSQL lists the views on a column, and those on them, so that each follows the ones that it reads. Beside the name it
// has whether the statements in the last column restore all of the view.
const dependentViewsSQL = `WITH RECURSIVE dependent (oid, depth) AS (
		SELECT ev_class, 1 FROM pg_depend JOIN pg_rewrite r ON r.oid = objid JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
		WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass AND refobjid = $1::oid AND attname = $2
		UNION SELECT ev_class, depth + 1 FROM dependent d JOIN pg_depend ON refobjid = d.oid JOIN pg_rewrite r ON r.oid = objid
		WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass AND ev_class <> d.oid AND depth < 100)
	SELECT name, relkind = 'v' AND relpersistence = 'p' AND pg_has_role($3::oid, relowner, 'USAGE') AND NOT relhastriggers
			AND NOT EXISTS (SELECT FROM pg_rewrite WHERE ev_class = c.oid AND rulename <> '_RETURN')
			AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND (attacl IS NOT NULL OR atthasdef))
			AND NOT EXISTS (SELECT FROM pg_seclabel WHERE objoid = c.oid AND classoid = 'pg_class'::regclass)
			AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND classid = 'pg_class'::regclass AND deptype = 'e'),
		c.oid, statement
	FROM (SELECT oid, max(depth) AS depth FROM dependent GROUP BY 1) d JOIN pg_class c ON c.oid = d.oid, concat(c.oid::regclass) name, LATERAL (
		SELECT 1, format('CREATE VIEW %s %s AS %s', name, 'WITH (' || array_to_string(reloptions, ', ') || ')', rtrim(pg_get_viewdef(c.oid), ';'))
		UNION ALL SELECT 2, format('ALTER VIEW %s OWNER TO %I', name, pg_get_userbyid(relowner))
		UNION ALL SELECT 3, format('REVOKE ALL ON %s FROM %s', name, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
			FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclrole = $3::oid AND defaclobjtype = 'r'
		UNION ALL SELECT 3, format('REVOKE ALL ON %s FROM %I', name, pg_get_userbyid(relowner))
		UNION ALL SELECT 4, format('GRANT %s ON %s TO %s %s', privilege_type, name, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
			CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END) FROM aclexplode(coalesce(relacl, acldefault('r', relowner)))
		UNION ALL SELECT 5, CASE objsubid WHEN 0 THEN format('COMMENT ON VIEW %s IS %L', name, description)
				ELSE format('COMMENT ON COLUMN %s.%I IS %L', name, attname, description) END
			FROM pg_description LEFT JOIN pg_attribute ON attrelid = objoid AND attnum = objsubid WHERE objoid = c.oid AND classoid = 'pg_class'::regclass
		) s (step, statement)
	ORDER BY depth, c.oid, step`

// rebuildingViews drops the views on a column for a step that replaces it or changes its type, and creates them again with their
// owners, options, privileges and comments. It fails if there is more to a view.
func (a *alteration) rebuildingViews(table types.OID, column string, step func() error) error {
	rows, err := a.s.System(dependentViewsSQL, table, column, a.s.User().OID)
	if err != nil {
		return err
	} else if rows == nil {
		return step()
	} else if err := a.begin(); err != nil {
		return err
	}
	var views []safesql.SQL
	for _, r := range rows {
		if !r.Bool(1) {
			return a.errView(r.Text(0), nil)
		}
		views = append(views, safesql.Unchecked(r.Text(0)))
	}
	if err := a.dropViews(slices.Compact(views)); err != nil {
		return a.errView(rows[0].Text(0), err)
	}
	if err := step(); err != nil {
		return err
	}
	for _, r := range rows {
		err := a.s.Try(func() error {
			return inCatalogPath(a.s, func() error {
				_, err := a.s.Run(ext.Query{SQL: safesql.Unchecked(r.Text(3)).String(), UserSQL: true})
				return err
			})
		})
		if err != nil {
			return a.errView(r.Text(0), err)
		}
	}
	return nil
}

func inCatalogPath(s ext.Session, fn func() error) error {
	return engine.SessionOf(s).WithSettings([]string{"search_path=pg_catalog"}, fn)
}

// dropViews fails if an object such as a policy or an alert would go with them.
func (a *alteration) dropViews(views []safesql.SQL) error {
	const objects = "SELECT count(*) FROM datapunk.objects"
	return a.s.Try(func() error {
		before, err := a.s.System(objects)
		if err == nil {
			err = define(a.s, safesql.Format("DROP VIEW %s", safesql.Join(views, ", ")))
		}
		if err != nil {
			return err
		}
		after, err := a.s.System(objects)
		if err == nil && after[0].Int(0) < before[0].Int(0) {
			return pgerr.New(pgerr.DependentObjectsStillExist, "objects of datapunk.objects belong to it")
		}
		return err
	})
}

func (a *alteration) errView(name string, cause error) error {
	e := pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot follow the migration of \"%s\": the pipeline cannot rebuild %s", a.foreign.Name, name).
		WithHint("Drop %s, and the pipeline continues. Then create it again.", name)
	if cause == nil {
		return e.WithDetail("It is materialized or another role's, or has triggers, rules, defaults, labels or privileges on columns.")
	} else if !isRefusal(pgerr.Of(cause)) {
		return cause
	}
	return e.WithDetail("%s", pgerr.Of(cause).Message)
}

var errRolledBack = pgerr.New(pgerr.TransactionRollback, "the statement was only a test")

// replacing runs a step that gives the name of a column that the source has dropped to its successor, which gets its security labels,
// such as a mask. It fails if a policy, a generated column or the like would go on reading the former values.
func (a *alteration) replacing(column *desc.Column, step func() error) error {
	if !slices.Contains(a.m.state.Dropped, column.Name) {
		return step()
	} else if err := a.begin(); err != nil {
		return err
	}
	snapshot, err := a.s.Catalog()
	if err != nil {
		return err
	}
	table, name := ext.RelationName(snapshot, snapshot.Relation(a.m.target)), safesql.Ident(column.Name)
	drop := func() error { return define(a.s, safesql.Format("ALTER TABLE %s DROP %s", table, name)) }
	err = a.s.Try(func() error { return cmp.Or[error](a.asIfPaused(a.m.target, drop), errRolledBack) })
	if pgerr.Is(err, pgerr.DependentObjectsStillExist) {
		return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot follow the migration of \"%s\": column \"%s\" was replaced, and other objects depend on it",
			a.foreign.Name, column.Name).WithDetail("%s", pgerr.Of(err).Detail).
			WithHint("Drop what depends on the column, and the pipeline continues. Then create it again.")
	}
	labels, err := a.s.System(`SELECT provider, label FROM pg_seclabel JOIN pg_attribute ON attrelid = objoid AND attnum = objsubid
		WHERE classoid = 'pg_class'::regclass AND objoid = $1::oid AND attname = $2`, a.m.target, column.Name)
	if err == nil {
		err = step()
	}
	for i := 0; err == nil && i < len(labels); i++ {
		statement := safesql.Format("SECURITY LABEL FOR %s ON COLUMN %s.%s IS %s", safesql.Ident(labels[i].Text(0)), table, name, safesql.Literal(labels[i].Text(1)))
		if err := a.s.Try(func() error { return define(a.s, statement) }); err != nil {
			return a.stopped(statement, err).WithHint("Give the column a label that fits its successor too, or none, and the pipeline continues.")
		}
	}
	return err
}
