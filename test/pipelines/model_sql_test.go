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
	for range 2 + r.IntN(3) {
		targets += p.createTable(r, true)
	}
	return targets + "IMPORT FOREIGN SCHEMA @ FROM SERVER peer INTO #;"
}

func (p *sqlPeer) createTable(r *run, constrained bool) (target string) {
	t := &table{name: fmt.Sprint("t", len(r.tables)), columns: []string{"id", "n", "u", "ref", "v"}, key: pick(r, "id", "id", "id", "id, n", "")}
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

func (p *sqlPeer) write(r *run) {
	var done []string
	conn, err := p.db.Conn(p.t.Context())
	nodetest.Must(p.t, err)
	defer conn.Close()
	must := func(sql string) { _, err := conn.ExecContext(p.t.Context(), sql); nodetest.Must(p.t, err) }
	must("BEGIN")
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
	if r.chance(10) {
		must("ROLLBACK")
		return
	}
	must("COMMIT")
	r.log = append(r.log, strings.Join(done, "; "))
}

// ddl changes the table $. If it has a repair, it may stop the pipeline.
type ddl struct{ sql, repair, added, removed string }

func (p *sqlPeer) alter(r *run) {
	const resync, dropV, dropKey = ";", "ALTER FOREIGN TABLE IF EXISTS #.$ DROP IF EXISTS v;", "ALTER TABLE IF EXISTS @.$ DROP CONSTRAINT IF EXISTS $_key;"
	t, column := pick(r, r.tables...), fmt.Sprint("c", len(r.log))
	list := []ddl{
		{sql: "CREATE INDEX " + column + " ON @.$ (n)"},
		{sql: "ALTER TABLE @.$ ALTER n SET DEFAULT 1", repair: either(p, resync, "")}, // if a rewrite follows
		{sql: "TRUNCATE @.$" + either(p, " CASCADE", "")},
		{sql: either(p, "VACUUM FULL @.$", "OPTIMIZE TABLE @.$")},
		{sql: "ALTER TABLE @.$ ADD " + column + " int" + pick(r, "", "", " DEFAULT 7", either(p, " DEFAULT random() * 9", " FIRST")), repair: resync, added: column},
		{sql: "ALTER TABLE @.$ " + either(p, "ALTER n TYPE bigint USING n + 1", "MODIFY n bigint"), repair: resync},
		{sql: "ALTER TABLE @.$ DROP v", repair: dropV, removed: "v"},
		{sql: "ALTER TABLE @.$ RENAME COLUMN v TO " + column, repair: dropV, added: column, removed: "v"},
		{sql: "ALTER TABLE @.$ DROP " + either(p, "CONSTRAINT", "FOREIGN KEY") + " $_key", repair: dropKey},
	}
	if t.partitioned {
		list = append(list[2:], ddl{sql: "CREATE TABLE @.$_c PARTITION OF @.$ DEFAULT", repair: resync}, ddl{sql: "TRUNCATE @.$_a", repair: resync},
			ddl{sql: "DROP TABLE @.$_b", repair: resync},
			ddl{sql: "CREATE TABLE @.$_c (LIKE @.$); INSERT INTO @.$_c (id, n) VALUES (11, 1); ALTER TABLE @.$ ATTACH PARTITION @.$_c DEFAULT", repair: resync})
	}
	if d := pick(r, list...); r.chance(8) {
		p.createTable(r, false)
	} else if p.exec(r, strings.ReplaceAll(d.sql, "$", t.name)) == nil {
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
