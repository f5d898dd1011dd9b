package pipelines

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"datapunk/server/nodetest"
)

// sqlPeer is PostgreSQL, MariaDB or MySQL.
type sqlPeer struct {
	t        *testing.T
	daemon   *nodetest.Daemon
	db       *sql.DB
	postgres bool
}

func startPostgres(t *testing.T) peer {
	p := nodetest.StartPostgres(t, "wal_level=logical", "max_replication_slots=100", "max_wal_senders=100", "max_connections=200")
	return connect(t, p.Daemon, "pgx", p.URL("postgres"))
}

func startMariaDB(t *testing.T) peer {
	m := nodetest.StartMariaDB(t, "--log-bin=log", "--binlog-format=ROW", "--sync-binlog=1", "--max-connections=500")
	return connect(t, m.Daemon, "mysql", "root@tcp("+m.Address+")/?multiStatements=true")
}

func startMySQL(t *testing.T) peer {
	m := nodetest.StartMySQL(t, "--max-connections=500")
	return connect(t, m.Daemon, "mysql", "root@tcp("+m.Address+")/?multiStatements=true")
}

func connect(t *testing.T, daemon *nodetest.Daemon, driver, url string) peer {
	db, err := sql.Open(driver, url)
	nodetest.Must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	db.SetMaxOpenConns(8)
	p := &sqlPeer{t, daemon, db, driver == "pgx"}
	p.await()
	return p
}

func (p *sqlPeer) await() {
	p.db.SetMaxIdleConns(0) // closes the broken ones
	p.db.SetMaxIdleConns(8)
	for tries := 0; tries < 600 && p.db.Ping() != nil; tries++ {
		time.Sleep(100 * time.Millisecond)
	}
}

func either[T any](p *sqlPeer, postgres, mysql T) T {
	if p.postgres {
		return postgres
	}
	return mysql
}

func (p *sqlPeer) crash() {
	p.daemon.Stop(either(p, syscall.SIGQUIT, syscall.SIGKILL))
	p.daemon.Start()
	p.await()
}

func (p *sqlPeer) server() string {
	return fmt.Sprintf(`CREATE EXTENSION %s; CREATE SERVER peer FOREIGN DATA WRAPPER %[1]s OPTIONS (host '127.0.0.1', port '%s');
		CREATE USER MAPPING FOR PUBLIC SERVER peer %s`, either(p, "postgres_fdw", "mysql_fdw"), p.daemon.Port, either(p, "", "OPTIONS (username 'root')"))
}

func (p *sqlPeer) exec(r *run, sql string) error {
	sql = r.expand(sql)
	_, err := p.db.Exec(sql)
	if err == nil {
		r.log = append(r.log, sql)
	}
	return err
}

func (p *sqlPeer) create(r *run) (targets string) {
	nodetest.Must(p.t, p.exec(r, "CREATE SCHEMA @"))
	for _, ledger := range []string{"debit", "credit"} {
		nodetest.Must(p.t, p.exec(r, "CREATE TABLE @."+ledger+" (id int PRIMARY KEY, amount numeric(6,2) NOT NULL); INSERT INTO @."+ledger+" (id, amount) VALUES (1, 0)"))
		r.ledgers++
	}
	for range 2 + r.IntN(3) {
		targets += p.createTable(r, true)
	}
	return targets + "IMPORT FOREIGN SCHEMA @ FROM SERVER peer INTO #;"
}

func (p *sqlPeer) createTable(r *run, constrained bool) (target string) {
	t := &table{name: fmt.Sprint("t", len(r.tables)), columns: []string{"id", "n", "u", "ref", "v"}, key: pick(r, "id", "id", "id", "id, n", "")}
	if t.constrained = constrained; r.dropped != nil && r.dropped.name == t.name {
		t.key = r.dropped.key
	}
	t.partitioned, r.tables = p.postgres && t.key != "" && r.chance(4), append(r.tables, t)
	target = "CREATE TABLE @." + t.name + " (id int, n int, u int, ref int, v text"
	if t.key != "" {
		target += ", PRIMARY KEY (" + t.key + ")"
	}
	if t.unique = !t.partitioned && r.chance(2); t.unique {
		target += ", UNIQUE (u)"
	}
	source := target
	if parent := pick(r, r.tables...); constrained && (parent.key == "id" || parent.unique) {
		column := "id"
		if parent.unique && (parent.key != "id" || r.chance(3)) {
			column = "u"
		}
		from, actions := "ref", []string{"CASCADE", "CASCADE", "SET NULL", "RESTRICT"}
		if parent != t && r.chance(4) {
			from, actions = "n", actions[:1]
		}
		key := func() string {
			return fmt.Sprintf(", CONSTRAINT %s_key FOREIGN KEY (%s) REFERENCES @.%s (%s) ON DELETE %s ON UPDATE %s",
				t.name, from, parent.name, column, pick(r, actions...), pick(r, actions...))
		}
		source += key()
		target = either(p, target+pick(r, key(), key(), ""), source)
	}
	if source += ")"; t.partitioned {
		source += " PARTITION BY RANGE (id); CREATE TABLE @.$_a PARTITION OF @.$ FOR VALUES FROM (-99) TO (5); CREATE TABLE @.$_b PARTITION OF @.$ FOR VALUES FROM (5) TO (10)"
	} else if p.postgres && (t.key == "" || r.chance(3)) {
		source += "; ALTER TABLE @.$ REPLICA IDENTITY FULL"
	}
	nodetest.Must(p.t, p.exec(r, strings.ReplaceAll(source+either(p, "; ALTER TABLE @.$ ALTER v SET STORAGE external", ""), "$", t.name)))
	return target + ");"
}

