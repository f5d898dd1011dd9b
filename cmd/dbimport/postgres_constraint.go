package dbimport

import "datapunk/internal/textutil"

// unvalidatedConstraints returns the statements that drop and add the NOT VALID constraints of domains, and those that the tables
// in the JSON array $1 have or inherit. Foreign keys are left out, since the cutover does not check them.
const unvalidatedConstraints = `SELECT format('ALTER %s DROP CONSTRAINT %I', owner, conname),
		format('ALTER %s ADD CONSTRAINT %I %s', owner, conname, definition),
		format('COMMENT ON CONSTRAINT %I ON %s IS %L', conname, regexp_replace(owner, '^TABLE ', ''), obj_description(c.oid, 'pg_constraint'))
	FROM pg_constraint c, pg_get_constraintdef(c.oid) definition,
		coalesce('TABLE ' || nullif(conrelid, 0)::regclass, 'DOMAIN ' || contypid::regtype) owner
	WHERE contype IN ('c', 'n') AND NOT convalidated AND coninhcount = 0 AND definition LIKE '% NOT VALID'
		AND (conrelid = 0 OR conname IN (SELECT conname FROM pg_constraint WHERE NOT convalidated AND conrelid IN
			(SELECT to_regclass(name) FROM json_array_elements_text($1) name)))`

// withoutUnvalidatedConstraints runs a step that copies tables again, whose older rows may violate NOT VALID constraints.
func (p *postgresImport) withoutUnvalidatedConstraints(tables []string, step func() error) error {
	if len(tables) == 0 {
		return step()
	}
	rows, err := p.target.query(unvalidatedConstraints, textutil.JSON(tables))
	if err != nil {
		return err
	}
	var drop, add []string
	for _, row := range rows {
		drop, add = append(drop, row[0]), append(add, row[1], row[2])
	}
	return inOrder(func() error { return p.target.exec(drop...) }, step, func() error { return p.target.exec(add...) })
}
