package fileio

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
)

// Export is one run of datapunk export.
type Export struct {
	Stdout, Stderr io.Writer

	source, format string
	options        format.Options
	session
	store store
}

var writeFlags = []optionFlag{
	{"header", "whether CSV and xlsx begin with the names (default true)", true},
	{"delimiter", "the `character` between CSV values", false},
	{"null", "the `text` for null in CSV", false},
	{"encoding", "the `name` of the encoding of CSV", false},
	{"sheet", "the `name` of a workbook's sheet", false},
	{"compression", "the `codec` within Parquet, Arrow or Avro", false},
}

// Flags defines the command's flags.
func (x *Export) Flags(flags *flag.FlagSet) {
	flags.StringVar(&x.source, "table", "", "the table or view, instead of the first operand")
	flags.StringVar(&x.source, "query", "", "the query, instead of the first operand")
	flags.StringVar(&x.format, "format", "", "csv, tsv, ndjson, parquet, arrow, avro or xlsx (default: by the file's extension)")
	x.options = defineOptions(flags, writeFlags)
	x.store.flags(flags)
}

// Run writes the file. An existing one is replaced only when the new one is complete.
func (x *Export) Run(ctx context.Context, conn *pgconn.PgConn, operands []string) error {
	if x.session = (session{ctx, conn}); x.source == "" && len(operands) == 2 {
		x.source, operands = operands[0], operands[1:]
	}
	if x.source == "" || len(operands) != 1 {
		return errors.New("export takes a table or query, and a file")
	}
	name := operands[0]
	sql, err := x.statement(name)
	if err != nil {
		return err
	}
	to, err := x.create(name)
	if err != nil {
		return err
	}
	defer to.Close()
	rows, err := x.write(sql, to, name)
	if err != nil {
		return err
	}
	if err = to.Commit(); err == nil && name != "-" {
		fmt.Fprintf(x.Stderr, "wrote %s to %s\n", counted(rows, "row"), name)
	}
	return err
}

var tableName = regexp.MustCompile(`^([^\s"(]|"[^"]*")+$`)

func (x *Export) statement(name string) (string, error) {
	if x.format != "" || name == "-" {
		name = "." + cmp.Or(x.format, "csv")
	}
	options, err := files.CopyToOptions(name)
	if err != nil && x.format != "" {
		return "", fmt.Errorf("format %q not recognized", x.format)
	} else if err != nil {
		return "", err
	}
	maps.Copy(options, x.options)
	var list []string
	for option, value := range options {
		if value != `\t` {
			value = strings.NewReplacer(`\`, `\\`, "'", "''").Replace(value)
		}
		list = append(list, quoteName(option)+" E'"+value+"'")
	}
	query := strings.TrimRight(x.source, "; \t\r\n")
	if tableName.MatchString(query) {
		query, err = x.qualified(query)
		query = "TABLE " + query
	}
	return "COPY (" + query + "\n) TO STDOUT (" + strings.Join(list, ", ") + ")", err
}

func (x *Export) write(sql string, to io.Writer, name string) (rows int64, err error) {
	if err := x.exec("SET datestyle = ISO; SET intervalstyle = postgres; SET extra_float_digits = 1"); err != nil {
		return 0, err
	}
	buffer := bufio.NewWriterSize(to, 256<<10)
	out, err := format.Compress(buffer, name)
	if err != nil {
		return 0, err
	}
	tag, err := x.conn.CopyTo(x.ctx, out, sql)
	if err != nil {
		return 0, err
	}
	return tag.RowsAffected(), cmp.Or(out.Close(), buffer.Flush())
}

func (x *Export) create(name string) (files.Upload, error) {
	if name == "-" {
		return stream{x.Stdout}, nil
	}
	if files.Scheme(name) != "" {
		x.store.start(x.interrupt)
		return files.Create(&x.store, name)
	}
	mode := os.FileMode(0o666)
	if info, err := os.Stat(name); err == nil {
		if mode = info.Mode(); !mode.IsRegular() {
			return nil, fmt.Errorf("%s is not a regular file; use - for standard output", name)
		}
		if name, err = filepath.EvalSymlinks(name); err != nil {
			return nil, err
		}
	}
	f, err := os.OpenFile(filepath.Join(filepath.Dir(name), ".datapunk-"+rand.Text()), os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode.Perm())
	if err != nil {
		return nil, fmt.Errorf("could not create %s: %w", name, errors.Unwrap(err))
	}
	return replacement{f, name}, nil
}

type stream struct{ io.Writer }

func (stream) Commit() error { return nil }
func (stream) Close()        {}

// replacement is a temporary file that Commit renames.
type replacement struct {
	*os.File
	target string
}

func (r replacement) Commit() error {
	if err := r.Sync(); err != nil {
		return err
	}
	return os.Rename(r.Name(), r.target)
}

func (r replacement) Close() {
	r.File.Close()
	os.Remove(r.Name()) // fails after Commit
}
