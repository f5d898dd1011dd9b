package subscriber

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/server/replication/sender"
	"datapunk/types/format"
	"datapunk/types/safesql"
)

// connectTimeout is how long a publisher has to answer, unless the connection string says.
const connectTimeout = time.Minute

// Publisher is a replication connection to the server that a subscription follows.
type Publisher struct {
	conn    *pgconn.PgConn
	version int // major version
}

// Connect connects to a subscription's publisher, and identifies itself by the subscription's name.
func Connect(ctx context.Context, roles catalog.Snapshot, s *desc.Subscription) (*Publisher, error) {
	config, err := ownerConfig(roles, s)
	if err != nil {
		return nil, err
	}
	settings := config.RuntimeParams
	if settings["application_name"] == "" {
		settings["application_name"] = s.Name
	}
	settings["replication"], settings["client_encoding"] = "database", "UTF8"
	// Values have to come in forms that mean the same whatever the settings of both servers are.
	settings["datestyle"], settings["intervalstyle"], settings["extra_float_digits"] = "ISO", "postgres", "3"
	settings["search_path"], settings["standard_conforming_strings"] = `""`, "on"
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, remote(ctx, pgerr.ConnectionFailure, err, "could not connect to the publisher")
	}
	p := &Publisher{conn: conn}
	_, _ = fmt.Sscanf(conn.ParameterStatus("server_version"), "%d", &p.version) // if it is missing, assume the oldest
	return p, nil
}

// remote returns the error for a failure of the publisher or the connection, or the cause if ctx was cancelled.
func remote(ctx context.Context, code pgerr.Code, err error, what string, args ...any) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	why := err.Error()
	if e := (*pgconn.PgError)(nil); errors.As(err, &e) {
		why = strings.TrimSpace(e.Severity + ":  " + e.Message + "\n" + e.Detail)
	}
	return pgerr.Newf(code, "%s: %s", fmt.Sprintf(what, args...), why)
}

// Close ends the connection.
func (p *Publisher) Close(ctx context.Context) { _ = p.conn.Close(ctx) }

// ask runs a statement or command, and gives its rows.
func (p *Publisher) ask(ctx context.Context, text string) ([][][]byte, error) {
	results, err := p.conn.Exec(ctx, text).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, err
	}
	return results[len(results)-1].Rows, nil
}

// Missing returns those of the publications that the publisher does not have.
func (p *Publisher) Missing(ctx context.Context, publications []string) (missing []string, err error) {
	rows, err := p.ask(ctx, "SELECT name FROM pg_catalog.unnest(ARRAY["+textutil.Commas(publications, format.QuoteLiteral)+"]::pg_catalog.text[]) name WHERE name NOT IN (SELECT pubname FROM pg_catalog.pg_publication)")
	if err != nil {
		return nil, remote(ctx, pgerr.ConnectionFailure, err, "could not receive list of publications from the publisher")
	}
	return sliceutil.Map(rows, func(row [][]byte) string { return string(row[0]) }), nil
}

// Name is a table's qualified name, which is the same on both servers.
type Name struct{ Schema, Table string }

func (n Name) String() string { return n.Schema + "." + n.Table }
func (n Name) sql() string    { return format.QuoteIdent(n.Schema) + "." + format.QuoteIdent(n.Table) }

// Tables returns the tables of some publications.
func (p *Publisher) Tables(ctx context.Context, publications []string) (tables []Name, err error) {
	what := "schemaname, tablename"
	if p.version >= 15 {
		what += ", attnames"
	}
	rows, err := p.ask(ctx, "SELECT DISTINCT "+what+" FROM pg_catalog.pg_publication_tables WHERE pubname IN ("+textutil.Commas(publications, format.QuoteLiteral)+") ORDER BY 1, 2")
	if err != nil {
		return nil, remote(ctx, pgerr.ConnectionFailure, err, "could not receive list of replicated tables from the publisher")
	}
	for _, row := range rows {
		name := Name{string(row[0]), string(row[1])}
		if n := len(tables); n > 0 && tables[n-1] == name {
			return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot use different column lists for table \"%s\" in different publications", name)
		}
		tables = append(tables, name)
	}
	return tables, nil
}

