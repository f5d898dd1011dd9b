package topic

import (
	"cmp"
	"context"
	"time"

	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const pollInterval = 50 * time.Millisecond

// group is a consumer group that the current role may use.
type group struct {
	*topic
	name string
}

func findGroup(s ext.Session, args ext.Row) (g group, exists bool, err error) {
	if g.topic, err = open(s, args.Text(0)); err != nil {
		return g, false, err
	}
	if _, err := s.Run(ext.Query{SQL: "SELECT message FROM " + g.table + " LIMIT 0"}); err != nil { // checks privileges
		return g, false, err
	}
	g.name = args.Text(1)
	rows, err := s.System("SELECT owner::oid FROM datapunk_topic.groups WHERE topic = $1::oid::regclass AND name = $2 AND partition = 0", g.OID, g.name)
	if len(rows) > 0 && !g.callerIs(types.OID(rows[0].Int(0))) && !g.callerIs(g.Owner) {
		err = pgerr.Newf(pgerr.InsufficientPrivilege, "consumer group %q belongs to another role", g.name)
	}
	return g, len(rows) > 0, err
}

// joinGroup creates a missing group at the oldest message.
func joinGroup(s ext.Session, args ext.Row) (group, error) {
	g, exists, err := findGroup(s, args)
	if exists || err != nil {
		return g, err
	}
	if len(g.name) > 200 {
		return g, invalid("the name of a consumer group can have at most 200 bytes")
	}
	if _, err := s.System(`INSERT INTO datapunk_topic.groups SELECT topic, $2, partition, $3::oid, expired FROM datapunk_topic.partitions
		WHERE topic = $1::oid::regclass AND (SELECT count(*) FROM datapunk_topic.groups WHERE topic = $1::oid::regclass AND partition = 0) < $4
		ORDER BY partition ON CONFLICT DO NOTHING`, g.OID, g.name, s.User().OID, maxGroups); err != nil {
		return g, err
	}
	if g, exists, err = findGroup(s, args); !exists && err == nil {
		err = pgerr.Newf(pgerr.ProgramLimitExceeded, "a topic can have at most %d consumer groups", maxGroups)
	}
	return g, err
}

func read(s ext.Session, args ext.Row) ([]ext.Row, error) {
	limit := cmp.Or[any](args[2], int64(defaultBatch)).(int64)
	if limit < 1 || limit > maxBatch {
		return nil, invalid("max_messages must be between 1 and %d", maxBatch)
	}
	wait, _ := args[3].(time.Duration)
	deadline := s.Host().Now().Add(wait)
	g, err := joinGroup(s, args)
	if err != nil {
		return nil, err
	}
	// A group with a backlog leaves the numbering of new messages to the job.
	backlog, err := s.System(`SELECT 1 FROM datapunk_topic.groups JOIN datapunk_topic.partitions USING (topic, partition)
		WHERE topic = $1::oid::regclass AND name = $2 AND head - consumed >= $3 LIMIT 1`, g.OID, g.name, limit)
	if len(backlog) > 0 {
		if messages, _, err := g.readPartition(limit); err != nil || len(messages) > 0 {
			return messages, err
		}
	}
	for err == nil {
		if err = g.catchUp(); err != nil {
			break
		}
		messages, claimed, err := g.readPartition(limit)
		left := deadline.Sub(s.Host().Now())
		if err != nil || len(messages) > 0 || !claimed && left <= 0 {
			return messages, err
		}
		if !claimed && !s.Host().Sleep(s.Context(), min(left, pollInterval)) {
			return nil, context.Cause(s.Context())
		}
	}
	return nil, err
}

// readPartition keeps T2. It claims the free partition with unread messages that was read longest ago. Row policies may hide them all.
func (g group) readPartition(limit int64) (messages []ext.Row, claimed bool, err error) {
	rows, err := g.s.System(`SELECT partition, consumed, head FROM datapunk_topic.groups g JOIN datapunk_topic.partitions USING (topic, partition)
		WHERE topic = $1::oid::regclass AND name = $2 AND consumed < head ORDER BY last_read NULLS FIRST, partition LIMIT 1 FOR UPDATE OF g SKIP LOCKED`, g.OID, g.name)
	if len(rows) == 0 {
		return nil, false, err
	}
	var partition, from, to int64
	if err := rows[0].Scan(&partition, &from, &to); err != nil {
		return nil, false, err
	}
	var memory budget.Growth
	n, err := g.s.Run(ext.Query{Args: []any{partition, from, to, limit},
		SQL: "SELECT partition, msg_offset, key, message, published FROM " + g.table + " WHERE partition = $1 AND msg_offset > $2 AND msg_offset <= $3 ORDER BY msg_offset LIMIT $4",
		Each: func(r ext.Row) error {
			messages = append(messages, r)
			return memory.Add(len(r.Text(2)) + len(r.Text(3)))
		}})
	if err != nil {
		return nil, false, err
	}
	skippedTo := to
	if n > 0 {
		skippedTo = messages[0].Int(1) - 1
	}
	if n == limit {
		to = messages[n-1].Int(1)
	}
	rows, err = g.s.System(`UPDATE datapunk_topic.groups g SET consumed = $4, last_read = clock_timestamp() WHERE topic = $1::oid::regclass AND name = $2 AND partition = $3
		RETURNING (SELECT expired FROM datapunk_topic.partitions p WHERE p.topic = g.topic AND p.partition = g.partition)`, g.OID, g.name, partition, to)
	if err != nil {
		return nil, false, err
	}
	if lost := min(skippedTo, rows[0].Int(0)) - from; lost > 0 {
		e := pgerr.Newf(pgerr.Warning, "%d messages of partition %d expired before group %q read them", lost, partition, g.name)
		e.Severity = "WARNING"
		g.s.Notice(e)
	}
	return messages, true, nil
}

func seek(s ext.Session, args ext.Row) (any, error) {
	offset, since, partition := args[2], args[3], args[4]
	if (offset == nil) == (since == nil) {
		return nil, invalid("give either msg_offset or since")
	}
	g, err := joinGroup(s, args)
	if err == nil {
		err = maintain(s.Context(), s.Host(), s.Database().Name, g.OID, sequenceAll())
	}
	if err != nil {
		return nil, err
	}
	partitions, err := s.System(`SELECT partition, expired, head FROM datapunk_topic.partitions
		WHERE topic = $1::oid::regclass AND partition = coalesce($2::int, partition) ORDER BY 1`, g.OID, partition)
	if len(partitions) == 0 {
		return nil, cmp.Or(err, invalid("partition %d does not exist", partition))
	}
	for _, p := range partitions {
		if since != nil {
			if _, err := s.Run(ext.Query{SQL: "SELECT min(msg_offset) FROM " + g.table + " WHERE partition = $1 AND published >= $2::timestamptz",
				Args: []any{p[0], since}, Each: func(r ext.Row) error { offset = r[0]; return nil }}); err != nil {
				return nil, err
			}
		}
		if _, err := s.System(`UPDATE datapunk_topic.groups SET consumed = greatest($4, least($5, $6::bigint - 1))
			WHERE topic = $1::oid::regclass AND name = $2 AND partition = $3`, g.OID, g.name, p[0], p[1], p[2], offset); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func dropGroup(s ext.Session, args ext.Row) (any, error) {
	g, exists, err := findGroup(s, args)
	if !exists || err != nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "consumer group %q does not exist", g.name))
	}
	return s.System("DELETE FROM datapunk_topic.groups WHERE topic = $1::oid::regclass AND name = $2", g.OID, g.name)
}
