package dbimport

import (
	"cmp"
	"fmt"
	"strconv"
)

// largeObjects returns those after an OID, each with the statements for its privileges, comment and owner.
const largeObjects = `SELECT oid, concat(
		format('ALTER LARGE OBJECT %s OWNER TO %s; ', oid, lomowner::regrole),
		(SELECT string_agg(format('GRANT %s ON LARGE OBJECT %s TO %s %s; ', privilege_type, m.oid,
			coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'), CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END), '') FROM aclexplode(lomacl)),
		'COMMENT ON LARGE OBJECT ' || oid || ' IS ' || quote_literal(obj_description(oid, 'pg_largeobject')))
	FROM pg_largeobject_metadata m WHERE oid > $1 ORDER BY oid LIMIT 1000`

func (p *postgresImport) copyLargeObjects() error {
	for last, count := "0", 0; ; {
		rows, err := p.source.query(largeObjects, last)
		if rows != nil && p.follow {
			p.report.Changed("large objects", atCutover)
			return nil
		} else if rows == nil || err != nil {
			if count > 0 {
				p.printf("large objects: %d", count)
			}
			return err
		}
		for _, row := range rows {
			last, count = row[0], count+1
			if err := cmp.Or(p.copyLargeObject(last), p.optional("owner and privileges of large objects", row[1])); err != nil {
				return err
			}
		}
	}
}

func (p *postgresImport) copyLargeObject(oid string) error {
	const chunk = 1 << 20
	read := fmt.Sprintf("SELECT lo_get($1, $2, %d)", chunk)
	if _, err := p.target.query("SELECT lo_create($1)", oid); err != nil {
		return err
	}
	for at := 0; ; at += chunk {
		offset := strconv.Itoa(at)
		data, err := p.source.value(read, oid, offset)
		if err != nil || data == `\x` {
			return err
		}
		if _, err := p.target.query("SELECT lo_put($1, $2, $3)", oid, offset, data); err != nil {
			return err
		} else if p.noVerify {
			continue
		}
		if stored, err := p.target.value(read, oid, offset); stored != data {
			return cmp.Or(err, fmt.Errorf("verification of large object %s failed", oid))
		}
	}
}
