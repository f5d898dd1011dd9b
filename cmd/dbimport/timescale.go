package dbimport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// timescale describes what the extension TimescaleDB keeps in a source. The import leaves out its internal relations, and builds
// hypertables, aggregates and jobs with the target's own functions (decision 106).
type timescale struct {
	schema      string        // of the extension's functions, quoted
	hypertables []*hypertable // including those that store aggregates
	byID        map[string]*hypertable
	jobs        []timescaleJob
	internal    map[string]bool // relations, by qualified name
}

type hypertable struct {
	id, name, object string // object is the name as the comments of pg_dump have it
	time             string // the quoted column
	layout           string // the parameters of compression, or ""
	hasNow           bool   // it has an integer_now function
	setup            []scriptStatement
	chunks           []chunk
	aggregate        *aggregate // whose buckets it stores, or nil
}

// visible returns the name by which users know a hypertable.
func (h *hypertable) visible() string {
	if h.aggregate != nil {
		return h.aggregate.name
	}
	return h.name
}

// A chunk has the times from start up to end: integers, or microseconds since 1970.
type chunk struct {
	name, start, end, created string
	compressed, layout        string // the table with its compressed rows, and their parameters; or ""
}

type aggregate struct {
	name, object, query string
	columns             string // quoted
	hidesBucket         bool   // the query does not select its bucket
	realTime            bool
	source              *hypertable
	invalid             string   // a JSON array of the first and last time of each range
	keys                []string // the objects of the constraints on which the query depends
}

// oldestTimescale is the first minor version of TimescaleDB 2 with the catalog that is read here.
const oldestTimescale = 16

// readTimescale sets p.timescale if the source is a PostgreSQL with that extension.
func (p *postgresImport) readTimescale() error {
	rows, err := p.source.query("SELECT extnamespace::regnamespace, extversion FROM pg_extension WHERE extname = 'timescaledb'")
	if rows == nil || p.source.isDatapunk {
		return err
	}
	major, rest, _ := strings.Cut(rows[0][1], ".")
	if minor, _ := strconv.Atoi(firstNumber.FindString(rest)); major != "2" || minor < oldestTimescale {
		return fmt.Errorf("the source has TimescaleDB %s, but the import reads 2.%d and later versions 2\n  Run ALTER EXTENSION timescaledb UPDATE",
			rows[0][1], oldestTimescale)
	}
	p.timescale = &timescale{schema: rows[0][0], byID: map[string]*hypertable{}, internal: map[string]bool{}}
	err = inOrder(p.readHypertables, p.readDimensions, p.readChunks, p.readAggregates, p.readInternalRelations, p.readTimescaleJobs)
	switch {
	case err != nil || len(p.timescale.hypertables)+len(p.timescale.jobs) == 0:
		return err
	case p.follow || p.cutover:
		return errors.New("the hypertables and jobs of TimescaleDB cannot be followed\n  Stop the source's writers, and import without --follow")
	case !p.target.isDatapunk:
		return errors.New("the hypertables and jobs of TimescaleDB can be imported only into Datapunk")
	}
	return nil
}

// eachRow calls fn for the rows of a query on the source.
func (p *postgresImport) eachRow(sql string, fn func(row []string), args ...string) error {
	rows, err := p.source.query(sql, args...)
	for _, row := range rows {
		fn(row)
	}
	return err
}

// layoutOf is the expression for the parameters of compression in the settings s.
const layoutOf = `format('timescaledb.compress, timescaledb.segmentby = %L, timescaledb.orderby = %L',
	coalesce((SELECT string_agg(quote_ident(c), ', ' ORDER BY n) FROM unnest(s.segmentby) WITH ORDINALITY k (c, n)), ''),
	coalesce((SELECT string_agg(quote_ident(c) || CASE WHEN down THEN ' DESC' ELSE '' END ||
			CASE WHEN down = nulls_first THEN '' WHEN nulls_first THEN ' NULLS FIRST' ELSE ' NULLS LAST' END, ', ' ORDER BY n)
		FROM unnest(s.orderby, s.orderby_desc, s.orderby_nullsfirst) WITH ORDINALITY k (c, down, nulls_first, n)), ''))`

func (p *postgresImport) readHypertables() error {
	t := p.timescale
	return p.eachRow(`SELECT id, name, schema_name || '.' || table_name, CASE WHEN compression_state = 1 THEN `+layoutOf+` END
		FROM _timescaledb_catalog.hypertable CROSS JOIN format('%I.%I', schema_name, table_name) name
			LEFT JOIN _timescaledb_catalog.compression_settings s ON relid = to_regclass(name) WHERE compression_state <> 2 ORDER BY id`,
		func(r []string) {
			h := &hypertable{id: r[0], name: r[1], object: r[2], layout: r[3]}
			t.hypertables, t.byID[h.id] = append(t.hypertables, h), h
		})
}

