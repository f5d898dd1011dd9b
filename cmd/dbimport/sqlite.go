//go:build !no_connect

package dbimport

import (
	"cmp"
	"database/sql"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	_ "github.com/mattn/go-sqlite3" // the driver

	"datapunk/ingest/mysqlschema"
	"datapunk/internal/sliceutil"
	"datapunk/internal/sqlscan"
)

// sqliteImport imports one snapshot of a SQLite file, including the commits in its write-ahead log.
type sqliteImport struct {
	*Import
	source    *sql.Tx
	relations localNames
	tables    []*sqliteTable
	views     [][]string // names and definitions
}

func (x *Import) importSQLite(name, path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	address := url.URL{Scheme: "file", Path: path, RawQuery: fmt.Sprint("mode=ro&_busy_timeout=", x.timeout.Milliseconds())}
	db, err := sql.Open("sqlite3", address.String())
	if err != nil {
		return err
	}
	defer db.Close()
	s := &sqliteImport{Import: x, relations: localNames{}}
	if s.source, err = db.BeginTx(x.ctx, nil); err == nil {
		defer s.source.Rollback()
		err = inOrder(s.readSchema,
			func() error { return cmp.Or(x.target.exec("BEGIN"), x.createSchema(quoteName(x.schema))) },
			func() error { return x.target.exec("SET LOCAL search_path = " + quoteName(x.schema)) },
			s.eachTable(s.readColumns, s.chooseTypes, s.load, s.addIdentity, s.addDefaults, s.addIndexes, s.addChecks),
			s.eachTable(s.addForeignKeys), s.addViews)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return x.commit(len(s.tables))
}

func (s *sqliteImport) eachTable(steps ...func(*sqliteTable) error) func() error {
	return func() error {
		for _, t := range s.tables {
			for _, step := range steps {
				if err := step(t); err != nil {
					return fmt.Errorf("table %s: %w", t.source, err)
				}
			}
		}
		return nil
	}
}

// scan passes each row's values as nil, int64, float64, string or []byte.
func (s *sqliteImport) scan(query string, args []any, use func([]any) error) error {
	rows, err := s.source.Query(query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	names, err := rows.Columns()
	values, places := make([]any, len(names)), make([]any, len(names))
	for i := range values {
		places[i] = &values[i]
	}
	for err == nil && rows.Next() {
		if err = rows.Scan(places...); err == nil {
			err = use(values)
		}
	}
	return cmp.Or(err, rows.Err())
}

// query returns rows as text, with "" for null.
func (s *sqliteImport) query(query string, args ...any) (rows [][]string, err error) {
	err = s.scan(query, args, func(values []any) error {
		row := sliceutil.Map(values, sqliteText)
		rows = append(rows, row)
		return nil
	})
	return rows, err
}

// indexStorage matches the tables in which FTS and R*Tree keep their indexes. The texts of FTS are in NAME_content, which is imported.
var indexStorage = regexp.MustCompile(`^(.*)_(data|idx|docsize|config|segments|segdir|stat|node|parent|rowid)$`)

func (s *sqliteImport) readSchema() error {
	if _, err := s.source.Exec("PRAGMA trusted_schema = off; PRAGMA cell_size_check = on"); err != nil {
		return err
	}
	rows, err := s.query(`SELECT iif(type = 'table' AND rootpage = 0, 'virtual', type), name, tbl_name, sql FROM sqlite_schema
		WHERE name NOT GLOB 'sqlite_*' AND type <> 'index' ORDER BY name`)
	var virtual []string
	for _, row := range rows {
		kind, name, table, definition := row[0], row[1], row[2], row[3]
		if kind == "virtual" {
			virtual = append(virtual, name)
		}
		switch stores := indexStorage.FindStringSubmatch(name); {
		case kind == "view" && s.filter.wantsView("main", name):
			s.rename(s.relations, name)
			s.views = append(s.views, []string{name, definition})
		case !s.filter.wantsTable("main", table):
		case kind == "trigger":
			s.report.Omitted("trigger "+name, "triggers are not translated; rewrite them in PL/pgSQL")
		case kind == "virtual", stores != nil && slices.Contains(virtual, stores[1]):
			s.report.Omitted("table "+name, "virtual tables and their indexes are not translated")
		default:
			s.tables = append(s.tables, &sqliteTable{source: name, name: s.qualified(s.rename(s.relations, name)), definition: scanSQLite(definition)})
		}
	}
	return cmp.Or(err, s.filter.check(len(s.tables)))
}

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func (s *sqliteImport) qualified(name string) string { return quoteName(s.schema) + "." + name }

// localNames has the quoted names that are taken in a schema or table of the target.
type localNames map[string]bool

// rename returns a name in lower case, as unquoted names in queries need it, and reports any other change.
func (s *sqliteImport) rename(taken localNames, source string) string {
	const maxName = 63
	folded := sqlscan.Fold(source)
	clipped := func(suffix string) string {
		return quoteName(strings.ToValidUTF8(folded[:min(len(folded), maxName-len(suffix))], "") + suffix)
	}
	name := clipped("")
	if slices.Contains([]string{"", "xmin", "xmax", "cmin", "cmax", "ctid", "tableoid"}, folded) {
		name = clipped("_")
	}
	for n := 2; taken[name]; n++ {
		name = clipped(fmt.Sprint("_", n))
	}
	if taken[name] = true; name != quoteName(folded) {
		s.report.Changed(source, "renamed to "+name)
	}
	return name
}

func (s *sqliteImport) addViews() error {
	var columns []*sqliteColumn
	for _, t := range s.tables {
		columns = append(columns, t.columns...)
	}
	var steps []mysqlschema.Step
	for _, view := range s.views {
		object, tokens := "view "+view[0], scanSQLite(view[1])
		if body, ok := s.translate(object, tokens.From(tokens.Find("VIEW")+2), columns); ok {
			steps = append(steps, mysqlschema.Step{Object: object, SQL: "CREATE VIEW " + s.qualified(quoteName(sqlscan.Fold(view[0]))) + " " + body})
		}
	}
	return (&loader{Import: s.Import}).createViews(steps)
}
