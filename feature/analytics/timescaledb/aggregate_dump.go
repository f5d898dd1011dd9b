package timescaledb

import (
	"encoding/json"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// pg_dump writes no rows of a materialized view. The dump condition of the table dumped_buckets therefore adds those of windowed
// aggregates, with their states. A restore diverts them to restored_buckets, where the view's first REFRESH finds them.

// dumpState returns the state of a windowed aggregate in the transaction's snapshot, with the queue folded in.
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
	state, queue, err := logOf(s, c, view).Read()
	if err != nil {
		return nil, err
	}
	changed := a.outward(queue.Ranges)
	state.Invalid, state.Error = state.Invalid.Union(changed...), ""
	if scheduled, err := hasRefreshPolicy(s, view); err != nil {
		return nil, err
	} else if !scheduled {
		state.Due = state.Due.Union(changed.Intersect(state.Covered)...)
	}
	text, err := json.Marshal(state)
	return string(text), err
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
	// An aggregate may not exist yet, so the role is checked when its rows are used.
	_, err = s.System("INSERT INTO _timescaledb_config.restored_buckets (view, state, buckets, restorer) VALUES ($1, $2, $3, $4::oid)", row[0], row[1], row[2], s.User().OID)
	return nil, err
}

// populate makes a windowed aggregate readable. It is empty unless a restore has brought its rows, which populate reports.
func populate(s ext.Session, view *desc.Relation) (restored bool, _ error) {
	if err := setPopulated(s, view, true); err != nil {
		return false, err
	}
	err := withRefresher(s, view.OID, func(r *refresher) error {
		name := ext.RelationName(r.c, r.view)
		insert := safesql.Format("INSERT INTO %s SELECT * FROM unnest($1::%s[])", name, name).String()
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
				r.state, restored = invalidation.State{}, true
				if json.Unmarshal([]byte(rows[0].Text(1)), &r.state) != nil {
					return pgerr.Newf(pgerr.DataCorrupted, "the restored state of continuous aggregate \"%s\" is invalid", view.Name)
				}
				_, err = r.remove(allTimes[0])
			} else if restored {
				_, err = maintainer(s).Materialize(r.view, nil, ext.Query{SQL: insert, Args: rows[0][2:]})
			}
			if err != nil {
				return err
			}
		}
		if _, err := s.System("DELETE FROM _timescaledb_config.restored_buckets WHERE view = $1", ext.QualifiedName(r.c, r.view)); restored || err != nil {
			return err
		}
		if r.dropped() != nil { // as after a dump of the schema
			warn(s, pgerr.Newf(pgerr.Warning, "continuous aggregate \"%s\" was restored without the buckets of its dropped chunks", view.Name))
		}
		return r.forgetDropped(s, r.c, allTimes)
	})
	return restored, err
}
