package growth

var informationByName = []string{
	"SELECT * FROM information_schema.tables WHERE table_schema = 'public' AND table_name = 'target'",
	"SELECT * FROM information_schema.columns WHERE table_schema = 'public' AND table_name = 'target'",
	"SELECT * FROM information_schema.columns WHERE table_name = 'target'",
	"SELECT * FROM information_schema.table_constraints WHERE table_name = 'target'",
	"SELECT * FROM information_schema.key_column_usage WHERE table_name = 'target'",
	"SELECT * FROM information_schema.table_privileges WHERE table_name = 'target'",
	"SELECT * FROM information_schema.sequences WHERE sequence_name = 'target_id_seq'",
	"SELECT * FROM information_schema.routines WHERE routine_name = 'routine'",
	"SELECT * FROM information_schema.schemata WHERE schema_name = 'public'",
	"SELECT * FROM pg_indexes WHERE tablename = 'target'",
	"SELECT * FROM pg_roles WHERE rolname = 'app'",
	"SELECT * FROM pg_database WHERE datname = 'postgres'",
}

var wholeInformation = []string{
	"TABLE information_schema.tables",
	"TABLE information_schema.columns",
	"TABLE information_schema.table_constraints",
	"TABLE information_schema.key_column_usage",
	"TABLE information_schema.views",
	"TABLE information_schema.schemata",
	"TABLE information_schema.applicable_roles",
	"SELECT * FROM information_schema.routines WHERE routine_schema = 'public'",
}

// rails has the shapes of Active Record's queries for a table's existence, columns, indexes, foreign keys and sequence.
var rails = []string{
	`SELECT c.relname FROM pg_class c LEFT JOIN pg_namespace n ON n.oid = c.relnamespace
	WHERE n.nspname = ANY (current_schemas(false)) AND c.relname = 'target' AND c.relkind IN ('r', 'p')`,

	`SELECT a.attname, format_type(a.atttypid, a.atttypmod), pg_get_expr(d.adbin, d.adrelid), a.attnotnull, c.collname, col_description(a.attrelid, a.attnum)
	FROM pg_attribute a LEFT JOIN pg_attrdef d ON a.attrelid = d.adrelid AND a.attnum = d.adnum LEFT JOIN pg_type t ON a.atttypid = t.oid
		LEFT JOIN pg_collation c ON a.attcollation = c.oid AND a.attcollation <> t.typcollation
	WHERE a.attrelid = '"target"'::regclass AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`,

	`SELECT DISTINCT i.relname, d.indisunique, d.indkey, pg_get_indexdef(d.indexrelid), t.oid, obj_description(i.oid, 'pg_class'), d.indisvalid
	FROM pg_class t JOIN pg_index d ON t.oid = d.indrelid JOIN pg_class i ON d.indexrelid = i.oid LEFT JOIN pg_namespace n ON n.oid = t.relnamespace
	WHERE i.relkind IN ('i', 'I') AND d.indisprimary = 'f' AND t.relname = 'target' AND n.nspname = ANY (current_schemas(false)) ORDER BY i.relname`,

	`SELECT t2.oid::regclass::text, a1.attname, a2.attname, c.conname
	FROM pg_constraint c JOIN pg_class t1 ON c.conrelid = t1.oid JOIN pg_class t2 ON c.confrelid = t2.oid
		JOIN pg_attribute a1 ON a1.attnum = c.conkey[1] AND a1.attrelid = t1.oid JOIN pg_attribute a2 ON a2.attnum = c.confkey[1] AND a2.attrelid = t2.oid
		JOIN pg_namespace t3 ON c.connamespace = t3.oid
	WHERE c.contype = 'f' AND t1.relname = 'target' AND t3.nspname = ANY (current_schemas(false)) ORDER BY c.conname`,

	`SELECT attr.attname, nsp.nspname, seq.relname FROM pg_class seq, pg_attribute attr, pg_depend dep, pg_constraint cons, pg_namespace nsp
	WHERE seq.oid = dep.objid AND seq.relkind = 'S' AND attr.attrelid = dep.refobjid AND attr.attnum = dep.refobjsubid AND attr.attrelid = cons.conrelid
		AND attr.attnum = cons.conkey[1] AND seq.relnamespace = nsp.oid AND cons.contype = 'p' AND dep.classid = 'pg_class'::regclass
		AND dep.refobjid = '"target"'::regclass`,

	`SELECT t.oid, t.typname FROM pg_type t WHERE t.typname IN ('int2', 'int4', 'int8', 'oid', 'float4', 'float8', 'numeric', 'bool')`,
}

// django has the shapes of Django's queries for a table's columns, constraints, indexes and sequences.
var django = []string{
	`SELECT a.attname, NOT (a.attnotnull OR (t.typtype = 'd' AND t.typnotnull)), pg_get_expr(ad.adbin, ad.adrelid), collname, col_description(a.attrelid, a.attnum)
	FROM pg_attribute a LEFT JOIN pg_attrdef ad ON a.attrelid = ad.adrelid AND a.attnum = ad.adnum LEFT JOIN pg_collation co ON a.attcollation = co.oid
		JOIN pg_type t ON a.atttypid = t.oid JOIN pg_class c ON a.attrelid = c.oid JOIN pg_namespace n ON c.relnamespace = n.oid
	WHERE c.relkind IN ('f', 'm', 'p', 'r', 'v') AND c.relname = 'target' AND n.nspname NOT IN ('pg_catalog', 'pg_toast') AND pg_table_is_visible(c.oid)`,

	`SELECT c.conname, array(SELECT attname FROM unnest(c.conkey) WITH ORDINALITY cols (colid, arridx) JOIN pg_attribute ca ON cols.colid = ca.attnum
			WHERE ca.attrelid = c.conrelid ORDER BY cols.arridx), c.contype,
		(SELECT fkc.relname || '.' || fka.attname FROM pg_attribute fka JOIN pg_class fkc ON fka.attrelid = fkc.oid
			WHERE fka.attrelid = c.confrelid AND fka.attnum = c.confkey[1]), cl.reloptions
	FROM pg_constraint c JOIN pg_class cl ON c.conrelid = cl.oid WHERE cl.relname = 'target' AND pg_table_is_visible(cl.oid)`,

	`SELECT indexname, array_agg(attname ORDER BY arridx), indisunique, indisprimary, amname
	FROM (SELECT c2.relname AS indexname, idx.*, attr.attname, am.amname
		FROM (SELECT * FROM pg_index i, unnest(i.indkey, i.indoption) WITH ORDINALITY koi (key, option, arridx)) idx
			LEFT JOIN pg_class c ON idx.indrelid = c.oid LEFT JOIN pg_class c2 ON idx.indexrelid = c2.oid LEFT JOIN pg_am am ON c2.relam = am.oid
			LEFT JOIN pg_attribute attr ON attr.attrelid = c.oid AND attr.attnum = idx.key
		WHERE c.relname = 'target' AND pg_table_is_visible(c.oid)) s2
	GROUP BY indexname, indisunique, indisprimary, amname`,

	`SELECT s.relname, a.attname
	FROM pg_class s JOIN pg_depend d ON d.objid = s.oid AND d.classid = 'pg_class'::regclass AND d.refclassid = 'pg_class'::regclass
		JOIN pg_attribute a ON d.refobjid = a.attrelid AND d.refobjsubid = a.attnum
		JOIN pg_class tbl ON tbl.oid = d.refobjid AND tbl.relname = 'target' AND pg_table_is_visible(tbl.oid)
	WHERE s.relkind = 'S'`,
}
