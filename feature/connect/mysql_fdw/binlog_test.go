package mysql_fdw_test

import (
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/internal/pgerr"
	"datapunk/server/nodetest"
)

// replica has the rows of the table d.t by their column id. It reconnects for each step, as a consumer that lags may.
type replica struct {
	t       *testing.T
	source  nodetest.MariaDB
	config  binlog.Config
	request binlog.Request
	rows    map[string]string
}

func newReplica(t *testing.T, m nodetest.MariaDB, setup string) *replica {
	m.Run("DROP DATABASE IF EXISTS d; CREATE DATABASE d; USE d; SET sql_mode = '';" + setup)
	r := &replica{t: t, source: m, config: binlog.Config{User: "root", Timeout: time.Minute, Now: time.Now,
		Dial: func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", m.Address) }}}
	r.request = binlog.Request{Tables: []mysqllex.Name{{Database: "d", Table: "t"}}, AlterColumns: true}
	r.request.From, r.request.States, r.rows = r.snapshot()
	return r
}

func (r *replica) connect() *binlog.Conn {
	c, err := binlog.Connect(r.t.Context(), r.config)
	nodetest.Must(r.t, err)
	return c
}

// rowText omits nulls and the column gone, so that it does not depend on added and dropped columns.
func rowText(t *binlog.Table, row binlog.Row) (id, text string) {
	values := map[string]string{}
	for i, c := range t.Columns {
		if row[i] != nil && c.Name != "gone" {
			values[c.Name] = string(row[i])
		}
	}
	return values["id"], fmt.Sprintf("%q", values)
}

func (r *replica) snapshot() (binlog.Position, map[mysqllex.Name]string, map[string]string) {
	c, rows := r.connect(), map[string]string{}
	defer c.Close()
	at, tables, err := c.Snapshot(r.t.Context(), r.request)
	nodetest.Must(r.t, err)
	nodetest.Must(r.t, c.Scan(tables[0]))
	for {
		row, err := c.NextRow()
		if nodetest.Must(r.t, err); row == nil {
			return at, binlog.States(tables), rows
		}
		id, text := rowText(tables[0], row)
		rows[id] = text
	}
}

// follow runs statements, and reads to the end of the log.
func (r *replica) follow(sql string) (err error) {
	r.source.Run("USE d; SET sql_mode = '';" + sql)
	c := r.connect()
	defer c.Close()
	if r.request.Until, err = c.Head(nil); err != nil {
		return err
	}
	reader, err := binlog.Open(r.t.Context(), r.config, r.request)
	if err != nil {
		return err
	}
	defer reader.Close()
	for b := (binlog.Batch{}); err == nil && !b.End; {
		if b, err = reader.Next(r.t.Context(), 100); err == nil {
			r.apply(b)
		}
	}
	return err
}

func (r *replica) apply(b binlog.Batch) {
	r.request.From = b.Position
	maps.Copy(r.request.States, b.States)
	for _, c := range b.Changes {
		if c.Before != nil {
			id, _ := rowText(c.Table, c.Before)
			delete(r.rows, id)
		}
		if c.After != nil {
			id, text := rowText(c.Table, c.After)
			r.rows[id] = text
		}
	}
}

func (r *replica) follows(sql string) {
	r.t.Helper()
	if err := r.follow(sql); err != nil {
		r.t.Errorf("%.200s: %v", sql, err)
		return
	}
	_, _, want := r.snapshot()
	for _, id := range slices.AppendSeq(slices.Collect(maps.Keys(want)), maps.Keys(r.rows)) {
		if r.rows[id] != want[id] {
			r.t.Errorf("%.200s: got %s, want %s", sql, r.rows[id], want[id])
			return
		}
	}
}

func (r *replica) stops(sql, cause string) {
	r.t.Helper()
	if err := r.follow(sql); err == nil || !strings.Contains(err.Error(), cause) {
		r.t.Errorf("%s: got %v, want %s", sql, err, cause)
	}
}

const tables = `CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE t (id int NOT NULL, gone int, v mediumint unsigned, s varchar(5), e enum('a'), p int,
	UNIQUE KEY k (id), CONSTRAINT f FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE); INSERT INTO t VALUES (1, 1, 16777215, 'é', 'a', NULL)`

func isMariaDB(m nodetest.MariaDB) bool {
	return strings.Contains(m.Run("SELECT version()"), "MariaDB")
}

func TestLogReader(t *testing.T) {
	nodetest.EachMySQL(t, func(t *testing.T, m nodetest.MariaDB) {
		for name, test := range map[string]func(*testing.T, nodetest.MariaDB){"DDL": testDDL, "Drift": testDrift, "Settings": testSettings,
			"Charsets": testCharsets, "Compression": testCompression, "OldPosition": testOldPosition, "Reset": testReset, "Statements": testStatements,
			"RebuiltBeforeLock": testRebuiltBeforeLock} {
			t.Run(name, func(t *testing.T) { test(t, m) })
		}
	})
}

func testDDL(t *testing.T, m nodetest.MariaDB) {
	steps := []string{"ALTER TABLE t ADD a bool FIRST, ADD COLUMN b varchar(9) CHARSET latin1 AFTER id; UPDATE t SET a = 1, b = 'é'",
		"ALTER TABLE t DROP gone", "ALTER TABLE t MODIFY v bigint unsigned AFTER s", "ALTER TABLE t CHANGE s s text",
		"ALTER TABLE t MODIFY e enum('a', 'b'); UPDATE t SET e = 'b'", "CREATE UNIQUE INDEX i ON t (b)", "DROP INDEX i ON t", "FLUSH LOGS",
		"ALTER TABLE t ADD j json, ADD n numeric(5, 2) DEFAULT NULL, ADD ts timestamp(3) NULL, ADD c char; UPDATE t SET j = '1', n = 1, ts = now()",
		"ALTER TABLE t ENGINE = InnoDB COMMENT 'x'", "OPTIMIZE TABLE t", "ALTER TABLE t ALTER v SET DEFAULT 1",
		"ALTER TABLE t ADD CONSTRAINT g FOREIGN KEY (p) REFERENCES p (id)", "ALTER TABLE t DROP FOREIGN KEY g", "DO 0"}
	const update = "; UPDATE t SET id = id + 1;"
	r := newReplica(t, m, tables)
	for _, step := range steps {
		r.follows(step + update)
	}
	newReplica(t, m, tables).follows(strings.Join(steps, update))
}

func testDrift(t *testing.T, m nodetest.MariaDB) {
	for _, c := range [][2]string{
		{"ALTER TABLE t ADD a int DEFAULT (1 + 1)", "ADD a"},
		{"ALTER TABLE t MODIFY v tinyint unsigned", "MODIFY v"},
		{"ALTER TABLE t MODIFY gone int NOT NULL", "MODIFY gone"},
		{"ALTER TABLE t RENAME COLUMN v TO s, RENAME COLUMN s TO v", "RENAME COLUMN"},
		{"DROP INDEX k ON t; CREATE UNIQUE INDEX k ON t (id)", "DROP INDEX"},
		{"SET sql_log_bin = 0; ALTER TABLE t MODIFY v int", "does not show"},
		{"SET binlog_format = STATEMENT; DELETE FROM t", "logged as a statement"},
		{"SET binlog_row_image = MINIMAL; UPDATE t SET v = 0", "incomplete row"},
		{"XA START 'x'; DELETE FROM t; XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'", "prepared XA"},
	} {
		r := newReplica(t, m, tables)
		if r.stops("INSERT INTO t (id) VALUES (2);"+c[0], c[1]); len(r.rows) != 2 {
			t.Errorf("%s: the rows before it are %v", c[0], r.rows)
		}
	}
	const drop = "ALTER TABLE t DROP FOREIGN KEY f;"
	newReplica(t, m, tables).stops(drop, "cascading foreign keys")
	newReplica(t, m, tables).stops(drop+"ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE", "DROP FOREIGN KEY")

	r := newReplica(t, m, tables)
	r.follows("XA START 'x'; INSERT INTO p VALUES (1); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x';" +
		"XA START 'x'; UPDATE t SET v = 0; XA END 'x'; XA COMMIT 'x' ONE PHASE")
	m.Run("XA START 'x'; DELETE FROM d.t; XA END 'x'; XA PREPARE 'x'")
	c := r.connect()
	defer c.Close()
	if _, _, err := c.Snapshot(t.Context(), r.request); err == nil {
		t.Error("a snapshot was taken despite a prepared transaction")
	}
	m.Run("XA ROLLBACK 'x'")
}

func testStatements(t *testing.T, m nodetest.MariaDB) {
	r := newReplica(t, m, "CREATE TABLE t (id int); CREATE TABLE é (id int)")
	r.request.Tables[0].Table = "é"
	r.request.From, r.request.States, r.rows = r.snapshot()
	r.stops("SET NAMES latin1, auto_increment_increment = 2; RENAME TABLE `\xe9` TO x, t TO `\xe9`", "RENAME TABLE")
	r.request.From, r.request.States, r.rows = r.snapshot()
	r.stops("SET NAMES latin1; DROP TABLE `\xe9`; CREATE TABLE `\xe9` (id int)", "DROP TABLE") // the server rewrites it
	if isMariaDB(m) {
		newReplica(t, m, tables).stops("SET binlog_format = STATEMENT; ANALYZE FORMAT = JSON DELETE FROM t WHERE id = 1", "logged as a statement")
	}
	newReplica(t, m, tables).follows("ANALYZE TABLE t")
}

func testSettings(t *testing.T, m nodetest.MariaDB) {
	r := newReplica(t, m, "CREATE TABLE t (id int PRIMARY KEY, j json); INSERT INTO t VALUES (1, json_array(1, repeat('x', 99)))")
	r.stops("SET GLOBAL binlog_format = MIXED", "MIXED")
	r.stops("SET GLOBAL binlog_format = ROW, GLOBAL binlog_row_image = NOBLOB", "NOBLOB")
	r.follows("SET GLOBAL binlog_row_image = FULL")
	if isMariaDB(m) {
		r.stops("CHANGE MASTER TO master_host = '127.0.0.1', master_port = "+m.Port, "is a replica")
		r.follows("RESET SLAVE ALL")
		return
	}
	r.stops("SET GLOBAL binlog_row_value_options = PARTIAL_JSON", "has a JSON column")
	r.stops("SET GLOBAL binlog_row_value_options = ''; UPDATE t SET j = json_set(j, '$[0]', 2)", "partial JSON")
}

func testCharsets(t *testing.T, m nodetest.MariaDB) {
	var rows []string
	for b := range 256 {
		rows = append(rows, fmt.Sprintf("(%d, x'%02[1]x'), (1000 + %[1]d, x'%02[1]xa141'), (2000 + %[1]d, x'a1%02[1]x')", b))
	}
	for charset := range strings.FieldsSeq("ascii latin1 latin7 cp1250 cp1251 cp1256 tis620 swe7 gbk euckr big5 sjis ujis utf16") {
		newReplica(t, m, "CREATE TABLE t (id int PRIMARY KEY, "+charset+"_text text CHARSET "+charset+")").
			follows("INSERT IGNORE INTO t VALUES " + strings.Join(rows, ","))
	}
}

func testCompression(t *testing.T, m nodetest.MariaDB) {
	setting := "SET binlog_transaction_compression = 1;"
	if isMariaDB(m) {
		setting = "SET GLOBAL log_bin_compress = 1;"
	}
	r := newReplica(t, m, "CREATE TABLE t (id int unsigned PRIMARY KEY, s longtext)")
	r.follows(setting + "INSERT INTO t VALUES (4294967295, repeat('x', 2000000)), (9, 'y'); UPDATE t SET id = id - 1; DELETE FROM t WHERE id = 8")
}

// Earlier versions stored no state, but a checksum of the columns in the position.
func testOldPosition(t *testing.T, m nodetest.MariaDB) {
	resume := func() *replica {
		r := newReplica(t, m, "CREATE TABLE t (id char(1) PRIMARY KEY)")
		prefix, _, _ := strings.Cut(r.request.From.String(), "-")
		at, err := binlog.ParsePosition(fmt.Sprintf("%s-1-%x", prefix, crc32.ChecksumIEEE([]byte("id char(1) utf8mb4\n"))))
		nodetest.Must(t, err)
		r.request.From, r.request.States = at, map[mysqllex.Name]string{}
		return r
	}
	r := resume()
	r.follows("INSERT INTO t VALUES (1); ALTER TABLE t ADD a int; INSERT INTO t VALUES (2, 2)")
	r.follows("ALTER TABLE t ADD b int FIRST; UPDATE t SET b = 3")
	resume().stops("ALTER TABLE t ADD a int FIRST", "changed after position")
}

func testReset(t *testing.T, m nodetest.MariaDB) {
	r := newReplica(t, m, "FLUSH LOGS; CREATE TABLE t (id int)")
	at := r.request.From
	r.request.From, _ = binlog.ParsePosition(at.String() + "0")
	r.stops("DO 0", "another server")
	r.request.From, r.request.Until = at, binlog.Position{}
	reader, err := binlog.Open(t.Context(), r.config, r.request)
	nodetest.Must(t, err)
	defer reader.Close()
	if _, err := m.Try("RESET BINARY LOGS AND GTIDS"); err != nil {
		m.Run("RESET MASTER")
	}
	for err == nil {
		_, err = reader.Next(t.Context(), 1)
	}
	if !strings.Contains(err.Error(), "the binary log was") {
		t.Error(err)
	}
	r.stops("DO 0", "purged")
}

// A snapshot cannot read a table that was rebuilt after it began. Lock has to say so, while another can still be taken.
func testRebuiltBeforeLock(t *testing.T, m nodetest.MariaDB) {
	r := newReplica(t, m, "CREATE TABLE t (id int); INSERT INTO t VALUES (1)")
	c := r.connect()
	defer c.Close()
	nodetest.Must(t, c.Begin())
	r.source.Run("ALTER TABLE d.t FORCE")
	if _, err := c.Lock(r.request.Tables); !pgerr.Is(err, pgerr.TRSerializationFailure) {
		t.Errorf("got %v", err)
	}
}
