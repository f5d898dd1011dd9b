package pgroll

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/safesql"
)

// The states of a migration.
const (
	backfilling = "backfilling"
	inProgress  = "in progress"
	completed   = "complete"
	rolledBack  = "rolled back"
	failed      = "failed"
)

// maxHistory is how many migrations of a schema are remembered.
const maxHistory = 1000

// migration is an active row of pgroll.migrations.
type migration struct {
	id                                 int64
	schema, name, versionSchema, state string
	owner                              types.OID
	plan                               plan
	step                               int
	lastKey                            []string
	rows                               int64
}

// active returns the active migrations that meet a constant condition.
func active(s ext.Session, condition string, args ...any) (list []*migration, err error) {
	rows, err := s.System(`SELECT id, schema, name, version_schema, state, owner::oid, plan, step, coalesce(last_key, 'null'), rows_backfilled
		FROM pgroll.migrations WHERE plan IS NOT NULL AND `+condition, args...)
	for _, r := range rows {
		m := new(migration)
		var plan, lastKey string
		if err := r.Scan(&m.id, &m.schema, &m.name, &m.versionSchema, &m.state, &m.owner, &plan, &m.step, &lastKey, &m.rows); err != nil {
			return nil, err
		}
		if err := cmp.Or(json.Unmarshal([]byte(plan), &m.plan), json.Unmarshal([]byte(lastKey), &m.lastKey)); err != nil {
			return nil, pgerr.Newf(pgerr.DataCorrupted, "invalid plan of migration \"%s\": %v", m.name, err)
		}
		list = append(list, m)
	}
	return list, err
}

func (m *migration) save(r *runner) {
	r.catalog("UPDATE pgroll.migrations SET state = $2, step = $3, last_key = $4::jsonb, rows_backfilled = $5 WHERE id = $1",
		m.id, m.state, m.step, textutil.JSON(m.lastKey), m.rows)
}

func (m *migration) end(r *runner, state, message string) {
	r.catalog("UPDATE pgroll.migrations SET state = $2, plan = NULL, last_key = NULL, ended_at = now(), error = nullif($3, '') WHERE id = $1", m.id, state, message)
}

func start(s ext.Session, args ext.Row) (any, error) {
	d, list, err := parseMigration(args.Text(0))
	if err != nil {
		return nil, err
	}
	m, err := register(s, args.Text(1), d, args.Text(0))
	if err != nil {
		return nil, err
	}
	here, err := ext.Installation(s, "pgroll")
	if err != nil {
		return nil, err
	}
	searchPath := quote(m.schema)
	if m.schema != "public" {
		searchPath += ", public" // where extensions usually are
	}
	var settings string
	for _, name := range setting.ValueSettings {
		settings += " SET " + quote(strings.ToLower(name)) + " = " + literal(s.Setting(name))
	}
	err = withBriefLocks(s, searchPath, func(r *runner) {
		p := &planner{runner: r, m: m, settings: safesql.Unchecked(settings).String(), plan: plan{Installation: here, SearchPath: searchPath,
			BatchSize: integerSetting(s, "pgroll.batch_size"), BatchDelay: integerSetting(s, "pgroll.batch_delay")}}
		p.compile(list)
		m.plan, m.state, m.step, m.lastKey, m.rows = p.plan, backfilling, 0, nil, 0
		r.catalog("UPDATE pgroll.migrations SET plan = $2::jsonb WHERE id = $1", m.id, textutil.JSON(m.plan))
		for inline := inBranch(r) || m.isSmall(r); inline && m.state == backfilling && r.err == nil; {
			m.advance(r)
		}
	})
	if err == nil && m.state == backfilling {
		s.OnCommit(s.Host().Jobs().Reload)
		notice := pgerr.Newf(pgerr.SuccessfulCompletion, "schema \"%s\" will be created when the backfill has finished", m.versionSchema)
		notice.Severity = "NOTICE"
		s.Notice(notice.WithHint("CALL pgroll.wait() waits for that."))
	}
	return m.versionSchema, err
}

