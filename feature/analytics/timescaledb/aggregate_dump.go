package timescaledb

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// pg_dump writes no rows of a materialized view. The dump condition of the table dumped_buckets therefore adds those of continuous
// aggregates, with their states. A restore diverts them to restored_buckets, where the view's first REFRESH finds them. Those that
// arrive after it are loaded at once.

// dumpState returns the state of an aggregate in the transaction's snapshot, with the queue folded in.
func dumpState(s ext.Session, args ext.Row) (any, error) {
	view, c, err := aggregateByOID(s, types.OID(args.Int(0)))
	if err != nil || !view.Windowed() || catalog.InvalidationLog(c, view.OID) == nil {
		return nil, err
	}
	if may, _, _ := s.Env().Names.Has(s.User().OID, "table", view.OID, 0, "SELECT"); !may {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for materialized view %s", view.Name)
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return nil, err
	}
	log := logOf(s, c, view)
	state, queue, err := log.Read()
	if err != nil {
		return nil, err
	}
	unlogged, _, err := a.advanceWatch(s, log, state.Watch)
	if err != nil {
		return nil, err
	}
	queue.Ranges, state.Watch, state.Error, state.Awaited = queue.Ranges.Union(unlogged...), invalidation.Watch{}, "", nil
	a.fold(s, &state, queue)
	text, err := json.Marshal(state)
	return string(text), err
}

// keepDiverting enables the trigger of dumped_buckets again, since pg_restore --disable-triggers would lose the buckets.
func keepDiverting(s ext.Session, c *ext.DDLCommand) error {
	schema, ok := c.After.Find(desc.Lookup{Class: desc.ClassSchema, Name: "_timescaledb_config"}).(*desc.Schema)
	if !ok || c.Tag != "ALTER TABLE" {
		return nil
	}
	table := c.After.RelationNamed(schema.OID, "dumped_buckets")
	for i := 0; table != nil && i < len(table.Triggers); i++ {
		if t := c.After.Get(desc.ClassTrigger, table.Triggers[i]).(*desc.TriggerDef); t.Name == "restore" && t.Enabled != 'A' {
			return s.As(table.Owner, func() error {
				return run(s, "ALTER TABLE _timescaledb_config.dumped_buckets ENABLE ALWAYS TRIGGER restore")
			})
		}
	}
	return nil
}

// divertBuckets is the trigger of dumped_buckets.
func divertBuckets(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	} else if len(f.New) != 3 {
		return nil, invalid("\"%s\" is not the table of dumped buckets", f.Table)
	}
	row := ext.RowOf(env.Format, f.New, 0)
	switch view, admitted, err := admitBuckets(s, row.Text(0), row[1] != nil); {
	case !admitted || err != nil:
		return nil, err
	case view == nil || view.View.Empty:
		return nil, storeBuckets(s, row)
	case row[1] != nil:
		return nil, withRefresher(s, view.OID, func(r *refresher) error { return r.beginLateRestore(row.Text(1)) })
	default:
		return nil, withRefresher(s, view.OID, func(r *refresher) error { return r.restoreLate(row.Text(2)) })
	}
}

// beginLateRestore gives a populated aggregate the state of a dump, and removes its buckets if it can compute them again.
func (r *refresher) beginLateRestore(state string) error {
	stored, err := r.storedWithin(r.s, r.c, partition.AllKeys)
	if err != nil {
		return err
	} else if stored != nil && (!r.view.FollowsCommits() || r.dropped() != nil || r.state.Deleted != nil) {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot restore the buckets of continuous aggregate \"%s\", which has others", r.view.Name).
			WithHint("Truncate it first.")
	}
	awaited := r.state.Awaited
	if err := r.loadState(state); err != nil {
		return err
	}
	r.invalidatePresent(awaited)
	return r.addDropped(r.s, awaited...)
}

