package servertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// A logic file is statements with what they give, in blocks separated by blank
// lines:
//
//	statement
//	INSERT INTO t VALUES (1)
//	----
//	INSERT 0 1
//
//	query [unordered]
//	SELECT …
//	----
//	a:int4 b:text
//	1|one
//	NULL|''
//
// A statement gives its command tag, notices before it; an error is the line
// `ERROR CODE: message`, with lines `DETAIL: …`, `HINT: …` and `OBJECT: …` (the schema, table, column,
// type and constraint that it names) after it, and with the word context after statement or query,
// `QUERY: …` and `CONTEXT: …`; a query's first line is its columns with types. A copy is a COPY FROM STDIN in the first line, and its data in
// the others, or a COPY TO STDOUT, whose data is ignored. Comments begin with #. The same files run against PostgreSQL.
//
// Minor releases of PostgreSQL answer differently now and then. A block with a release in its first line, as in
// `query 15.20`, has the answer of that release and later ones; older ones run it, and may say anything.
//
// In a file of testdata/isolation each block begins with its session, as in `a: statement`.

// Block is one statement of a file.
type Block struct {
	Line      int
	Session   string // empty where a file has only one
	Head      string
	SQL       string
	Want      []string
	Unordered bool
	Since     int // the release, as in server_version_num, that first gave the answer; 0 for all
}

// ReadLogic takes a file apart.
func ReadLogic(path string) ([]Block, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var out []Block
	var block *Block
	var sql []string
	want := false
	flush := func() {
		if block != nil {
			block.SQL = strings.Join(sql, "\n")
			out = append(out, *block)
		}
		block, sql, want = nil, nil, false
	}
	for i, line := range strings.Split(string(text), "\n") {
		switch {
		case line == "":
			flush()
		case block == nil && strings.HasPrefix(line, "#"):
		case block == nil:
			session, head, several := strings.Cut(line, ": ")
			if !several {
				session, head = "", line
			}
			f := strings.Fields(head)
			if f[0] != "statement" && f[0] != "query" && f[0] != "copy" {
				return nil, fmt.Errorf("%s:%d: %q is neither statement nor query nor copy", path, i+1, line)
			}
			block = &Block{Line: i + 1, Session: session, Head: head, Unordered: slices.Contains(f, "unordered"), Since: ParseVersion(f[len(f)-1])}
		case want:
			block.Want = append(block.Want, line)
		case line == "----":
			want = true
		default:
			sql = append(sql, line)
		}
	}
	flush()
	return out, nil
}

// ParseVersion turns 15.20, with or without more after a space, into 150020; other words give 0.
func ParseVersion(version string) int {
	number, _, _ := strings.Cut(version, " ")
	major, minor, _ := strings.Cut(number, ".")
	a, err := strconv.Atoi(major)
	b, err2 := strconv.Atoi(minor)
	if err != nil || err2 != nil {
		return 0
	}
	return a*10000 + b
}

// typeNames prints result types by OID.
var typeNames = map[uint32]string{16: "bool", 17: "bytea", 18: "char", 19: "name", 20: "int8", 21: "int2", 23: "int4", 25: "text", 26: "oid", 114: "json",
	700: "float4", 701: "float8", 705: "unknown", 1042: "bpchar", 1043: "varchar", 1082: "date", 1083: "time", 1114: "timestamp", 1184: "timestamptz",
	1186: "interval", 1266: "timetz", 600: "point", 601: "lseg", 602: "path", 603: "box", 604: "polygon", 628: "line", 718: "circle", 650: "cidr", 774: "macaddr8", 790: "money", 829: "macaddr", 869: "inet", 1560: "bit", 1562: "varbit", 1700: "numeric", 2249: "record", 2950: "uuid", 3802: "jsonb", 1007: "_int4", 1009: "_text", 1016: "_int8", 2205: "regclass", 2278: "void"}

