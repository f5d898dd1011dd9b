package dbimport

import (
	"regexp"
	"slices"
	"strings"
)

// dispensableExtension matches the extensions that maintain or inspect PostgreSQL's storage, or belong to a hosting service.
var dispensableExtension = regexp.MustCompile(`^extension (` +
	`pg_(repack|squeeze|buffercache|freespacemap|visibility|surgery|walinspect|logicalinspect)|` +
	`pageinspect|old_snapshot|adminpack|pgfincore|aws_(s3|commons|lambda)|rds_tools|aurora_stat_utils|apg_plan_mgmt|azure_storage|` +
	`google_(columnar_engine|db_advisor|vacuum_mgmt)|neon|neon_utils|aiven_extras)$`)

// skipExtension reports whether an object that the target has refused is a dispensable extension which no function or job mentions.
// An object with a recorded dependency on the extension is refused in its turn, and so makes the import incomplete.
func (p *postgresImport) skipExtension(object string) (bool, error) {
	m := dispensableExtension.FindStringSubmatch(object)
	if m == nil {
		return false, nil
	}
	// The members of a schema that belongs to the extension are recognized by the schema, since their names may be common words.
	rows, err := p.source.query(`WITH member AS (SELECT classid, objid FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
			WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e' AND extname = $1)
		SELECT DISTINCT coalesce(n.nspname, name) FROM member
			JOIN (SELECT 'pg_proc'::regclass, oid, proname, pronamespace FROM pg_proc
				UNION ALL SELECT 'pg_class'::regclass, oid, relname, relnamespace FROM pg_class) o (classid, objid, name, namespace) USING (classid, objid)
			LEFT JOIN pg_namespace n ON n.oid = namespace AND ('pg_namespace'::regclass, n.oid) IN (TABLE member)`, m[1])
	if err != nil {
		return false, err
	}
	names := []string{m[1]}
	for _, row := range rows {
		names = append(names, regexp.QuoteMeta(row[0]))
	}
	anyName := "(" + strings.Join(names, "|") + ")"
	code := `SELECT prosrc FROM pg_proc f WHERE oid >= 16384
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = f.oid AND deptype = 'e')`
	if jobs, err := p.source.value("SELECT 1 FROM pg_extension WHERE extname = 'pg_cron'"); err != nil {
		return false, err
	} else if jobs != "" && !p.excluded["cron.job"] {
		code += " UNION ALL SELECT command FROM cron.job"
	}
	if used, err := p.source.value("SELECT 1 FROM ("+code+") code WHERE prosrc ~* $1 LIMIT 1", `\m`+anyName+`\M`); err != nil || used != "" {
		return false, err
	}
	p.skipped = append(p.skipped, regexp.MustCompile(`^(comment|acl) .*\b`+anyName+`\b`))
	p.report.Changed(object, "skipped, since only a hosting service or PostgreSQL's storage needs it")
	return true, nil
}

// ofSkippedExtension reports whether an object is the comment or the privileges of a skipped extension or one of its members.
func (p *postgresImport) ofSkippedExtension(object string) bool {
	return slices.ContainsFunc(p.skipped, func(pattern *regexp.Regexp) bool { return pattern.MatchString(object) })
}
