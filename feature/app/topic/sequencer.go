package topic

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var maintenanceSchedule = ext.Every(10 * time.Second)

// maintain repeats fn, each time in a transaction of its own, while that reports more work. The lock timeout matters when a consumer
// waits for this, since the deadlock detector does not know of that wait.
func maintain(ctx context.Context, h ext.Host, database string, table types.OID, fn func(*topic) (more bool, err error)) error {
	conn, err := ext.ConnectMaintainer(ctx, h, ext.Login{Database: database, Application: extension}, table, "lock_timeout=2s")
	if err == nil {
		defer conn.Close()
	}
	for more := true; more && err == nil; {
		err = conn.Do(ctx, func(s ext.Session) error {
			t, err := open(s, fmt.Sprint(table))
			if err == nil {
				more, err = fn(t)
			}
			return err
		})
	}
	if pgerr.Is(err, pgerr.UndefinedTable) || pgerr.Is(err, pgerr.LockNotAvailable) { // uncommitted, dropped or busy
		return nil
	}
	return err
}

// pending returns the IDs of the first messages without an offset.
func (t *topic) pending(limit int) (ids []int64, err error) {
	err = t.s.As(t.Owner, func() error {
		_, err := t.s.Run(ext.Query{SQL: fmt.Sprintf("SELECT id FROM %s WHERE msg_offset IS NULL ORDER BY %s LIMIT %d", t.table, pendingOrder, limit),
			Unforced: true, Each: func(r ext.Row) error { ids = append(ids, r.Int(0)); return nil }})
		return err
	})
	return ids, err
}

// catchUp numbers a batch of committed messages for a consumer.
func (t *topic) catchUp() error {
	if ids, err := t.pending(1); len(ids) == 0 {
		return err
	}
	return maintain(t.s.Context(), t.s.Host(), t.s.Database().Name, t.OID, func(other *topic) (bool, error) {
		ids, err := other.pending(maxBatch)
		if len(ids) == 0 {
			return false, err
		}
		return false, other.sequence(ids)
	})
}

// sequenceAll returns a function for maintain. A search for pending messages passes the dead index entries of recently numbered ones,
// so one search serves many batches. Resuming after the last ID instead could reorder the messages of a transaction that commits late.
func sequenceAll() func(*topic) (bool, error) {
	var ids []int64
	limit, truncated := maxBatch, false
	return func(t *topic) (more bool, err error) {
		if len(ids) == 0 {
			if ids, err = t.pending(limit); err != nil || len(ids) == 0 {
				return false, err
			}
			limit, truncated = 100*maxBatch, len(ids) == limit
		}
		batch := ids[:min(len(ids), maxBatch)]
		ids = ids[len(batch):]
		return len(ids) > 0 || truncated, t.sequence(batch)
	}
}

// sequence keeps T1 for those of the messages that still have no offset. Messages with the same key go to the same partition, and the
// others round-robin.
func (t *topic) sequence(ids []int64) error {
	heads, err := t.s.System(`SELECT array_agg(head ORDER BY partition), count(*)
		FROM (SELECT * FROM datapunk_topic.partitions WHERE topic = $1::oid::regclass ORDER BY partition FOR UPDATE) p`, t.OID)
	if err != nil {
		return err
	}
	list, _ := json.Marshal(ids) // cannot fail for integers
	// IS NULL, unlike num_nulls, would let stale statistics choose a scan of all pending messages.
	numbered, err := t.asOwner(fmt.Sprintf(`WITH pending AS (
			SELECT id, (coalesce(hashtext(key), id) & 2147483647) %% $2 AS p FROM %[1]s WHERE id = ANY ($3::bigint[]) AND num_nulls(msg_offset) = 1),
		numbered AS (UPDATE %[1]s t SET partition = n.p, msg_offset = ($1::bigint[])[n.p + 1] + n.k
			FROM (SELECT *, row_number() OVER (PARTITION BY p ORDER BY id) AS k FROM pending) n
			WHERE t.id = n.id RETURNING partition, msg_offset)
		SELECT partition, max(msg_offset) FROM numbered GROUP BY 1`, t.table), heads[0][0], heads[0][1], "{"+string(list[1:len(list)-1])+"}")
	for _, p := range numbered {
		if err == nil {
			_, err = t.s.System("UPDATE datapunk_topic.partitions SET head = $3 WHERE topic = $1::oid::regclass AND partition = $2", t.OID, p[0], p[1])
		}
	}
	return err
}

// expire deletes a batch from the beginning of a partition, whether or not all groups have read it.
func (t *topic) expire(partition int64) (more bool, err error) {
	limits, err := t.s.System(`SELECT head - max_messages, now() - retention, head
		FROM datapunk_topic.partitions JOIN datapunk_topic.topics USING (topic) WHERE topic = $1::oid::regclass AND partition = $2`, t.OID, partition)
	if len(limits) == 0 {
		return false, err
	}
	// Only deleted rows move the mark, since a restore may load the offsets before the messages.
	deleted, err := t.asOwner(fmt.Sprintf(`WITH deleted AS (DELETE FROM %[1]s WHERE id = ANY (ARRAY(
			SELECT id FROM %[1]s WHERE partition = $1 AND msg_offset <= least($4, (
				SELECT msg_offset - 1 FROM %[1]s WHERE partition = $1 AND msg_offset > $2 AND published >= $3 ORDER BY msg_offset LIMIT 1))
			ORDER BY msg_offset LIMIT $5)) RETURNING msg_offset)
		SELECT max(msg_offset), count(*) = $5 FROM deleted HAVING count(*) > 0`, t.table), partition, limits[0][0], limits[0][1], limits[0][2], 10*maxBatch)
	if len(deleted) == 0 {
		return false, err
	}
	_, err = t.s.System("UPDATE datapunk_topic.partitions SET expired = greatest(expired, $3) WHERE topic = $1::oid::regclass AND partition = $2", t.OID, partition, deleted[0][0])
	return deleted[0].Bool(1), err
}

// listJobs also forgets the topics whose tables were dropped.
func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: extension}, func(s ext.Session) error {
		rows, err := s.System("SELECT topic::oid, count(*) FROM datapunk_topic.partitions JOIN datapunk_topic.topics USING (topic) GROUP BY 1")
		if err != nil {
			return err
		}
		latest, err := h.Catalog(database) // after the query, so it has all tables that still exist
		for i := 0; err == nil && i < len(rows); i++ {
			if r := latest.Relation(types.OID(rows[i].Int(0))); r != nil {
				jobs = append(jobs, ext.Job{ID: int64(r.OID), Name: ext.QualifiedName(latest, r), Owner: latest.Role(r.Owner).Name, Schedule: maintenanceSchedule,
					Overlap: ext.OverlapSkip, Run: maintenance(h, database, r.OID, rows[i].Int(1))})
			}
		}
		return err
	})
	return jobs, err
}

func maintenance(h ext.Host, database string, table types.OID, partitions int64) func(context.Context, ext.JobRun) (string, error) {
	return func(ctx context.Context, _ ext.JobRun) (string, error) {
		err := maintain(ctx, h, database, table, sequenceAll())
		for p := int64(0); err == nil && p < partitions; p++ {
			err = maintain(ctx, h, database, table, func(t *topic) (bool, error) { return t.expire(p) })
		}
		return "", err
	}
}
