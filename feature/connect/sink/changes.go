package sink

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

const tracking = "name IS NULL AND source = $1::oid"

func track(s ext.Session, args ext.Row) (any, error) {
	table, _, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	retain := 24 * time.Hour
	if given, ok := args[1].(ext.Interval); ok {
		retain = given.Duration(31)
	}
	found, err := list(s, tracking, table.OID)
	switch {
	case retain < 0:
		return nil, invalid("retain must not be negative")
	case err != nil || found == nil && retain == 0:
		return nil, err
	case found == nil:
		return nil, (&sink{source: table.OID, schedule: retain}).insert(s)
	}
	if err := found[0].mayManage(s); err != nil {
		return nil, err
	}
	if retain == 0 {
		return s.System("DELETE FROM datapunk_sink.sinks WHERE id = $1", found[0].id)
	}
	return s.System("UPDATE datapunk_sink.sinks SET schedule = $2, version = version + 1 WHERE id = $1", found[0].id, retain)
}

// startTracking answers the first call of datapunk.changes for a table.
func startTracking(s ext.Session, args ext.Row) error {
	if may, _, _ := s.Env().Names.Has(s.User().OID, "function", trackFunction, 0, "EXECUTE"); !may || args[1] != nil {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the changes of %s are not tracked", args.Text(0)).WithHint("Call datapunk.track_changes first.")
	}
	_, err := track(s, ext.Row{args[0], nil})
	if err == nil {
		e := pgerr.Newf(pgerr.SuccessfulCompletion, "the changes of %s are tracked from now on, and retained for 1 day", args.Text(0))
		e.Severity = "NOTICE"
		s.Notice(e)
	}
	return err
}

var operations = map[byte]string{'I': "INSERT", 'U': "UPDATE", 'D': "DELETE", 'T': "TRUNCATE"}

var partitionOperations = map[byte]string{'I': "ATTACH PARTITION", 'D': "DETACH PARTITION", 'T': "TRUNCATE PARTITION"}

func changes(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	table, _, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	table, snapshot, err := readable(s, table.OID)
	if err != nil {
		return nil, err
	}
	p := protectionOf(s, snapshot, table)
	if p.vault, err = secret.RowsOf(s); err != nil {
		return nil, err
	} else if err := p.audit(s); err != nil {
		return nil, err
	}
	if s.Env().Activity.IsFollower() {
		return nil, pgerr.Unsupported("datapunk.changes on a follower")
	}
	found, err := list(s, tracking, table.OID)
	if err != nil {
		return nil, err
	} else if found == nil {
		return nil, startTracking(s, args)
	}
	for { // the job may have advanced the slot since the statement's snapshot
		k := found[0]
		if rows, err = k.readChanges(s, p, args); errors.Is(err, kv.ErrGone) {
			err = errLost()
		} else if !pgerr.Is(err, errLost().Code) {
			return rows, err
		}
		failure := ext.WithSession(s.Context(), s.Host(), launcher(s.Database().Name), func(latest ext.Session) (err error) {
			found, err = list(latest, "id = $1 AND position > $2", k.id, k.position)
			return err
		})
		if failure != nil || found == nil {
			return nil, cmp.Or(failure, err)
		}
	}
}

func (k *sink) readChanges(s ext.Session, p protection, args ext.Row) (rows []ext.Row, err error) {
	from, err := k.startOf(s, args)
	if err != nil {
		return nil, err
	}
	var memory budget.Growth
	values := newEncoder(s, false)
	add := func(c *ext.Change, operation, before, after string) error {
		rows = append(rows, ext.Row{fmt.Sprintf("%X/%X", c.End>>32, uint32(c.End)), c.XID, c.Time, operation, ext.NullIf(before, "null"), ext.NullIf(after, "null")})
		return cmp.Or(values.err, memory.Add(300+len(before)+len(after)))
	}
	_, err = s.ReadChanges(ext.ChangeReader{Table: k.source, From: uint64(from),
		Committed: func(uint64, time.Time) bool {
			return args[2] == nil || len(rows) == 0 || int64(len(rows)) < args.Int(2)
		},
		Partition: func(c *ext.Change, name string) error {
			text, err := json.Marshal(map[string]string{"partition": name})
			if c.Op == 'I' {
				return cmp.Or(err, add(c, partitionOperations[c.Op], "null", string(text)))
			}
			return cmp.Or(err, add(c, partitionOperations[c.Op], string(text), "null"))
		},
		Each: func(c *ext.Change) error {
			if c.Op == gapOp {
				return errGap().WithHint("Stop and restart datapunk.track_changes, and read the table again.")
			}
			p.apply(c)
			before, after := string(values.row(nil, c.Relation, c.Old, nil)), string(values.row(nil, c.Relation, c.New, nil))
			return add(c, operations[c.Op], before, after)
		}})
	return rows, err
}

// startOf returns the position from which datapunk.changes reads. A position before the retained ones is valid if no change of the
// table has expired since.
func (k *sink) startOf(s ext.Session, args ext.Row) (int64, error) {
	since := k.position
	if args[1] != nil {
		var high, low int64
		if _, err := fmt.Sscanf(args.Text(1), "%X/%X", &high, &low); err != nil {
			return 0, err
		}
		since = high<<32 | low
		if rows, err := s.System("SELECT 1 WHERE $1::pg_lsn <= pg_current_wal_lsn()", args.Text(1)); rows == nil {
			return 0, cmp.Or[error](err, invalid("position %s is beyond the last commit", args.Text(1)))
		}
	}
	if kept, err := k.retained(s, k.position); !kept || since < k.expired {
		return 0, cmp.Or[error](err, errLost().WithHint("Read the table again. If the slot was lost, stop and restart datapunk.track_changes."))
	}
	return max(since, k.position), nil
}

// expire returns the position before which a tracked table's changes are older than its retention.
func (k *sink) expire(s ext.Session) (position uint64, err error) {
	cutoff, old := s.Host().Now().Add(-k.schedule), true
	each := func(c *ext.Change) error {
		if old = c.Time.Before(cutoff); !old {
			return errRecent
		}
		k.expired = int64(c.End)
		return nil
	}
	reached, err := s.ReadChanges(ext.ChangeReader{Table: k.source, From: uint64(k.position), Each: each,
		Partition: func(c *ext.Change, _ string) error { return each(c) },
		Committed: func(end uint64, _ time.Time) bool {
			position = end
			return true
		}})
	if !old {
		return max(position, uint64(k.position)), nil
	}
	return reached, err
}

var errRecent = errors.New("the change is still retained")
