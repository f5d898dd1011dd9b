package binlog

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/sliceutil"
)

// Request says what to follow.
type Request struct {
	Tables []mysqllex.Name
	// States has the definitions at From: Table.State for a snapshot, updated by Batch.States. It may lack tables.
	States   map[mysqllex.Name]string
	From     Position
	Until    Position // where to stop, if set
	Consumer string   // unique among the source's readers
	// AlterColumns accepts columns that are added, dropped, renamed or widened, and tables that are dropped. A batch ends at such DDL.
	AlterColumns bool
}

// Change is an insertion (After), a deletion (Before), an update (both) or a truncation (neither).
type Change struct {
	Table         *Table
	Before, After Row
	Unchecked     bool // made with foreign_key_checks = 0
}

// Batch has committed changes in their order.
type Batch struct {
	Changes  []Change
	Partial  bool     // it ends within a transaction
	Position Position // after the last complete transaction
	Lag      int64    // in bytes of the log
	End      bool     // Request.Until is reached
	// States has the definitions that changed up to the position.
	States map[mysqllex.Name]string
	// Created reports that some table may have been created or renamed.
	Created bool
}

// Reader follows the log. After an error it can only be closed.
//
// It does not use the library's BinlogSyncer, whose read-ahead is not bounded in bytes and whose Close kills a connection ID that may
// be another session's after a restart of the source.
type Reader struct {
	request      Request
	control, log *Conn
	parser       *replication.BinlogParser
	tables       map[mysqllex.Name]*followed // by folded name
	ordered      []*followed
	unconfirmed  map[*followed]*catalogEntry // nil until the catalog is read
	audited      time.Time
	characters   map[character]string
	states       map[mysqllex.Name]string // for the next batch
	created      bool                     // likewise
	altered      bool                     // the batch has to end
	position     Position
	transaction  transaction
	unpacked     []*replication.BinlogEvent // the rest of a compressed transaction
	ready        []Change
	bytes        int    // read for this batch
	clock        uint32 // of the latest event, in seconds
	err          error
	onAlter      func(table mysqllex.Name, actions []mysqllex.Tokens) // or nil
}

const batchBytes = 4 << 20

// Open starts to read the log.
func Open(ctx context.Context, config Config, request Request) (_ *Reader, err error) {
	r := &Reader{request: request, position: request.From, tables: map[mysqllex.Name]*followed{},
		unconfirmed: map[*followed]*catalogEntry{}, states: map[mysqllex.Name]string{}}
	if r.control, err = Connect(ctx, config); err != nil {
		return nil, err
	}
	defer r.control.Watch(ctx)()
	if _, err = r.control.Head(request.Tables); err == nil {
		err = r.loadTables()
	}
	if err == nil {
		err = r.seek(ctx)
	}
	if err == nil {
		err = cmp.Or(r.audit(), r.checkCurrent())
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Close accepts nil.
func (r *Reader) Close() {
	if r != nil {
		r.control.Close()
		r.closeLog()
	}
}

func (r *Reader) closeLog() {
	if r.log.Close(); r.parser != nil {
		r.parser.Close()
	}
	r.log, r.parser, r.unpacked = nil, nil, nil
}

// seek has the log sent from the position, and reads the header of its file.
func (r *Reader) seek(ctx context.Context) (err error) {
	r.closeLog()
	if r.log, err = Connect(ctx, r.control.config); err != nil {
		return err
	}
	defer r.log.Watch(ctx)()
	r.newParser()
	err = r.log.Exec(fmt.Sprintf(`SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @mariadb_slave_capability = 4,
		@master_heartbeat_period = %d, @source_heartbeat_period = %[1]d`, min(time.Second, r.log.config.Timeout/4)))
	if err != nil {
		return err
	}
	body := append(binary.LittleEndian.AppendUint32(nil, r.position.Offset), 0, 0)
	body = binary.LittleEndian.AppendUint32(body, crc32.ChecksumIEEE([]byte(r.request.Consumer))|1<<31) // the server ID
	for err = r.log.send(mysql.COM_BINLOG_DUMP, append(body, r.position.File...)); err == nil; {
		var e *replication.BinlogEvent
		if e, err = r.event(); err == nil && e.Header.EventType == replication.FORMAT_DESCRIPTION_EVENT {
			if p := r.position; p.created != 0 && p.created != e.Header.Timestamp || p.server != 0 && p.server != e.Header.ServerID {
				return lost("the binary log was reset, or is that of another server: %s is a different file", r.position.File)
			}
			r.position.created, r.position.server = e.Header.Timestamp, e.Header.ServerID
			break
		}
	}
	return err
}

func (r *Reader) newParser() {
	if r.parser = replication.NewBinlogParser(); r.log.mariaDB {
		r.parser.SetFlavor(mysql.MariaDBFlavor)
	}
	r.parser.SetTimestampStringLocation(time.UTC)
	r.parser.SetRenderJSONAsMySQLText(true)
	r.parser.SetVerifyChecksum(true)
	r.parser.SetPayloadDecoderConcurrency(1)
	r.parser.SetTableMapOptionalMetaDecodeFunc(func([]byte) error { return nil }) // so integers are always decoded as signed
	r.parser.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, data []byte) error {
		at, err := e.DecodeHeader(data)
		if err != nil || r.tableOf(e) == nil || r.transaction.skimming() {
			return err
		}
		return e.DecodeData(at, data)
	})
}