// CreateSlot makes the slot of a subscription.
func (p *Publisher) CreateSlot(ctx context.Context, name string, failover bool) error {
	options := "NOEXPORT_SNAPSHOT"
	if failover {
		options = "(SNAPSHOT 'nothing', FAILOVER)"
	}
	if _, err := p.ask(ctx, sender.Create+" "+safesql.Ident(name).String()+" LOGICAL pgoutput "+options); err != nil {
		return remote(ctx, pgerr.ProtocolViolation, err, "could not create replication slot \"%s\"", name)
	}
	return nil
}

// DropSlot drops a slot, after waiting until it is inactive.
func (p *Publisher) DropSlot(ctx context.Context, name string) error {
	if _, err := p.ask(ctx, sender.Drop+" "+safesql.Ident(name).String()+" WAIT"); err != nil {
		return remote(ctx, pgerr.ConnectionFailure, err, "could not drop replication slot \"%s\" on publisher", name)
	}
	return nil
}

// freeze begins a transaction whose snapshot has exactly the commits before the returned position. Only creating a slot yields
// such a position; the temporary slot is dropped with the connection.
func (p *Publisher) freeze(ctx context.Context) (kv.Position, error) {
	name := "pg_sync_" + strconv.Itoa(int(p.conn.PID()))
	rows, err := p.ask(ctx, "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ")
	if err == nil {
		rows, err = p.ask(ctx, sender.Create+" "+name+" TEMPORARY LOGICAL pgoutput USE_SNAPSHOT")
	}
	if err != nil {
		return 0, remote(ctx, pgerr.ProtocolViolation, err, "could not create replication slot \"%s\"", name)
	}
	if len(rows) == 1 && len(rows[0]) > 1 {
		if at, ok := sender.ParsePosition(string(rows[0][1])); ok {
			return at, nil
		}
	}
	return 0, pgerr.Newf(pgerr.ProtocolViolation, "the publisher gave no position for replication slot \"%s\"", name)
}

// source finds which columns of a table some publications have, and the query that gives their rows.
func (p *Publisher) source(ctx context.Context, publications []string, table Name) (columns []string, query string, err error) {
	oid := format.QuoteLiteral(table.sql()) + "::pg_catalog.regclass"
	published := "FROM pg_catalog.pg_publication_tables WHERE pubname IN (" + textutil.Commas(publications, format.QuoteLiteral) + ") AND schemaname = " +
		format.QuoteLiteral(table.Schema) + " AND tablename = " + format.QuoteLiteral(table.Table)
	ask := "SELECT attname, relkind FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_class c ON c.oid = attrelid WHERE attrelid = " + oid + " AND attnum > 0 AND NOT attisdropped"
	var filters [][][]byte
	if p.version >= 15 {
		filters, err = p.ask(ctx, "SELECT DISTINCT rowfilter "+published)
	}
	if len(filters) > 0 { // a table that has left the publications is copied whole, as PostgreSQL does
		ask += " AND attname IN (SELECT pg_catalog.unnest(attnames) " + published + ")"
	}
	if p.version >= 12 && (p.version < 18 || len(filters) == 0) { // since 18, attnames has only the generated columns that are sent
		ask += " AND attgenerated = ''"
	}
	var rows [][][]byte
	if err == nil {
		rows, err = p.ask(ctx, ask+" ORDER BY attnum")
	}
	if err != nil {
		return nil, "", remote(ctx, pgerr.ConnectionFailure, err, "could not fetch table info for table \"%s\" from publisher", table)
	}
	only := "ONLY "
	for _, row := range rows {
		if columns = append(columns, string(row[0])); string(row[1]) == "p" {
			only = ""
		}
	}
	query = "SELECT " + textutil.Commas(columns, format.QuoteIdent) + " FROM " + only + table.sql()
	var conditions []string
	for _, row := range filters {
		if row[0] == nil { // one publication has all rows
			return columns, query, nil
		}
		conditions = append(conditions, string(row[0]))
	}
	if conditions != nil {
		query += " WHERE " + strings.Join(conditions, " OR ")
	}
	return columns, query, nil
}