// copy runs a COPY. CopyFrom is no substitute for CopyTo: it waits for ever if the whole reply arrives before it has sent its data.
func (b *Block) copy(ctx context.Context, conn *pgconn.PgConn) (pgconn.CommandTag, error) {
	sql, data, _ := strings.Cut(b.SQL, "\n")
	if strings.Contains(strings.ToLower(sql), "to stdout") {
		return conn.CopyTo(ctx, io.Discard, sql)
	}
	return conn.CopyFrom(ctx, strings.NewReader(data+"\n"), sql)
}

// Run runs one block on a connection and returns what it gave, in the file's form.
func (b *Block) Run(ctx context.Context, conn *pgconn.PgConn, notices *[]string) []string {
	*notices = nil
	if strings.HasPrefix(b.Head, "copy") {
		tag, err := b.copy(ctx, conn)
		if err != nil {
			return b.failure(*notices, err)
		}
		return append(*notices, tag.String())
	}
	results, err := conn.Exec(ctx, b.SQL).ReadAll()
	var out []string
	for _, r := range results {
		if r.Err != nil {
			continue
		}
		if len(r.FieldDescriptions) > 0 || strings.HasPrefix(b.Head, "query") && r.CommandTag.Select() {
			var head []string
			for _, f := range r.FieldDescriptions {
				name := typeNames[f.DataTypeOID]
				if f.DataTypeOID >= 16384 {
					name = "own" // made by the file
				}
				if name == "" {
					name = fmt.Sprint(f.DataTypeOID)
				}
				head = append(head, f.Name+":"+name)
			}
			out = append(out, strings.Join(head, " "))
			var rows []string
			for _, row := range r.Rows {
				var vals []string
				for _, v := range row {
					switch {
					case v == nil:
						vals = append(vals, "NULL")
					case len(v) == 0:
						vals = append(vals, "''")
					default:
						vals = append(vals, strings.ReplaceAll(string(v), "\n", `\n`))
					}
				}
				rows = append(rows, strings.Join(vals, "|"))
			}
			if b.Unordered {
				sort.Strings(rows)
			}
			out = append(out, rows...)
		}
		if !strings.HasPrefix(b.Head, "query") {
			out = append(out, r.CommandTag.String())
		}
	}
	out = append(*notices, out...)
	if err != nil {
		return b.failure(out, err)
	}
	return out
}

// failure appends an error's lines.
func (b *Block) failure(out []string, err error) []string {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return append(out, "LOST: "+err.Error())
	}
	line := "ERROR " + e.Code + ": " + e.Message
	if e.Position > 0 {
		line += fmt.Sprintf(" at %d", e.Position)
	}
	out = append(out, line)
	if e.Detail != "" {
		out = append(out, "DETAIL: "+strings.ReplaceAll(e.Detail, "\n", `\n`))
	}
	if hint, _, _ := strings.Cut(e.Hint, "This works at compatibility level"); hint != "" { // PostgreSQL has no levels
		out = append(out, "HINT: "+strings.TrimSuffix(hint, "\n"))
	}
	var object []string
	for _, f := range [][2]string{{"schema", e.SchemaName}, {"table", e.TableName}, {"column", e.ColumnName}, {"type", e.DataTypeName}, {"constraint", e.ConstraintName}} {
		if f[1] != "" {
			object = append(object, f[0]+" "+f[1])
		}
	}
	if object != nil {
		out = append(out, "OBJECT: "+strings.Join(object, ", "))
	}
	if strings.HasSuffix(b.Head, " context") {
		if e.InternalQuery != "" {
			out = append(out, fmt.Sprintf("QUERY: %s at %d", strings.ReplaceAll(e.InternalQuery, "\n", `\n`), e.InternalPosition))
		}
		if e.Where != "" {
			out = append(out, "CONTEXT: "+strings.ReplaceAll(e.Where, "\n", `\n`))
		}
	}
	return out
}
