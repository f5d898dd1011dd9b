package dbimport

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"datapunk/types/format"
)

// hiddenBucket is the target's column for the buckets of an aggregate that does not select them.
const hiddenBucket = "datapunk_bucket"

const createMaterialized = "CREATE MATERIALIZED VIEW "

var (
	alterOnly       = regexp.MustCompile(`^ALTER TABLE ONLY (` + dumpedName + `)`)
	viewStatement   = regexp.MustCompile(`^(ALTER|COMMENT ON|SECURITY LABEL FOR \S+ ON) VIEW (` + dumpedName + `)`)
	internalTrigger = regexp.MustCompile(`^CREATE TRIGGER ts_\w+ .* EXECUTE FUNCTION _timescaledb_`)
	internalRights  = regexp.MustCompile(`^(comment|acl|default acl) (SCHEMA )?_timescaledb_`)
	// usualChunk matches the names that one pattern of pg_dump excludes.
	usualChunk = regexp.MustCompile(`^_timescaledb_internal\.\w*_chunk$`)
)

func literal(text string) string { return format.QuoteLiteral(text) }

// exclusions returns the patterns of the relations that pg_dump leaves out.
func (p *postgresImport) exclusions() []string {
	names := slices.Collect(maps.Keys(p.excluded))
	if p.timescale == nil {
		return names
	}
	return append(slices.DeleteFunc(names, usualChunk.MatchString), "_timescaledb_internal.*_chunk")
}

// adaptScripts turns the tables and views that stand for hypertables and aggregates in the scripts of pg_dump into the real ones.
func (p *postgresImport) adaptScripts(before, after []scriptStatement) (_, _ []scriptStatement, _ error) {
	p.skipped = append(p.skipped, internalRights)
	pending, byName, early, late := map[string]*hypertable{}, map[string]*hypertable{}, map[string]bool{}, map[string]bool{}
	for _, h := range p.selectedHypertables() {
		if byName[h.visible()] = h; h.aggregate == nil {
			pending["table "+h.object] = h
			continue
		}
		// pg_dump splits a view that depends on a key, and completes it after the data.
		pending["view "+h.aggregate.object], late["rule "+h.aggregate.object+" _RETURN"] = h, true
		for _, key := range h.aggregate.keys {
			early[key] = key != ""
		}
	}
	var scripts [2][]scriptStatement
	for i, s := range slices.Concat(before, after) {
		section := 0
		if i >= len(before) && !early[s.object] {
			section = 1
		}
		if m := alterOnly.FindStringSubmatch(s.sql); m != nil && byName[m[1]] != nil {
			s.sql = strings.Replace(s.sql, " ONLY", "", 1)
		} else if m := viewStatement.FindStringSubmatch(s.sql); m != nil && byName[m[2]] != nil {
			s.sql = m[1] + " MATERIALIZED" + s.sql[len(m[1]):]
		}
		switch h := pending[s.object]; {
		case late[s.object] || s.object == "comment EXTENSION timescaledb" || internalTrigger.MatchString(s.sql):
		case h == nil || !strings.HasPrefix(s.sql, "CREATE"):
			scripts[section] = append(scripts[section], s)
		default:
			delete(pending, s.object)
			scripts[section] = append(scripts[section], h.definition(s)...)
		}
	}
	for object := range pending {
		return nil, nil, fmt.Errorf("pg_dump has not written %s", object)
	}
	indexes, err := p.aggregateIndexes()
	return scripts[0], append(indexes, scripts[1]...), cmp.Or(err, p.reportTimescale())
}

// definition returns the statements that replace the CREATE of a hypertable or an aggregate.
func (h *hypertable) definition(create scriptStatement) (script []scriptStatement) {
	if a := h.aggregate; a == nil {
		script = append([]scriptStatement{create}, h.setup...)
	} else {
		script = []scriptStatement{{create.object, fmt.Sprintf("%s%s (%s) WITH (timescaledb.continuous, timescaledb.create_group_indexes = false) AS %s WITH NO DATA",
			createMaterialized, a.name, a.columns, a.query)}}
	}
	if h.layout != "" {
		script = append(script, scriptStatement{create.object, setLayout(h.visible(), h.layout)})
	}
	return script
}

func setLayout(relation, layout string) string {
	return "ALTER TABLE " + relation + " SET (" + layout + ")"
}

// aggregateIndexes leaves out the index on the bucket alone, which the target creates itself.
func (p *postgresImport) aggregateIndexes() (script []scriptStatement, err error) {
	for _, h := range p.selectedHypertables() {
		if h.aggregate == nil || err != nil {
			continue
		}
		err = p.eachRow(`SELECT relname, CASE WHEN relname !~ '^_materialized_hypertable_' THEN quote_ident(relname) END,
				substring(pg_get_indexdef(indexrelid) FROM ' USING .*')
			FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE indrelid = $1::regclass ORDER BY c.oid`,
			func(r []string) {
				if r[1] == "" && r[2] == " USING btree ("+h.time+" DESC)" {
					return
				} else if h.aggregate.hidesBucket {
					r[2] = strings.ReplaceAll(r[2], h.time, hiddenBucket)
				}
				script = append(script, scriptStatement{"index " + r[0] + " of " + h.aggregate.name, "CREATE INDEX " + r[1] + " ON " + h.aggregate.name + r[2]})
			}, h.name)
	}
	return script, err
}

