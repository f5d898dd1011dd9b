package clientcopy

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/types/safesql"
)

// Export writes a table or query to a file.
type Export struct {
	Create func(name string) (files.Upload, error)
	Rows   int64

	source, format string
	escape         bool
	options        format.Options
	session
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
	flags.BoolVar(&x.escape, "escape-formulas", false, "keep formulas as text in CSV for spreadsheets: put ' before texts that begin with =, +, - or @")
	x.options = defineOptions(flags, writeFlags)
}

// Run writes the file.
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
	to, err := x.Create(name)
	if err != nil {
		return err
	}
	defer to.Close()
	if x.Rows, err = x.write(sql, to, name); err != nil {
		return err
	}
	return to.Commit()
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
		list = append(list, safesql.Ident(option).String()+" E'"+value+"'")
	}
	query := strings.TrimRight(x.source, "; \t\r\n")
	if tableName.MatchString(query) {
		query, err = x.qualified(query)
		query = "TABLE " + query
	}
	if x.escape && options["format"] != "csv" {
		return "", errors.New("--escape-formulas applies only to CSV; a workbook's texts are never formulas")
	} else if x.escape && err == nil {
		query, err = x.escapeFormulas(query)
		list = append(list, "force_quote *") // a spreadsheet may also split at other delimiters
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