// transfer returns the first and the last statement of a transaction.
func (r *run) transfer() (debit, credit string) {
	return r.expand("UPDATE @.debit SET amount = amount - " + r.amount), r.expand("INSERT INTO @.credit (id, amount) VALUES (" + fmt.Sprint(len(r.log)+2) + ", " + r.amount + ")")
}

func (p *sqlPeer) write(r *run) {
	var done []string
	conn, err := p.db.Conn(p.t.Context())
	nodetest.Must(p.t, err)
	defer conn.Close()
	must := func(sql string) { _, err := conn.ExecContext(p.t.Context(), sql); nodetest.Must(p.t, err) }
	must("BEGIN")
	debit, credit := r.transfer()
	must(debit)
	for range 1 + r.IntN(6) {
		t := pick(r, r.tables...)
		insert := "INSERT INTO @.$ (id, n, u, ref) VALUES (?, ?, " + pick(r, "?", "?", "NULL") + ", " + pick(r, "?", "?", "NULL") + ")"
		sql := r.expand(strings.ReplaceAll(pick(r, insert, insert, insert, insert, "DELETE FROM @.$ WHERE id = ?", "UPDATE @.$ SET id = ? WHERE id = ?",
			"UPDATE @.$ SET id = id - 1 WHERE n > ?", "UPDATE @.$ SET ref = ? WHERE n > ?", "UPDATE @.$ SET u = u + 100; UPDATE @.$ SET u = 111 - u",
			"UPDATE @.$ SET "+pick(r, t.columns[1:]...)+" = ? WHERE id > ?", "UPDATE @.$ SET v = repeat('?', 3000) WHERE id = ?"), "$", t.name))
		if _, err := conn.ExecContext(p.t.Context(), "SAVEPOINT s; "+sql); err != nil {
			if _, lost := conn.ExecContext(p.t.Context(), "ROLLBACK TO SAVEPOINT s"); lost != nil {
				p.t.Fatalf("the source has aborted a transaction: %v", err)
			}
		} else {
			done = append(done, sql)
		}
	}
	if must(credit); r.chance(10) {
		must("ROLLBACK")
		return
	}
	must("COMMIT")
	r.log = append(r.log, strings.Join(done, "; "))
}

// ddl changes the table $. If it has a repair, it may stop the pipeline.
type ddl struct{ sql, repair, added, removed string }

func (p *sqlPeer) alter(r *run) {
	last := r.tables[len(r.tables)-1]
	switch r.IntN(12) {
	case 0:
		p.createTable(r, false)
	case 1:
		if !last.constrained && p.exec(r, "DROP TABLE @."+last.name) == nil {
			r.tables, r.dropped = r.tables[:len(r.tables)-1], last
		} else if p.postgres { // which cannot be published
			_ = p.exec(r, "CREATE TABLE @.scratch AS SELECT 1 AS id; UPDATE @.scratch SET id = 2") // it may exist
		}
	case 2:
		wider := pick(r, [2]string{"numeric(12,2)", "70000.25"}, [2]string{"numeric(14,4)", "70000.0625"})
		const widen = "ALTER TABLE @.%[1]s %[2]s %[3]s; ALTER TABLE @.%[4]s %[2]s %[3]s"
		if len(wider[1]) > len(r.amount) && p.exec(r, fmt.Sprintf(widen, "debit", either(p, "ALTER amount TYPE", "MODIFY amount"), wider[0], "credit")) == nil {
			r.amount = wider[1]
		}
	default:
		p.alterTable(r, pick(r, r.tables...))
	}
}