// invalidatePresent marks the times that have chunks, since the source may have rows that a dump lacks.
func (r *refresher) invalidatePresent(dropped partition.Ranges) {
	present := r.outward(r.rawTimes(r.s, r.c)).Minus(r.outward(dropped)).Minus(r.state.Deleted)
	if r.state.Invalid = r.state.Invalid.Union(present...); r.view.FollowsCommits() {
		r.state.Due = r.state.Due.Union(present...)
	}
}

// restoreLate inserts dumped rows. Buckets in times without chunks count as those of dropped chunks.
func (r *refresher) restoreLate(batch string) error {
	if err := r.insertDumped(batch); err != nil || !partition.Automatic(r.source) {
		return err
	}
	stored, err := r.stored(allTimes.Minus(r.outward(r.rawTimes(r.s, r.c).Union(r.dropped()...))))
	if err != nil {
		return err
	}
	return r.addDropped(r.s, stored...)
}

// loadState replaces the state by that of a dump, and removes all buckets.
func (r *refresher) loadState(text string) error {
	r.state = invalidation.State{Watch: r.state.Watch}
	if json.Unmarshal([]byte(text), &r.state) != nil {
		return pgerr.Newf(pgerr.DataCorrupted, "the restored state of continuous aggregate \"%s\" is invalid", r.view.Name)
	}
	_, err := r.remove(allTimes[0])
	return err
}

var maxRestoreSize = ext.Setting{Name: "timescaledb.max_restore_size", Kind: "integer", Default: "1048576", Unit: "kB", Min: 1, Max: math.MaxInt32, Context: "superuser",
	About: "Limits the dumped buckets of one continuous aggregate that a role other than a superuser restores."}

// storeBuckets adds a row of a dump to restored_buckets, with the size of the role's rows for its view so far.
func storeBuckets(s ext.Session, row ext.Row) error {
	const rowOverhead = 100
	size := int64(rowOverhead + len(row.Text(0)) + len(row.Text(1)) + len(row.Text(2)))
	if row[1] == nil {
		last, err := s.System("SELECT total_bytes FROM _timescaledb_config.restored_buckets WHERE view = $1 AND restorer = $2::oid ORDER BY view DESC, id DESC LIMIT 1", row[0], s.User().OID)
		if last == nil || err != nil { // populate ignores rows without a state
			return err
		}
		size += last[0].Int(0)
	}
	if limit, err := strconv.ParseInt(s.Setting(maxRestoreSize.Name), 10, 64); err != nil {
		return err
	} else if size > limit<<10 && !s.Superuser() {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "the dumped buckets of %s exceed %s", row.Text(0), maxRestoreSize.Name).
			WithHint("Have a superuser raise that setting or restore the dump.")
	}
	_, err := s.System("INSERT INTO _timescaledb_config.restored_buckets (view, state, buckets, restorer, total_bytes) VALUES ($1, $2, $3, $4::oid, $5)", row[0], row[1], row[2], s.User().OID, size)
	return err
}

// maxAwaitedViews is how many aggregates that do not exist yet a role may be restoring.
const maxAwaitedViews = 100

