package binlog

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/pgerr"
)

// Position is a place between two transactions of the log.
type Position struct {
	File   string
	Offset uint32

	// These are 0 if unknown. They expose a log that was reset, and columns that changed while nobody was reading.
	created, width, layout uint32
}

func (p Position) String() string {
	return fmt.Sprintf("%s:%d/%x-%x-%x", p.File, p.Offset, p.created, p.width, p.layout)
}

// ParsePosition reads what String returns, or FILE:OFFSET.
func ParsePosition(text string) (p Position, _ error) {
	file, rest, _ := strings.Cut(text, ":")
	if !strings.Contains(rest, "/") {
		rest += "/0-0-0"
	}
	p.File = file
	if _, err := fmt.Sscanf(rest, "%d/%x-%x-%x", &p.Offset, &p.created, &p.width, &p.layout); err != nil || file == "" || p.Offset < 4 {
		return p, pgerr.Newf(pgerr.InvalidParameterValue, "invalid position \"%s\"", text).WithHint("The form is FILE:OFFSET.")
	}
	return p, nil
}

// Before reports whether p precedes q.
func (p Position) Before(q Position) bool {
	return cmp.Or(cmp.Compare(len(p.File), len(q.File)), cmp.Compare(p.File, q.File), cmp.Compare(p.Offset, q.Offset)) < 0
}

// layout is a checksum of the first columns of each table.
func layout(tables []*Table, width uint32) uint32 {
	sum := crc32.NewIEEE()
	for _, t := range tables {
		for _, c := range t.Columns[:min(int(width), len(t.Columns))] {
			fmt.Fprintln(sum, c.Name, c.declared, c.charset)
		}
	}
	return sum.Sum32()
}

func positionOf(file, offset string) Position {
	n, _ := strconv.ParseUint(offset, 10, 32)
	return Position{File: file, Offset: uint32(n)}
}

// Head returns the end of the log. It fails unless the log has whole rows of the tables.
func (c *Conn) Head(tables []mysqllex.Name) (Position, error) {
	rows, err := c.Query("SELECT @@log_bin, @@global.binlog_format, @@global.binlog_row_image")
	if err != nil {
		return Position{}, err
	} else if have := rows[0]; !slices.Equal(have, []string{"1", "ROW", "FULL"}) {
		return Position{}, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState,
			"the source needs log_bin = 1, binlog_format = ROW and binlog_row_image = FULL, but has %s", strings.Join(have, ", "))
	}
	if rows, err = c.Query("SHOW MASTER STATUS"); err != nil && strings.Contains(err.Error(), "MASTER STATUS") { // MySQL 8.4
		rows, err = c.Query("SHOW BINARY LOG STATUS")
	}
	if err != nil {
		return Position{}, err
	}
	only, ignored := strings.Split(rows[0][2], ","), strings.Split(rows[0][3], ",")
	for _, t := range tables {
		if only[0] != "" && !slices.Contains(only, t.Database) || slices.Contains(ignored, t.Database) {
			return Position{}, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "binlog_do_db or binlog_ignore_db excludes %s from the log", t)
		}
	}
	return positionOf(rows[0][0], rows[0][1]), nil
}

// Begin starts a snapshot without a position.
func (c *Conn) Begin() error {
	return c.Exec("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ", "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
}

// Snapshot starts a snapshot and returns its position, after checking that the log can be read from there.
func (c *Conn) Snapshot(ctx context.Context, request Request) (_ Position, err error) {
	if c.mariaDB {
		request.From, err = c.snapshotByStatus(request.Tables)
	} else {
		request.From, err = c.snapshotByLock(ctx, request.Tables)
	}
	if err != nil {
		return Position{}, err
	}
	r, err := Open(ctx, c.config, request)
	if err != nil {
		return Position{}, err
	}
	r.Close()
	return r.position, nil
}

func (c *Conn) snapshotByStatus(tables []mysqllex.Name) (p Position, err error) {
	if _, err = c.Head(tables); err == nil {
		err = c.Begin()
	}
	// Some versions pass the status through a global buffer, so a concurrent SHOW STATUS can falsify one reading.
	for same := 0; same < 2 && err == nil; same++ {
		var rows [][]string
		if rows, err = c.Query("SHOW STATUS LIKE 'binlog_snapshot_%'"); err == nil && positionOf(rows[0][1], rows[1][1]) != p {
			p, same = positionOf(rows[0][1], rows[1][1]), -1
		}
	}
	return p, err
}

// snapshotByLock keeps the tables' writers out for a moment, since MySQL does not report the position of a snapshot.
func (c *Conn) snapshotByLock(ctx context.Context, tables []mysqllex.Name) (Position, error) {
	locker, err := Connect(ctx, c.config)
	if err != nil {
		return Position{}, err
	}
	defer locker.Close()
	defer locker.Watch(ctx)()
	var locks []string
	for _, t := range tables {
		locks = append(locks, t.String()+" READ")
	}
	if err := cmp.Or(locker.Exec("SET lock_wait_timeout = 3", "LOCK TABLES "+strings.Join(locks, ", ")), c.Begin()); err != nil {
		return Position{}, err
	}
	return locker.Head(tables)
}
