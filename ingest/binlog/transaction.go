package binlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"datapunk/internal/pgerr"
)

// transaction is the one being read. The log can contain changes that a crash or a rollback undid, so they are held until the commit.
// If they are too large for that, the transaction is skimmed for its outcome and then read again.
type transaction struct {
	open, rereading bool
	events, bytes   int        // of followed tables
	held            [][]Change // by event
	table           *Table     // one that it has changed
	savepoints      map[string]int
	undone          [][2]int // ranges of events
}

const heldBytes = 1 << 20

func (t *transaction) skimming() bool { return t.bytes > heldBytes && !t.rereading }

func (t *transaction) isUndone(event int) bool {
	return slices.ContainsFunc(t.undone, func(r [2]int) bool { return r[0] <= event && event < r[1] })
}

func (r *Reader) handle(event *replication.BinlogEvent) (err error) {
	switch e := event.Event.(type) {
	case *replication.RotateEvent:
		if next := (Position{File: string(e.NextLogName), Offset: 4}); next.Before(r.position) {
			return lost("the binary log was reset: %s follows %s", next.File, r.position.File)
		}
		r.rotate(string(e.NextLogName))
		return nil
	case *replication.FormatDescriptionEvent:
		r.position.created, r.position.server = event.Header.Timestamp, event.Header.ServerID
	case *replication.TransactionPayloadEvent:
		r.unpacked = e.Events
		return nil
	case *replication.GTIDEvent, *replication.GtidTaggedLogEvent:
		return nil
	case *replication.MariadbGTIDEvent:
		r.transaction.open = !e.IsStandalone()
		return nil
	case *replication.RowsEvent:
		return r.rows(e, len(event.RawData))
	case *replication.TableMapEvent:
		r.transaction.open = true
	case *replication.XIDEvent:
		r.commit()
	case *replication.QueryEvent:
		var sql []byte
		if sql, err = r.statementText(e); err == nil {
			err = r.statement(string(e.Schema), string(sql))
		}
		if drift, ok := errors.AsType[*Drift](err); ok {
			drift.Cause += fmt.Sprintf(" (the statement ends at %s:%d)", r.position.File, event.Header.LogPos)
		}
	case *replication.ExecuteLoadQueryEvent:
		err = r.driftAll("a session without binlog_format = ROW has logged LOAD DATA as a statement")
	case *replication.GenericEvent:
		err = r.other(event.Header, e.Data)
	}
	if end := event.Header.LogPos; err == nil && !r.transaction.open && end != 0 {
		if end < r.position.Offset && event.Header.EventType == replication.XID_EVENT {
			return pgerr.Unsupported("a binary log file of more than 4 GB")
		}
		r.position.Offset = max(r.position.Offset, end)
	}
	return err
}

// rotate discards an open transaction, which a crash has cut short.
func (r *Reader) rotate(file string) {
	r.transaction = transaction{}
	r.position = Position{File: file, Offset: 4}
}

// other handles the events that the library does not decode. Like a replica, it skips an unknown one only if its header allows that.
func (r *Reader) other(header *replication.EventHeader, data []byte) error {
	switch header.EventType {
	case replication.INCIDENT_EVENT:
		return r.driftAll("the source reports that changes are missing from its binary log")
	case replication.XA_PREPARE_LOG_EVENT:
		if onePhase := len(data) > 0 && data[0] != 0; !onePhase && r.transaction.table != nil {
			return r.transaction.table.drift("a prepared XA transaction has changed it")
		}
		r.commit()
	case replication.STOP_EVENT, replication.RAND_EVENT, replication.USER_VAR_EVENT, replication.APPEND_BLOCK_EVENT, replication.DELETE_FILE_EVENT,
		replication.IGNORABLE_EVENT, replication.TRANSACTION_CONTEXT_EVENT, replication.VIEW_CHANGE_EVENT, replication.MARIADB_START_ENCRYPTION_EVENT:
	default:
		if header.Flags&replication.LOG_EVENT_IGNORABLE_F == 0 {
			return lost("the binary log has an event of the unknown type %d after %s:%d", header.EventType, r.position.File, r.position.Offset)
		}
	}
	return nil
}

func (r *Reader) rows(e *replication.RowsEvent, size int) error {
	table, t := r.tableOf(e), &r.transaction
	if table == nil {
		return nil
	}
	if table.id != 0 && table.id != e.TableID {
		if _, pending := r.unconfirmed[table]; !pending {
			r.unconfirmed[table] = nil
		}
	}
	table.id, t.table = e.TableID, table.Table
	if t.events, t.bytes = t.events+1, t.bytes+size; t.skimming() {
		t.held = nil
		return nil
	}
	changes, err := r.changes(table.Table, e)
	if !t.rereading {
		t.held = append(t.held, changes)
	} else if !t.isUndone(t.events - 1) {
		r.ready = append(r.ready, changes...)
	}
	return err
}

func (r *Reader) commit() {
	t := r.transaction
	if t.skimming() {
		r.transaction = transaction{open: true, rereading: true, undone: t.undone}
		r.closeLog()
		return
	}
	for i, changes := range t.held {
		if !t.isUndone(i) {
			r.ready = append(r.ready, changes...)
		}
	}
	r.transaction = transaction{}
}