func (p *postgresImport) readDimensions() error {
	t := p.timescale
	return p.eachRow(`SELECT hypertable_id, quote_ident(column_name),
			format('%s.%s(%L, %s%s)', $1::text, CASE WHEN num_slices IS NULL THEN 'by_range' ELSE 'by_hash' END, column_name,
				coalesce(num_slices::text, interval_length || '::bigint'), CASE WHEN partitioning_func_schema !~ '^_timescaledb_'
					THEN format(', %L', format('%I.%I', partitioning_func_schema, partitioning_func)) END),
			quote_ident(integer_now_func_schema) || '.' || quote_ident(integer_now_func)
		FROM _timescaledb_catalog.dimension ORDER BY id`,
		func(r []string) {
			h := t.byID[r[0]]
			if h == nil {
				return
			} else if h.time == "" {
				h.time = r[1]
				h.addSetup("hypertable "+h.name, t.call("create_hypertable", literal(h.name), r[2], "create_default_indexes => false"))
			} else {
				h.addSetup("dimension "+r[1]+" of "+h.name, t.call("add_dimension", literal(h.name), r[2]))
			}
			if r[3] != "" {
				h.hasNow = true
				h.addSetup("integer_now function of "+h.name, t.call("set_integer_now_func", literal(h.name), literal(r[3])))
			}
		}, t.schema)
}

func (h *hypertable) addSetup(object, sql string) {
	h.setup = append(h.setup, scriptStatement{object, sql})
}

// call returns the statement that calls a function of the extension.
func (t *timescale) call(function string, args ...string) string {
	return "SELECT * FROM " + t.schema + "." + function + "(" + strings.Join(args, ", ") + ")"
}

func (p *postgresImport) readChunks() error {
	if tiered, err := p.source.value("SELECT h.table_name FROM _timescaledb_catalog.chunk JOIN _timescaledb_catalog.hypertable h ON h.id = hypertable_id WHERE osm_chunk"); tiered != "" || err != nil {
		return cmp.Or(err, fmt.Errorf("hypertable %s has tiered chunks\n  Bring them back with untier_chunk, and call disable_tiering", tiered))
	}
	micros := func(time string) string { // an infinite time becomes an extreme of bigint
		return "least(greatest(extract(epoch FROM " + time + ") * 1000000, -9223372036854775808), 9223372036854775807)::bigint"
	}
	return p.eachRow(`SELECT c.hypertable_id, name, coalesce(range_start_integer, `+micros("range_start")+`) AS start,
			coalesce(range_end_integer, `+micros("range_end")+`), c.creation_time, compressed, CASE WHEN compressed IS NOT NULL THEN `+layoutOf+` END
		FROM _timescaledb_catalog.chunk c JOIN timescaledb_information.chunks ON (chunk_schema, chunk_name) = (c.schema_name, c.table_name)
			LEFT JOIN _timescaledb_catalog.chunk z ON z.id = c.compressed_chunk_id CROSS JOIN format('%I.%I', c.schema_name, c.table_name) name
			CROSS JOIN concat_ws('.', quote_ident(z.schema_name), quote_ident(z.table_name)) other CROSS JOIN nullif(other, '') compressed
			LEFT JOIN _timescaledb_catalog.compression_settings s ON relid IN (to_regclass(name), to_regclass(compressed))
		ORDER BY start, c.creation_time DESC, c.id`,
		func(r []string) {
			if h := p.timescale.byID[r[0]]; h != nil {
				h.chunks = append(h.chunks, chunk{r[1], r[2], r[3], r[4], r[5], r[6]})
			}
		})
}

func (p *postgresImport) readAggregates() error {
	t := p.timescale
	const entries = "SELECT lowest_modified_value, greatest_modified_value FROM _timescaledb_catalog.continuous_aggs_"
	invalid := entries + "hypertable_invalidation_log WHERE hypertable_id = raw_hypertable_id UNION " +
		entries + "materialization_invalidation_log WHERE materialization_id = mat_hypertable_id"
	if pending, err := p.source.value("SELECT to_regclass('_timescaledb_catalog.continuous_aggs_materialization_ranges')"); err != nil {
		return err
	} else if pending != "" {
		invalid += " UNION " + entries + "materialization_ranges WHERE materialization_id = mat_hypertable_id"
	}
	var partial string
	err := p.eachRow(`SELECT mat_hypertable_id, raw_hypertable_id, name, user_view_schema || '.' || user_view_name, pg_get_viewdef(direct),
			(SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = name::regclass),
			NOT EXISTS (SELECT FROM pg_attribute JOIN _timescaledb_catalog.dimension ON column_name = attname
				WHERE attrelid = name::regclass AND hypertable_id = mat_hypertable_id),
			NOT materialized_only, (SELECT coalesce(json_agg(ARRAY[first, last]), '[]') FROM (`+invalid+`) entry (first, last)),
			(SELECT string_agg(format('constraint %s.%s %s', nspname, relname, conname), E'\n') FROM pg_rewrite r
				JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = r.oid AND refclassid = 'pg_constraint'::regclass
				JOIN pg_constraint k ON k.oid = refobjid JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = relnamespace
				WHERE ev_class = direct),
			to_jsonb(a) ->> 'finalized'
		FROM _timescaledb_catalog.continuous_agg a, format('%I.%I', user_view_schema, user_view_name) name,
			to_regclass(format('%I.%I', direct_view_schema, direct_view_name)) direct`,
		func(r []string) {
			t.byID[r[0]].aggregate = &aggregate{source: t.byID[r[1]], name: r[2], object: r[3], query: strings.TrimSuffix(r[4], ";"), columns: r[5],
				hidesBucket: r[6] == "t", realTime: r[7] == "t", invalid: r[8], keys: strings.Split(r[9], "\n")}
			if r[10] == "false" {
				partial = r[2]
			}
		})
	if partial != "" {
		return fmt.Errorf("continuous aggregate %s stores partial states\n  Convert it with cagg_migrate", partial)
	}
	return err
}