func (p *sqlPeer) alterTable(r *run, t *table) {
	const resync, dropKey = ";", "ALTER TABLE IF EXISTS @.$ DROP CONSTRAINT IF EXISTS $_key;"
	fresh, old := fmt.Sprint("c", len(r.log)), "none"
	if others := t.columns[4:]; len(others) > 0 { // beside those that write needs
		old = pick(r, others...)
	}
	retype := func(column, name string) string {
		return "ALTER TABLE @.$ " + either(p, "ALTER "+column+" TYPE ", "MODIFY "+column+" ") + name
	}
	add := "ALTER TABLE @.$ ADD " + fresh
	list := []ddl{
		{sql: "CREATE INDEX " + fresh + " ON @.$ (n)"},
		{sql: "ALTER TABLE @.$ ALTER n SET DEFAULT 1"},
		{sql: "TRUNCATE @.$" + either(p, " CASCADE", "")},
		{sql: either(p, "VACUUM FULL @.$", "OPTIMIZE TABLE @.$")},
		{sql: add + " int" + pick(r, "", " DEFAULT 7", " NOT NULL DEFAULT 7", either(p, " DEFAULT random() * 9", " FIRST"), " DEFAULT (3 + 4)"), added: fresh},
		{sql: add + " varchar(2) NOT NULL DEFAULT 'x'", added: fresh},
		{sql: add + " int; UPDATE @.$ SET " + fresh + " = id + ?", added: fresh},
		{sql: add + " int; UPDATE @.$ SET " + fresh + " = id; ALTER TABLE @.$ DROP " + old + "; ALTER TABLE @.$ RENAME COLUMN " + fresh + " TO " + old},
		{sql: retype(old, "text") + "; UPDATE @.$ SET " + old + " = '123456' WHERE id < ?"},
		{sql: either(p, "ALTER TABLE @.$ ALTER "+old+" DROP NOT NULL", retype(old, "text")) + "; UPDATE @.$ SET " + old + " = NULL WHERE id < ?"},
		{sql: retype("n", "bigint"+either(p, pick(r, "", " USING n + 1"), ""))},
		{sql: "ALTER TABLE @.$ DROP " + old, removed: old},
		{sql: "ALTER TABLE @.$ RENAME COLUMN " + old + " TO " + fresh, added: fresh, removed: old},
		{sql: "ALTER TABLE @.$ RENAME COLUMN u TO w; UPDATE @.$ SET w = NULL WHERE id = ?; ALTER TABLE @.$ RENAME COLUMN w TO u"},
	}
	if !r.routine {
		list = append(list, ddl{sql: "ALTER TABLE @.$ DROP " + either(p, "CONSTRAINT", "FOREIGN KEY") + " $_key", repair: dropKey})
	}
	if t.partitioned && !r.routine {
		list = append(list, ddl{sql: "CREATE TABLE @.$_c PARTITION OF @.$ DEFAULT", repair: resync}, ddl{sql: "TRUNCATE @.$_a", repair: resync},
			ddl{sql: "DROP TABLE @.$_b", repair: resync},
			ddl{sql: "CREATE TABLE @.$_c (LIKE @.$); INSERT INTO @.$_c (id, n) VALUES (11, 1); ALTER TABLE @.$ ATTACH PARTITION @.$_c DEFAULT", repair: resync})
	}
	d := pick(r, list...)
	sql := strings.ReplaceAll(d.sql, "$", t.name)
	if debit, credit := r.transfer(); p.postgres && !strings.HasPrefix(sql, "VACUUM") {
		sql = debit + "; " + sql + "; " + credit
	} else if strings.Contains(sql, "; ") { // MySQL keeps the statements before one that fails
		if old == "none" {
			return
		}
		for statement := range strings.SplitSeq(sql, "; ") {
			if p.exec(r, statement) != nil && strings.HasPrefix(statement, "ALTER") {
				return
			}
		}
		sql = "DO 0"
	}
	if p.exec(r, sql) == nil {
		r.drifts, r.repair = r.drifts || d.repair != "", r.repair+strings.ReplaceAll(d.repair, "$", t.name)
		t.columns = slices.DeleteFunc(append(t.columns, d.added), func(c string) bool { return c == "" || c == d.removed })
	}
}

func (p *sqlPeer) rows(r *run, t *table) (lines []string) {
	var values []string
	for _, c := range t.columns {
		values = append(values, "coalesce("+c+either(p, "::text", "")+", 'NULL')")
	}
	rows, err := p.db.Query(r.expand("SELECT concat_ws('|', " + strings.Join(values, ", ") + ") FROM @." + t.name))
	nodetest.Must(p.t, err)
	for rows.Next() {
		lines = append(lines, "")
		nodetest.Must(p.t, rows.Scan(&lines[len(lines)-1]))
	}
	nodetest.Must(p.t, rows.Err())
	return lines
}