// register checks that the current role may migrate a schema now, and stores the migration.
func register(s ext.Session, schema string, d document, text string) (*migration, error) {
	r := &runner{s: s}
	m := &migration{schema: schema, owner: s.User().OID}
	for _, row := range r.catalog(`SELECT has_schema_privilege($2::oid, $1, 'CREATE'), has_database_privilege($2::oid, current_database(), 'CREATE'), rolcanlogin
			FROM pg_roles WHERE oid = $2::oid`, schema, m.owner) {
		if !row.Bool(0) || !row.Bool(1) || !row.Bool(2) {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to migrate schema \"%s\"", schema).
				WithDetail("The role needs LOGIN, and CREATE on the schema and on the database.")
		}
	}
	r.catalog("SELECT pg_advisory_xact_lock(hashtext('pgroll'), hashtext($1))", schema)
	for _, name := range r.texts("SELECT name FROM pgroll.migrations WHERE schema = $1 AND plan IS NOT NULL", schema) {
		return nil, pgerr.Newf(pgerr.ObjectInUse, "migration \"%s\" of schema \"%s\" is still active", name, schema).WithHint("Complete it, or roll it back.")
	}
	for _, row := range r.catalog("SELECT nextval('pgroll.migrations_id_seq')") {
		m.id = row.Int(0)
	}
	m.name = cmp.Or(d.Name, fmt.Sprint("v", m.id))
	if m.versionSchema = schema + "_" + cmp.Or(d.VersionSchema, m.name); len(m.versionSchema) > maxNameLength {
		return nil, pgerr.Newf(pgerr.NameTooLong, "schema name \"%s\" is too long", m.versionSchema).WithHint("Give the migration a shorter version_schema.")
	}
	if r.catalog("SELECT 1 FROM pgroll.migrations WHERE schema = $1 AND name = $2 AND state = 'complete'", schema, m.name) != nil {
		return nil, pgerr.Newf(pgerr.DuplicateObject, "migration \"%s\" has already been applied", m.name)
	}
	if r.catalog("SELECT 1 FROM pg_namespace WHERE nspname = $1", m.versionSchema) != nil {
		return nil, pgerr.Newf(pgerr.DuplicateSchema, "schema \"%s\" already exists", m.versionSchema)
	}
	r.catalog(`DELETE FROM pgroll.migrations WHERE id IN (SELECT id FROM pgroll.migrations WHERE schema = $1 ORDER BY id DESC OFFSET $2)
		AND id IS DISTINCT FROM (SELECT max(id) FROM pgroll.migrations WHERE schema = $1 AND state = 'complete')`, schema, maxHistory-1)
	r.catalog(`INSERT INTO pgroll.migrations (id, schema, name, version_schema, owner, state, migration) VALUES ($1, $2, $3, $4, $5, 'backfilling', $6::json)`,
		m.id, schema, m.name, m.versionSchema, m.owner, text)
	return m, r.err
}

// inBranch reports whether the database is a branch, where no jobs run.
func inBranch(r *runner) bool {
	snapshot, err := r.s.Catalog()
	if err != nil {
		r.fail(err)
		return false
	}
	database, ok := snapshot.Get(desc.ClassDatabase, r.s.Database().OID).(*desc.Database)
	return ok && database.Root != 0
}

// isSmall reports whether each table of the plan's steps has less than a batch of rows, so that start needs no job. A snapshot
// that is older than the locks could miss rows.
func (m *migration) isSmall(r *runner) bool {
	return !slices.ContainsFunc(m.plan.Steps, func(s step) bool {
		return r.s.Setting("transaction_isolation") != "read committed" ||
			r.query(fmt.Sprintf("SELECT 1 FROM %s OFFSET %d LIMIT 1", s.Table, m.plan.BatchSize-1)) != nil
	})
}

// finish runs fn as the owner of a schema's active migration, and returns the migration's name.
func finish(s ext.Session, schema string, check func(*migration) error, fn func(*migration, *runner)) (any, error) {
	found, err := active(s, "schema = $1", schema)
	if found == nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "schema \"%s\" has no active migration", schema))
	}
	m := found[0]
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	if !privilege.Inherits(snapshot, s.User().OID, m.owner) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of migration %s", m.name)
	}
	if err := check(m); err != nil {
		return nil, err
	}
	if found, err := active(s, "id = $1 FOR UPDATE", m.id); found == nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "migration \"%s\" has ended meanwhile", m.name))
	}
	s.OnCommit(s.Host().Jobs().Reload)
	run := func() error {
		return engine.SessionOf(s).RewriteOnline(func(begin func(), adopt func() error) error {
			return withBriefLocks(s, m.plan.SearchPath, func(r *runner) {
				begin()
				r.adopt = adopt
				fn(m, r)
			})
		})
	}
	if s.User().OID == m.owner {
		return m.name, run()
	}
	return m.name, s.As(m.owner, run)
}

// isPaused reports whether the migration is a copy of one that was backfilling elsewhere. The view pgroll.history has the same test.
func (m *migration) isPaused(here string) bool {
	return m.state == backfilling && m.plan.Installation != "" && m.plan.Installation != here
}