// admitBuckets checks that the current role may restore an aggregate, and returns it if it exists. A dump creates some views
// after the data, so for a missing one it is enough that the role could create it; populate checks the role again.
// The first row of an aggregate removes those of the role's earlier attempt, and all that have waited for a week.
func admitBuckets(s ext.Session, name string, first bool) (view *desc.Relation, admitted bool, _ error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, false, err
	}
	parts, err := s.System("SELECT p[1], p[2] FROM parse_ident($1) p WHERE cardinality(p) = 2", name)
	if err != nil {
		return nil, false, err
	} else if parts == nil {
		return nil, false, invalid("\"%s\" is not the qualified name of a continuous aggregate", name)
	}
	schema, exists := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: parts[0].Text(0)}).(*desc.Schema)
	role := s.User().OID
	if exists {
		view = c.RelationNamed(schema.OID, parts[0].Text(1))
	}
	switch {
	case !exists: // it was left out of the dump
		return nil, false, nil
	case view == nil:
		err = privilege.Schema(schema).Allows(c, role, desc.Create)
	default:
		err = privilege.MayMaintain(c, role, view)
	}
	if err != nil {
		return nil, false, err
	} else if view != nil && !view.Windowed() {
		return nil, false, pgerr.Newf(pgerr.WrongObjectType, "cannot restore the buckets of %s, which is not a continuous aggregate", name)
	}
	if first {
		if _, err := s.System("DELETE FROM _timescaledb_config.restored_buckets WHERE view = $1 AND restorer = $2::oid OR added < now() - interval '7 days'", name, role); err != nil {
			return nil, false, err
		}
	}
	if !first || view != nil {
		return view, true, nil
	}
	awaited, err := s.System(`SELECT count(*) FROM _timescaledb_config.restored_buckets WHERE restorer = $1::oid AND state IS NOT NULL
		AND NOT EXISTS (SELECT FROM pg_matviews WHERE format('%I.%I', schemaname, matviewname) = view)`, role)
	if err == nil && awaited[0].Int(0) >= maxAwaitedViews {
		err = pgerr.Newf(pgerr.ProgramLimitExceeded, "cannot restore the buckets of more than %d continuous aggregates that do not exist yet", maxAwaitedViews)
	}
	return nil, err == nil, err
}

// populate makes an aggregate readable. It is empty unless a restore has brought its rows. It reports whether these are current.
func populate(s ext.Session, view *desc.Relation) (restored bool, _ error) {
	if err := setPopulated(s, view, true); err != nil {
		return false, err
	}
	err := withRefresher(s, view.OID, func(r *refresher) error {
		for id := int64(0); ; {
			rows, err := s.System(`SELECT id, state, buckets FROM _timescaledb_config.restored_buckets b WHERE view = $1 AND id > $2
				AND (restorer = $3::oid OR EXISTS (SELECT FROM pg_roles WHERE oid = restorer AND pg_has_role(oid, $4::oid, 'USAGE'))) ORDER BY view, id LIMIT 1`,
				ext.QualifiedName(r.c, r.view), id, s.User().OID, r.view.Owner)
			if err != nil {
				return err
			} else if rows == nil {
				break
			}
			if id = rows[0].Int(0); rows[0][1] != nil { // the rows of a dump follow its state, and replace those of an earlier attempt
				restored, err = true, r.loadState(rows[0].Text(1))
			} else if restored {
				err = r.insertDumped(rows[0].Text(2))
			}
			if err != nil {
				return err
			}
		}
		if _, err := s.System("DELETE FROM _timescaledb_config.restored_buckets WHERE view = $1", ext.QualifiedName(r.c, r.view)); err != nil {
			return err
		}
		if restored {
			if restored = s.Setting("check_function_bodies") == "off"; !restored { // the restore has ended, and no later write was recorded
				r.invalidatePresent(r.dropped())
			}
			return nil
		}
		if r.state.Awaited = r.dropped(); r.state.Awaited != nil { // as after a dump of the schema
			warn(s, pgerr.Newf(pgerr.Warning, "continuous aggregate \"%s\" was restored without the buckets of its dropped chunks", view.Name))
		}
		return r.forgetDropped(s, allTimes)
	})
	return restored, err
}

// insertDumped inserts an array of rows. If the bucket column is hidden, they have one bucket, whose text precedes the array.
func (r *refresher) insertDumped(batch string) error {
	name := ext.RelationName(r.c, r.view)
	q := ext.Query{SQL: safesql.Format("INSERT INTO %s SELECT * FROM unnest($1::%s[])", name, name).String(), Args: []any{batch}}
	if r.hidden {
		bucket, rows, _ := strings.Cut(batch, "{")
		q.SQL = safesql.Format("INSERT INTO %s (%s) SELECT *, %s FROM unnest($1::%s[])", name, r.columnList(), safesql.Literal(bucket), name).String()
		q.Args[0] = "{" + rows
	}
	_, err := maintainer(r.s).Materialize(r.view, nil, q)
	return err
}
