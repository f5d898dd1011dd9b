package shell

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unsafe"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sliceutil"
)

type column struct {
	name string
	oid  uint32
}

type cell struct {
	text string
	null bool
}

func cells(values [][]byte) []cell {
	return sliceutil.Map(values, func(v []byte) cell { return cell{string(v), v == nil} })
}

// table is a receiver that keeps the last result in memory.
type table struct {
	columns []column // nil if the statement returns no rows
	rows    [][]cell
	tag     string
	title   string
	footers []string // unless nil, they replace the row count
}

func (t *table) begin(columns []column) { t.columns, t.rows = columns, nil }
func (t *table) add(row []cell) error   { t.rows = append(t.rows, row); return nil }
func (t *table) end(tag string) error   { t.tag = tag; return nil }
func (t *table) Write([]byte) (int, error) {
	return 0, errors.New("COPY TO STDOUT cannot be used here")
}

// batchBytes bounds the rows in memory. Aligned columns can widen from one batch to the next.
const batchBytes = 4 << 20

// printer is a receiver that formats results in batches. Its writer retains the first error.
type printer struct {
	w           *bufio.Writer
	style       style
	tags        bool // print command tags
	screenWidth int
	result
}

// result is the state of the result that is being printed.
type result struct {
	table
	held, printed int // bytes in rows, and the number of earlier rows
	widths        []int
	expanded      bool
	copied        bool
}

func (s *Shell) print(produce func(*printer) error) error {
	return s.paged(func(w io.Writer) error {
		p := &printer{w: bufio.NewWriter(w), style: s.style, tags: s.talkative()}
		p.screenWidth, _ = s.screenSize()
		return cmp.Or(produce(p), p.w.Flush())
	})
}

// PrintPlain writes a result in the plain format.
func PrintPlain(w io.Writer, r *pgconn.Result) error {
	if r.Err != nil {
		return r.Err
	}
	p := &printer{w: bufio.NewWriter(w), style: defaultStyle()}
	p.style.format = "plain"
	for _, f := range r.FieldDescriptions {
		p.columns = append(p.columns, column{f.Name, f.DataTypeOID})
	}
	for _, row := range r.Rows {
		p.rows = append(p.rows, cells(row))
	}
	return p.end("")
}

func (p *printer) show(t *table) error {
	p.table = *t
	return p.end("")
}

func (p *printer) Write(data []byte) (int, error) {
	p.copied = true
	return p.w.Write(data)
}

func (p *printer) add(row []cell) error {
	p.rows = append(p.rows, row)
	p.held += int(unsafe.Sizeof(row))
	for _, c := range row {
		p.held += len(c.text) + int(unsafe.Sizeof(c))
	}
	if p.held < batchBytes {
		return nil
	}
	p.writeBatch()
	return p.w.Flush()
}

func (p *printer) end(tag string) error {
	if p.columns != nil {
		if p.printed == 0 || len(p.rows) > 0 {
			p.writeBatch()
		}
		p.writeFooter()
	}
	verb, _, _ := strings.Cut(tag, " ")
	returning := slices.Contains([]string{"INSERT", "UPDATE", "DELETE", "MERGE"}, verb) && p.style.format != "plain"
	if p.tags && !p.copied && (p.columns == nil || returning) {
		p.line(tag)
	}
	p.result = result{}
	return p.w.Flush()
}

func (p *printer) line(text string) {
	p.w.WriteString(text)
	p.w.WriteByte('\n')
}

func (p *printer) decorated() bool { return p.style.tuplesOnly == "off" }

// needsHeader reports whether the title and the column names are still to be written.
func (p *printer) needsHeader() bool { return p.printed == 0 && p.decorated() }

func (p *printer) header() []cell {
	names := make([]cell, len(p.columns))
	for i, c := range p.columns {
		names[i].text = c.name
	}
	return names
}

func (p *printer) text(c cell) string {
	if c.null {
		return p.style.null
	}
	return c.text
}

func (p *printer) writeBatch() {
	if p.printed == 0 {
		p.title, p.expanded = cmp.Or(p.title, p.style.title), p.style.expanded == "on" && p.footers == nil
	}
	switch p.style.format {
	case "json", "jsonl":
		p.writeJSON()
	case "csv":
		p.writeDelimited(p.style.csvSeparator, p.csvField)
	case "unaligned":
		p.writeDelimited(p.style.fieldSeparator, p.text)
	default:
		p.writeAligned()
	}
	p.printed += len(p.rows)
	p.rows, p.held = nil, 0
}

func (p *printer) writeFooter() {
	if p.style.format == "json" {
		p.line("]")
	}
	if p.style.isData() {
		return
	}
	if p.footers == nil && p.style.footer == "on" && (!p.expanded || p.printed == 0 && p.style.format != "unaligned") {
		if p.footers = []string{fmt.Sprintf("(%d rows)", p.printed)}; p.printed == 1 {
			p.footers[0] = "(1 row)"
		}
	}
	if p.decorated() {
		for _, footer := range p.footers {
			p.line(footer)
		}
	}
	if p.style.format == "aligned" {
		p.line("")
	}
}