func resume(s ext.Session, args ext.Row) (any, error) {
	here, err := ext.Installation(s, "pgroll")
	if err != nil {
		return nil, err
	}
	return finish(s, args.Text(0), func(m *migration) error {
		if !m.isPaused(here) {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "migration \"%s\" is not paused", m.name)
		}
		return nil
	}, func(m *migration, r *runner) {
		if inBranch(r) {
			r.fail(pgerr.Unsupported("resuming a migration in a branch").WithHint("Roll it back, and start it again."))
		}
		m.plan.Installation = here
		r.catalog("UPDATE pgroll.migrations SET plan = $2::jsonb WHERE id = $1", m.id, textutil.JSON(m.plan))
	})
}

func complete(s ext.Session, args ext.Row) (any, error) {
	return finish(s, args.Text(0), func(m *migration) error {
		if m.state == backfilling {
			return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "migration \"%s\" is still backfilling", m.name).WithHint("CALL pgroll.wait() waits for it.")
		}
		return nil
	}, (*migration).complete)
}

// complete takes its locks in the order of the applications' statements: views before tables.
func (m *migration) complete(r *runner) {
	defer m.exempt(r.s)()
	for _, previous := range r.texts("SELECT version_schema FROM pgroll.migrations WHERE schema = $1 AND state = 'complete' ORDER BY id DESC LIMIT 1", m.schema) {
		if previous != m.versionSchema {
			dropVersion(r, previous)
		}
	}
	if m.plan.OnComplete != nil { // it may change anything
		dropViews(r, m.versionSchema)
	}
	for _, w := range m.plan.Swaps { // before any work, which a failed attempt would repeat
		r.exec("LOCK TABLE " + w.Table)
		checkTriggers(r, w.Table)
		w.checkDrift(r)
	}
	m.dropHelpers(r)
	r.withSettings(func() { runSwaps(r, m.plan.Swaps) }, object.FollowNames, "off") // columns are renamed for a moment
	r.exec(m.plan.Complete...)
	if m.plan.OnComplete != nil {
		r.exec(m.plan.OnComplete...)
		r.exec(viewStatements(m, loadTables(r, m.schema))...)
	}
	m.end(r, completed, "")
}

// dropHelpers drops the functions, and the triggers with them.
func (m *migration) dropHelpers(r *runner) {
	if m.plan.HasHelpers {
		r.exec("DROP SCHEMA IF EXISTS " + quote(m.helperSchema()) + " CASCADE")
	}
}

func rollback(s ext.Session, args ext.Row) (any, error) {
	return finish(s, args.Text(0), func(m *migration) error { return m.stopJob(s) }, func(m *migration, r *runner) { m.rollback(r, rolledBack, "") })
}

// stopJob ends the job's run, which may be within an index build, and keeps it from starting until the transaction ends.
func (m *migration) stopJob(s ext.Session) error {
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	extension := snapshot.Find(desc.Lookup{Class: desc.ClassExtension, Name: "pgroll"}).ID().OID
	for {
		if rows, err := s.System("SELECT pg_try_advisory_xact_lock("+jobLock+")", m.id); err != nil || rows[0].Bool(0) {
			return err
		}
		s.Host().Jobs().Cancel(ext.JobKey{Database: uint32(s.Database().OID), Extension: uint32(extension), ID: m.id})
		s.Host().Sleep(s.Context(), 10*time.Millisecond) // if the statement is cancelled, the next query fails
	}
}

func (m *migration) rollback(r *runner, state, message string) {
	defer m.exempt(r.s)()
	if r.catalog("SELECT 1 FROM pgroll.migrations WHERE id = $1 AND state = 'in progress'", m.id) != nil {
		dropVersion(r, m.versionSchema)
	}
	// The plan misses a table that was renamed under an earlier release, whose constraints would refuse all writes without the triggers.
	columns := r.texts(`SELECT format('ALTER TABLE IF EXISTS %s DROP IF EXISTS %I', tgrelid::regclass, attname)
		FROM pg_trigger JOIN pg_proc p ON p.oid = tgfoid JOIN pg_namespace n ON n.oid = pronamespace JOIN pg_attribute ON attrelid = tgrelid
		WHERE nspname = $1 AND tgname = $2 AND tgparentid = 0 AND (attname = $3 OR attname ~ ('^_pgroll_.*_' || $4 || '_[0-9]+$'))
			AND pg_has_role($5::oid, (SELECT relowner FROM pg_class WHERE oid = tgrelid), 'USAGE')`, m.helperSchema(), firstTrigger, stateColumn, m.id, m.owner)
	m.dropHelpers(r)
	for _, sql := range slices.Backward(m.plan.Rollback) {
		r.exec(sql)
	}
	r.exec(columns...)
	m.end(r, state, message)
}