// reportTimescale lists what the import leaves behind whatever the target can do.
func (p *postgresImport) reportTimescale() (err error) {
	for _, h := range p.selectedHypertables() {
		err = cmp.Or(err, p.eachRow(tuning, func(r []string) {
			p.report.Changed(r[0]+" of "+h.visible(), "the target arranges its storage without this")
		}, h.id, h.name), p.eachRow(ownObjects, func(r []string) {
			p.report.Omitted(r[0], "it belongs to an internal relation of TimescaleDB; create it on the hypertable or aggregate")
		}, h.name, h.visible()))
	}
	return cmp.Or(err, p.eachRow(`SELECT 'routine ' || oid::regprocedure FROM pg_proc f WHERE oid >= 16384 AND prosrc ~ '_timescaledb_(catalog|internal|cache)'
		AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = f.oid AND deptype = 'e')`,
		func(r []string) {
			p.report.Changed(r[0], "it mentions internal objects of TimescaleDB, which the target lacks")
		}))
}

// tuning lists the settings that change no result, for the hypertable with the id $1 and the name $2.
const tuning = `SELECT what FROM _timescaledb_catalog.hypertable h, LATERAL (VALUES
		('schema and prefix of chunks', associated_schema_name <> '_timescaledb_internal' OR associated_table_prefix <> '_hyper_' || id),
		('chunk_target_size', chunk_target_size > 0),
		('attached tablespaces', EXISTS (SELECT FROM _timescaledb_catalog.tablespace WHERE hypertable_id = h.id)),
		('compress_chunk_time_interval', EXISTS (SELECT FROM _timescaledb_catalog.dimension WHERE hypertable_id = h.id AND compress_interval_length > 0)),
		('sparse indexes', EXISTS (SELECT FROM _timescaledb_catalog.compression_settings s
			WHERE relid = $2::regclass AND to_jsonb(s) -> 'index' @> '[{"source": "config"}]')),
		('chunk skipping', EXISTS (SELECT FROM _timescaledb_catalog.chunk_column_stats WHERE hypertable_id = h.id)),
		('frozen state of chunks', EXISTS (SELECT FROM _timescaledb_catalog.chunk WHERE hypertable_id = h.id AND status & 4 > 0))
	) setting (what, used) WHERE id = $1::int AND used`

// ownObjects lists what users have added to the chunks of the hypertable $1, or to itself if it stores the aggregate $2.
const ownObjects = `WITH part AS (SELECT inhrelid AS id, inhparent AS parent FROM pg_inherits WHERE inhparent = $1::regclass
		UNION ALL SELECT $1::regclass, NULL WHERE $1::regclass <> $2::regclass)
	SELECT 'index ' || indexrelid::regclass FROM part JOIN pg_index ON indrelid = id
		WHERE parent IS NOT NULL AND substring(pg_get_indexdef(indexrelid) FROM ' USING .*') NOT IN
			(SELECT substring(pg_get_indexdef(indexrelid) FROM ' USING .*') FROM pg_index WHERE indrelid = $1::regclass)
	UNION ALL SELECT format('constraint %I on %s', conname, id::regclass) FROM part JOIN pg_constraint k ON conrelid = id
		WHERE contype IN ('c', 'f') AND conname !~ '^constraint_\d+$' AND NOT EXISTS (SELECT FROM pg_constraint
			WHERE conrelid = parent AND pg_get_constraintdef(oid) IN (pg_get_constraintdef(k.oid), pg_get_constraintdef(k.oid) || ' NOT VALID'))
	UNION ALL SELECT format('trigger %I on %s', tgname, id::regclass) FROM part JOIN pg_trigger t ON tgrelid = id
		WHERE NOT tgisinternal AND tgfoid::regproc::text !~ '^_timescaledb_' AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = parent AND tgname = t.tgname)
	UNION ALL SELECT 'privileges on ' || id::regclass FROM part JOIN pg_class c ON c.oid = id JOIN pg_class whole ON whole.oid = $2::regclass
		WHERE EXISTS (SELECT grantee, privilege_type FROM aclexplode(c.relacl) WHERE grantee <> c.relowner
			EXCEPT SELECT grantee, privilege_type FROM aclexplode(whole.relacl))
	UNION ALL SELECT format('option %s of %s', unnest(reloptions), oid::regclass) FROM pg_class WHERE oid = $2::regclass AND relkind = 'v'`

// runReady runs the statements that the target accepts, again and again, and returns the others. pg_dump does not know that an
// aggregate depends on its hypertable, or that on its integer_now function, so it may have put them in the wrong order.
func (p *postgresImport) runReady(script []scriptStatement) ([]scriptStatement, error) {
	for {
		var refused []scriptStatement
		for i, s := range script {
			if n := len(refused); n > 0 && s.object != "" && refused[n-1] == script[i-1] && refused[n-1].object == s.object {
				refused = append(refused, s)
			} else if refusal, err := p.runStatement(s); err != nil {
				return nil, err
			} else if refusal != nil {
				refused = append(refused, s)
			}
		}
		if len(refused) == len(script) {
			return refused, nil
		}
		script = refused
	}
}

// announceOmissions tries the schema in a transaction that it rolls back, so that the user learns what will be missing before a long copy.
func (p *postgresImport) announceOmissions(tables []pgTable, before, after []scriptStatement) error {
	kept := p.report
	defer func() { p.report = kept }()
	p.report = report{}
	for reason, objects := range kept.omitted {
		for object := range objects {
			p.report.Omitted(object, reason)
		}
	}
	after = slices.DeleteFunc(slices.Clone(after), func(s scriptStatement) bool { return strings.HasPrefix(s.sql, "REFRESH ") })
	if err := p.rehearse(&tables, before, after); err != nil {
		return err
	}
	p.printFindings("will not be imported", p.report.omitted)
	return nil
}
