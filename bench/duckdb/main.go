// Command duckdb asks DuckDB the questions of a benchmark, so that its times stand beside Datapunk's.
//
//	duckdb -schema schema.sql -rows DIR
//
// loads the tables that the schema makes from DIR/TABLE.tsv, and says how many ms that took. For each file with a query that it reads
// the name of, it prints how many ms the query took. So a script can ask both servers in turn. A tab and the name of a CSV file may
// follow the name: then it prints how that answer differs from DuckDB's, or an empty line. Several names, separated by spaces,
// are run at once, each by its own connection.
package main

import (
	"bufio"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	_ "github.com/duckdb/duckdb-go/v2"
)

func main() {
	schema := flag.String("schema", "", "file that makes the tables")
	rows := flag.String("rows", "", "directory with a file for each table")
	derived := flag.String("derived", "", "file with statements to run after loading")
	threads := flag.Int("threads", 2, "threads of DuckDB")
	database := flag.String("database", "", "database file; by default the tables are in memory")
	flag.Parse()
	if err := run(*database, *schema, *rows, *derived, *threads); err != nil {
		log.Fatal(err)
	}
}

// prelude defines the PostgreSQL names that DuckDB lacks.
const prelude = `CREATE TYPE jsonb AS json; CREATE MACRO date_bin(stride, t, origin) AS time_bucket(stride, t, origin);
	CREATE MACRO first(v, t) AS arg_min(v, t); CREATE MACRO last(v, t) AS arg_max(v, t);`

func run(database, schema, rows, derived string, threads int) error {
	db, err := sql.Open("duckdb", fmt.Sprintf("%s?threads=%d", database, threads))
	if err != nil {
		return err
	}
	defer db.Close()
	text, err := os.ReadFile(schema)
	if err != nil {
		return err
	}
	begun := time.Now()
	if _, err := db.Exec(prelude + string(text)); err != nil {
		return err
	}
	for _, m := range regexp.MustCompile(`(?i)create table (\w+)`).FindAllStringSubmatch(string(text), -1) {
		if _, err := db.Exec(fmt.Sprintf("copy %s from '%s' (delimiter '\t', header false, quote '', nullstr '\\N')", m[1], filepath.Join(rows, m[1]+".tsv"))); err != nil {
			return fmt.Errorf("%s: %w", m[1], err)
		}
	}
	if derived != "" {
		statements, err := os.ReadFile(derived)
		if err != nil {
			return err
		}
		if _, err := db.Exec(string(statements)); err != nil {
			return fmt.Errorf("%s: %w", derived, err)
		}
	}
	fmt.Println(time.Since(begun).Milliseconds())
	files := bufio.NewScanner(os.Stdin)
	for files.Scan() {
		file, answer, compared := strings.Cut(files.Text(), "\t")
		var queries []string
		for name := range strings.FieldsSeq(file) {
			query, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			queries = append(queries, string(query))
		}
		var reply any
		if begun := time.Now(); compared {
			reply, err = compare(db, queries[0], answer)
		} else {
			err = askAll(db, queries)
			reply = time.Since(begun).Milliseconds()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		fmt.Println(reply)
	}
	return files.Err()
}

// askAll runs scripts concurrently.
func askAll(db *sql.DB, scripts []string) error {
	var clients sync.WaitGroup
	errs := make([]error, len(scripts))
	for i, script := range scripts {
		clients.Go(func() { errs[i] = ask(db, script) })
	}
	clients.Wait()
	return errors.Join(errs...)
}

// ask reads all rows of a query.
func ask(db *sql.DB, query string) error {
	rows, err := db.Query(query)
	if err != nil {
		return err
	}
	defer rows.Close()
	columns, err := rows.Columns()
	if err != nil {
		return err
	}
	values, places := make([]any, len(columns)), make([]any, len(columns))
	for i := range values {
		places[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(places...); err != nil {
			return err
		}
	}
	return rows.Err()
}
