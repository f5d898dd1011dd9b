package timescaledb

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

// TimescaleDB's SQLSTATEs, which clients test for.
const notHypertable, alreadyHypertable pgerr.Code = "TS001", "TS110"

// hypertable returns the hypertable that the text of a regclass names.
func hypertable(s ext.Session, regclass string) (*desc.Relation, catalog.Snapshot, error) {
	if regclass == "" {
		return nil, nil, invalid("hypertable cannot be NULL")
	}
	r, c, err := ext.Relation(s, regclass)
	if err == nil && !partition.Automatic(r) {
		err = pgerr.Newf(notHypertable, "table \"%s\" is not a hypertable", r.Name)
	}
	return r, c, err
}

// timeSeries is hypertable that also accepts a continuous aggregate.
func timeSeries(s ext.Session, regclass string) (*desc.Relation, catalog.Snapshot, error) {
	r, c, err := hypertable(s, regclass)
	if r != nil && isAggregate(r) {
		err = nil
	}
	return r, c, err
}

// hasRows looks as the superuser, so that no policy hides a row.
func hasRows(s ext.Session, c catalog.Snapshot, r *desc.Relation) (found bool, err error) {
	if r.View != nil && r.View.Empty {
		return false, nil
	}
	err = s.As(desc.Superuser, func() error {
		rows, err := s.Run(ext.Query{SQL: safesql.Format("SELECT FROM ONLY %s LIMIT 1", ext.RelationName(c, r)).String()})
		found = rows > 0
		return err
	})
	return found, err
}

// lockOwned locks a table of the current role exclusively, and returns it as it is then.
func lockOwned(s ext.Session, c catalog.Snapshot, r *desc.Relation) (*desc.Relation, catalog.Snapshot, error) {
	if err := privilege.Relation(r).Owned(c, s.User().OID); err != nil {
		return nil, nil, err
	}
	if err := run(s, safesql.Format("LOCK TABLE ONLY %s", ext.RelationName(c, r)).String()); err != nil {
		return nil, nil, err
	}
	return ext.Relation(s, ext.QualifiedName(c, r))
}

type hypertableOptions struct {
	column, width, hashColumn   string
	schema, prefix              string // of chunks
	hashCount                   int64
	index, ifNotExists, migrate bool
}

// createHypertable converts a table, and reports whether it was not a hypertable before.
func createHypertable(s ext.Session, regclass string, o hypertableOptions) (bool, error) {
	if regclass == "" || o.column == "" {
		return false, invalid("relation and partition column cannot be NULL")
	}
	r, c, err := ext.Relation(s, regclass)
	if err == nil && !partition.Automatic(r) {
		r, c, err = lockOwned(s, c, r)
	}
	if err != nil {
		return false, err
	}
	number, column := r.Column(o.column)
	switch {
	case partition.Automatic(r) && o.ifNotExists:
		notice(s, "table \"%s\" is already a hypertable, skipping", r.Name)
		return false, nil
	case partition.Automatic(r):
		return false, pgerr.Newf(alreadyHypertable, "table \"%s\" is already a hypertable", r.Name)
	case r.Kind != desc.Table:
		return false, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table", r.Name)
	case r.Partition != nil || len(r.Children)+len(r.Parents) > 0:
		return false, pgerr.Newf(pgerr.WrongObjectType, "table \"%s\" is already partitioned", r.Name).
			WithHint("Set %s on a table that is partitioned by range.", partition.AutoParameter)
	case column == nil:
		return false, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", o.column)
	case !isTime(c.Type(column.Type)) && !isInteger(c.Type(column.Type)) && column.Type != types.OIDUUID:
		return false, invalid("invalid type for dimension \"%s\"", o.column).WithHint("Use an integer, date, timestamp or UUID column.")
	}
	placement, err := placeChunks(s, c, r, o.schema, o.prefix)
	if err != nil {
		return false, err
	}
	if !isInteger(c.Type(column.Type)) {
		o.width = cmp.Or(o.width, s.Setting(defaultInterval.Name))
	}
	table := ext.QualifiedName(c, r)
	steps := []string{
		fmt.Sprintf("ALTER TABLE %s ALTER %s SET NOT NULL", table, ext.QuoteName(o.column)),
		fmt.Sprintf("ALTER TABLE %s SET (%s = %s)", table, partition.ByParameter, ext.QuoteLiteral(o.column)),
		widthStatement(table, c.Type(column.Type), o.width),
	}
	if options := ddl.ChunkParameters(r); len(options) > 0 { // only a table that has its width can keep them
		steps = slices.Insert(steps, 0, resetStatement(c, r, options))
		steps = append(steps, setStatement(c, r, options))
	}
	steps = append(steps, placement...)
	if o.index && !slices.ContainsFunc(r.Indexes, func(oid types.OID) bool { return c.Relation(oid).Index.Keys[0].Column == number }) {
		steps = append(steps, fmt.Sprintf("CREATE INDEX ON %s (%s DESC)", table, ext.QuoteName(o.column)))
	}
	if o.hashColumn != "" {
		hash := []string{partition.HashColumnParameter + "=" + o.hashColumn, fmt.Sprint(partition.HashCountParameter, "=", o.hashCount)}
		steps = append(steps, safesql.Format("ALTER TABLE %s SET (%s)", ext.RelationName(c, r), safesql.Options(hash)).String())
		if o.index {
			steps = append(steps, fmt.Sprintf("CREATE INDEX ON %s (%s, %s DESC)", table, ext.QuoteName(o.hashColumn), ext.QuoteName(o.column)))
		}
	}
	switch found, err := hasRows(s, c, r); {
	case err != nil:
		return false, err
	case !found:
		return true, run(s, steps...)
	case !o.migrate:
		return false, pgerr.Newf(pgerr.FeatureNotSupported, "table \"%s\" is not empty", r.Name).WithHint("Pass migrate_data => true to move its rows into chunks.")
	}
	return true, migrate(s, c, r, steps)
}