// copyTo writes the rows of a query as COPY does.
func (p *Publisher) copyTo(ctx context.Context, w io.Writer, table Name, query string) error {
	if _, err := p.conn.CopyTo(ctx, w, "COPY ("+query+") TO STDOUT"); err != nil {
		return remote(ctx, pgerr.ConnectionFailure, err, "could not copy the initial contents of table \"%s\"", table)
	}
	return nil
}

// fingerprintSQL returns a SQL expression that fingerprints a table: its columns, the relations that hold its rows, and their files. It
// reflects the current state, regardless of the snapshot.
func (p *Publisher) fingerprintSQL(oid string) string {
	own := oid + "::pg_catalog.text || ':' || coalesce(pg_catalog.pg_relation_filenode(" + oid + "), 0) || " +
		"ARRAY(SELECT pg_catalog.pg_describe_object('pg_catalog.pg_class'::pg_catalog.regclass, attrelid, attnum) FROM pg_catalog.pg_attribute " +
		"WHERE attrelid = " + oid + " AND attnum > 0 AND NOT attisdropped ORDER BY attnum)::pg_catalog.text"
	if p.version < 12 {
		return own
	}
	return own + " || ARRAY(SELECT relid::pg_catalog.oid || ':' || coalesce(pg_catalog.pg_relation_filenode(relid), 0) FROM pg_catalog.pg_partition_tree(" + oid + ") ORDER BY 1)::pg_catalog.text"
}

// survey returns the fingerprints of the tables with some names, for unchanged. It must be called before the snapshot is taken.
func (p *Publisher) survey(ctx context.Context, tables []string) (map[Name]string, error) {
	rows, err := p.ask(ctx, "SELECT nspname, relname, "+p.fingerprintSQL("c.oid")+" FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace "+
		"WHERE relname = ANY (ARRAY["+textutil.Commas(tables, format.QuoteLiteral)+"]::pg_catalog.name[])")
	if err != nil {
		return nil, remote(ctx, pgerr.ConnectionFailure, err, "could not receive list of replicated tables from the publisher")
	}
	found := map[Name]string{}
	for _, row := range rows {
		found[Name{string(row[0]), string(row[1])}] = string(row[2])
	}
	return found, nil
}

// unchanged returns errAgain if a table that was just copied has another fingerprint than before the snapshot. An older
// snapshot sees none of the rows that ALTER TABLE has rewritten. And if partitions have changed, or another table or column has
// taken a name, the stream does not continue from the copied rows.
func (p *Publisher) unchanged(ctx context.Context, table Name, was string) error {
	rows, err := p.ask(ctx, "SELECT "+p.fingerprintSQL(format.QuoteLiteral(table.sql())+"::pg_catalog.regclass::pg_catalog.oid"))
	if err != nil {
		return remote(ctx, pgerr.ConnectionFailure, err, "could not fetch table info for table \"%s\" from publisher", table)
	} else if len(rows) != 1 || string(rows[0][0]) != was {
		return errAgain
	}
	return nil
}

// SetFailover changes that option of a slot.
func (p *Publisher) SetFailover(ctx context.Context, name string, failover bool) error {
	if _, err := p.ask(ctx, fmt.Sprintf("%s %s (FAILOVER %t)", sender.Alter, safesql.Ident(name).String(), failover)); err != nil {
		return remote(ctx, pgerr.ProtocolViolation, err, "could not alter replication slot \"%s\"", name)
	}
	return nil
}