func (r *Reader) tableOf(e *replication.RowsEvent) *followed {
	return r.tables[r.control.settings.fold(mysqllex.Name{Database: string(e.Table.Schema), Table: string(e.Table.Table)})]
}

func (r *Reader) event() (e *replication.BinlogEvent, err error) {
	defer recoverMalformed(&err)
	if len(r.unpacked) > 0 {
		e, r.unpacked = r.unpacked[0], r.unpacked[1:]
		return e, nil
	}
	r.log.packet = nil // events refer to it
	if more, err := r.log.receive(); err != nil {
		return nil, err
	} else if !more {
		return nil, sourceError(io.EOF)
	}
	if e, err = r.parser.Parse(r.log.packet[1:]); err != nil {
		message, _, _ := strings.Cut(err.Error(), ", Data") // the data may be another table's
		return nil, lost("cannot decode the binary log after %s:%d: %.300s", r.position.File, r.position.Offset, message)
	}
	return e, nil
}

// Next returns about limit changes at most. It waits about a second for the first. What precedes an error is returned before it.
func (r *Reader) Next(ctx context.Context, limit int) (b Batch, _ error) {
	if r.err != nil {
		return b, r.err
	}
	defer r.control.Watch(ctx)()
	r.ready, r.bytes, r.altered = nil, 0, false
	var files []Position
	if r.log == nil {
		r.err = r.seek(ctx)
	}
	if r.err == nil {
		defer r.log.Watch(ctx)()
		files, r.err = r.fill(limit)
	}
	if r.err == nil {
		r.err = r.audit()
	}
	if r.err == nil {
		r.err = r.confirm()
	}
	if ctx.Err() != nil {
		return b, context.Cause(ctx)
	} else if r.err != nil && r.ready == nil {
		return b, r.err
	}
	b = Batch{Changes: r.ready, Position: r.position, Partial: r.transaction.rereading && r.transaction.events > 0}
	b.End, b.Created, r.created = r.atEnd() && r.err == nil, r.created, false
	if len(r.states) > 0 && !b.Partial {
		b.States, r.states = r.states, map[mysqllex.Name]string{}
	}
	for _, end := range files {
		if end.File == r.position.File {
			b.Lag += max(int64(end.Offset)-int64(r.position.Offset), 0)
		} else if r.position.Before(end) {
			b.Lag += int64(end.Offset)
		}
	}
	return b, nil
}

func (r *Reader) atEnd() bool {
	return r.request.Until.File != "" && !r.position.Before(r.request.Until)
}

// fill reads a batch, and returns the end of each file as of its first event.
func (r *Reader) fill(limit int) (files []Position, _ error) {
	for started := r.clock; len(r.ready) < limit && r.bytes < batchBytes && r.log != nil && !r.altered && !r.atEnd(); {
		e, err := r.event()
		if err != nil {
			return files, r.skipTornEvent(err)
		}
		if _, idle := e.Event.(*replication.HeartbeatEvent); idle {
			break
		}
		if files == nil {
			if files, err = r.files(); err != nil {
				return nil, err
			}
		}
		r.bytes, r.clock = r.bytes+len(e.RawData), e.Header.Timestamp
		partial := r.transaction.rereading
		if err := r.handle(e); err != nil || partial && !r.transaction.rereading {
			return files, err
		}
		if !r.position.Before(files[len(files)-1]) && (r.ready != nil || r.created || r.clock != started) {
			break
		}
	}
	return files, nil
}

func (r *Reader) files() (ends []Position, _ error) {
	rows, err := r.control.Query("SHOW BINARY LOGS")
	return sliceutil.Map(rows, func(row []string) Position { return positionOf(row[0], row[1]) }), err
}

// skipTornEvent moves to the next file if the source crashed while writing an event, whose transaction it has then rolled back.
// A position that a user chose could cause the same error.
func (r *Reader) skipTornEvent(cause error) error {
	trusted := r.request.From.created != 0 || r.request.From.Before(r.position)
	if !strings.Contains(cause.Error(), "truncated in the middle of event") || !trusted || r.transaction.rereading {
		return cause
	}
	files, _ := r.files()
	for i := 1; i < len(files); i++ {
		if files[i-1].File == r.position.File {
			r.closeLog()
			r.rotate(files[i].File)
			return nil
		}
	}
	return cause
}