// migrate sets a table's rows aside, runs the steps of the conversion, and inserts them again without firing the user's triggers.
// The superuser takes the copy, so that no policy or mask applies.
func migrate(s ext.Session, c catalog.Snapshot, r *desc.Relation, steps []string) error {
	if !strings.HasPrefix(s.Setting("transaction_isolation"), "read ") {
		return pgerr.Unsupported("migrate_data at an isolation level above READ COMMITTED")
	}
	if len(r.Rules)+len(r.References) > 0 {
		return pgerr.Unsupported("migrate_data for a table that has rules or is referenced by a foreign key")
	}
	var names, suspend, resume []string
	for _, column := range r.Columns {
		if !column.Dropped && !column.Generated {
			names = append(names, ext.QuoteName(column.Name))
		}
	}
	table, columns, aside := ext.QualifiedName(c, r), strings.Join(names, ", "), fmt.Sprint(internalSchema, ".migration_", r.OID)
	toggle := func(off, on, what string) {
		suspend, resume = append(suspend, "ALTER TABLE "+table+off+what), append(resume, "ALTER TABLE "+table+on+what)
	}
	for _, oid := range r.Triggers {
		if t := c.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); t.Enabled != 'D' {
			toggle(" DISABLE", " ENABLE"+map[byte]string{'A': " ALWAYS", 'R': " REPLICA"}[t.Enabled], " TRIGGER "+ext.QuoteName(t.Name))
		}
	}
	if r.Forced {
		toggle(" NO", "", " FORCE ROW LEVEL SECURITY")
	}
	if err := s.As(desc.Superuser, func() error {
		return run(s, "CREATE UNLOGGED TABLE "+aside+" AS SELECT "+columns+" FROM "+table, "ALTER TABLE "+aside+" OWNER TO "+ext.QuoteName(c.Role(r.Owner).Name))
	}); err != nil {
		return err
	}
	if err := run(s, slices.Concat(suspend, []string{"TRUNCATE " + table}, steps)...); err != nil {
		return err
	}
	if err := runAs(s, r.Owner, "INSERT INTO "+table+" ("+columns+") OVERRIDING SYSTEM VALUE TABLE "+aside); err != nil {
		return err
	}
	return run(s, append(resume, "DROP TABLE "+aside)...)
}

// widthStatement returns the statement that sets a chunk interval, or the default one. For times, a number means microseconds.
func widthStatement(table string, key *types.Type, width string) string {
	if micros, err := strconv.ParseInt(width, 10, 64); err == nil && !isInteger(key) {
		if width += " microseconds"; micros%day == 0 {
			width = fmt.Sprint(micros/day, " days")
		}
	}
	width = cmp.Or(width, map[*types.Type]string{types.Int2: "10000", types.Int4: "100000", types.Int8: "1000000"}[key], "7 days")
	return fmt.Sprintf("ALTER TABLE %s SET (%s = %s)", table, partition.AutoParameter, ext.QuoteLiteral(width))
}

func keyType(r *desc.Relation) *types.Type { return types.Builtin(r.Partition.Keys[0].Type) }

func setChunkInterval(s ext.Session, regclass, width string) error {
	if width == "" {
		return invalid("interval cannot be NULL")
	}
	r, c, err := timeSeries(s, regclass)
	if err != nil {
		return err
	} else if isAggregate(r) {
		return pgerr.Unsupported("a chunk interval for a continuous aggregate")
	}
	return run(s, widthStatement(ext.QualifiedName(c, r), keyType(r), width))
}

// addDefaultPolicy gives a table that is declared as a columnstore the policy that compresses its chunks after one chunk interval.
func addDefaultPolicy(s ext.Session, regclass string) error {
	r, c, err := hypertable(s, regclass)
	if err != nil || r.Persistence == desc.Temp || partition.Parameter(r.Options, partition.CompressibleParameter) == "off" {
		return err
	}
	if owner := c.Role(r.Owner); !owner.Login {
		warn(s, pgerr.Newf(pgerr.Warning, "the columnstore policy of \"%s\" does not run while its owner \"%s\" cannot log in", r.Name, owner.Name))
	}
	_, err = s.System(`INSERT INTO _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, owner, scheduled, initial_start, relation, config, is_default)
		VALUES ('Columnstore Policy', '1 day', '_timescaledb_functions', 'policy_compression', $1::oid, true, now() + '1 day', $2::oid,
			jsonb_build_object('compress_after', _timescaledb_functions.age($3::text)), true)`, r.Owner, r.OID, partition.Parameter(r.Options, partition.AutoParameter))
	return err
}