func (p *postgresImport) readInternalRelations() error {
	return p.eachRow(`SELECT format('%I.%I', schema, name) FROM (
			SELECT schema_name, table_name FROM _timescaledb_catalog.chunk
			UNION ALL SELECT schema_name, table_name FROM _timescaledb_catalog.hypertable
				WHERE compression_state = 2 OR id IN (SELECT mat_hypertable_id FROM _timescaledb_catalog.continuous_agg)
			UNION ALL SELECT partial_view_schema, partial_view_name FROM _timescaledb_catalog.continuous_agg
			UNION ALL SELECT direct_view_schema, direct_view_name FROM _timescaledb_catalog.continuous_agg
			UNION ALL SELECT nspname, relname FROM pg_extension JOIN pg_class c ON c.oid = ANY (extconfig) JOIN pg_namespace n ON n.oid = relnamespace
				WHERE extname = 'timescaledb') relation (schema, name)`,
		func(r []string) { p.timescale.internal[r[0]] = true })
}

// selectedHypertables returns those that the filter leaves in. There are none without TimescaleDB.
func (p *postgresImport) selectedHypertables() (list []*hypertable) {
	if p.timescale != nil {
		for _, h := range p.timescale.hypertables {
			if !p.excluded[h.visible()] {
				list = append(list, h)
			}
		}
	}
	return list
}

// openSnapshot begins the source's transaction. Compressing or dropping a chunk hides its rows from older snapshots, so hypertables are
// locked before the snapshot is taken. Their schema is dumped before that, or pg_dump would queue behind a policy that waits for those locks.
func (p *postgresImport) openSnapshot() (err error) {
	if err := p.readSnapshot(nil); err != nil || p.check || p.selectedHypertables() == nil {
		return err
	}
	if p.scripts[0], p.scripts[1], err = p.dumpScripts(); err != nil {
		return err
	}
	names := sliceutil.Map(p.selectedHypertables(), func(h *hypertable) string { return h.name })
	return inOrder(func() error { return p.source.exec("COMMIT") }, func() error { return p.readSnapshot(names) })
}

// readSnapshot locks some hypertables, takes a snapshot and reads the catalog. It starts again if chunks have changed meanwhile.
func (p *postgresImport) readSnapshot(locked []string) (err error) {
	steps := []func() error{func() error { return p.source.exec(beginSnapshot) }, p.readTimescale, p.applyFilter}
	if locked != nil {
		lock := func() error {
			return p.source.exec("LOCK TABLE " + strings.Join(locked, ", ") + " IN ACCESS SHARE MODE")
		}
		steps = append(slices.Insert(steps, 1, lock), p.lockChunks)
	}
	for range 10 {
		if err = inOrder(steps...); err != errChunksChanged && !hasCode(err, pgerr.UndefinedTable) && !hasCode(err, pgerr.TRDeadlockDetected) {
			return err
		} else if err := p.source.exec("ROLLBACK"); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w\n  Pause the source's compression and retention policies", err)
}

var errChunksChanged = errors.New("the source's chunks keep changing")

// lockChunks also locks the tables with compressed rows, which are no children of the hypertable.
func (p *postgresImport) lockChunks() error {
	var names []string
	for _, h := range p.selectedHypertables() {
		names = append(names, h.name)
		for _, c := range h.chunks {
			if names = append(names, c.name); c.compressed != "" {
				names = append(names, c.compressed)
			}
		}
	}
	if err := p.source.exec("LOCK TABLE ONLY " + strings.Join(names, ", ONLY ") + " IN ACCESS SHARE MODE"); err != nil {
		return err
	}
	// pg_class is read in the snapshot, and the function sees the present.
	changed, err := p.source.value(`SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		JOIN json_array_elements_text($1) name ON name = format('%I.%I', nspname, relname)
		WHERE relfilenode IS DISTINCT FROM pg_relation_filenode(c.oid) LIMIT 1`, textutil.JSON(names))
	if changed != "" {
		return errChunksChanged
	}
	return err
}
