package shell

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/rivo/uniseg"

	"datapunk/internal/textutil"
)

func blanks(n int) string { return strings.Repeat(" ", max(n, 0)) }
func dashes(n int) string { return strings.Repeat("-", max(n, 0)) }

// width counts terminal columns.
func width(text string) int {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return uniseg.StringWidth(text)
		}
	}
	return len(text)
}

func needsEscape(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }

// escapeControls spells out control characters other than line feeds and tabs, as psql does.
func escapeControls(text string) string {
	if !strings.ContainsFunc(text, needsEscape) {
		return text
	}
	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case !needsEscape(r):
			b.WriteString(text[:size])
		case r == '\r':
			b.WriteString(`\r`)
		case r < utf8.RuneSelf:
			fmt.Fprintf(&b, `\x%02X`, r)
		default:
			fmt.Fprintf(&b, `\u%04X`, r)
		}
		text = text[size:]
	}
	return b.String()
}

func expandTabs(line string) string {
	if !strings.Contains(line, "\t") {
		return line
	}
	parts := strings.Split(line, "\t")
	for i, part := range parts[:len(parts)-1] {
		parts[i] += blanks(8 - width(part)%8)
	}
	return strings.Join(parts, "")
}

// block is the lines of a value as they are displayed.
type block []string

func (b block) width() (n int) {
	for _, line := range b {
		n = max(n, width(line))
	}
	return n
}

// line returns line n, and the mark that follows it: + if the value continues.
func (b block) line(n int) (text, mark string) {
	switch {
	case n >= len(b):
		return "", " "
	case n == len(b)-1:
		return b[n], " "
	}
	return b[n], "+"
}

func height(row []block) (n int) {
	for _, b := range row {
		n = max(n, len(b))
	}
	return n
}

// layout splits a row's values into lines, and widens the columns to fit them.
func (p *printer) layout(row []cell) []block {
	blocks := make([]block, len(row))
	for i, c := range row {
		if p.style.format == "plain" {
			blocks[i] = block{p.text(c)}
			p.widths[i] = max(p.widths[i], utf8.RuneCountInString(p.text(c))) // scripts cut by characters
			continue
		}
		for line := range strings.SplitSeq(escapeControls(p.text(c)), "\n") {
			blocks[i] = append(blocks[i], expandTabs(line))
		}
		p.widths[i] = max(p.widths[i], blocks[i].width())
	}
	return blocks
}

func (p *printer) writeAligned() {
	if p.printed == 0 {
		p.widths = make([]int, len(p.columns))
	}
	names, rows := p.layout(p.header()), make([][]block, len(p.rows))
	for i, row := range p.rows {
		rows[i] = p.layout(row)
	}
	rule, writeRow := textutil.Join(p.widths, "-+-", dashes), p.writePlainRow
	if p.style.format == "aligned" {
		rule, writeRow = "-"+rule+"-", p.writeRow
	}
	if p.printed == 0 && p.style.expanded == "auto" && p.footers == nil {
		p.expanded = p.screenWidth > 0 && len(rule) > p.screenWidth
	}
	if p.expanded {
		p.writeRecords(names, rows)
		return
	}
	if p.needsHeader() {
		if p.title != "" {
			p.line(blanks((len(rule)-width(p.title))/2) + p.title)
		}
		writeRow(names, true)
		p.line(rule)
	}
	for _, row := range rows {
		writeRow(row, false)
	}
}

func (p *printer) writePlainRow(row []block, _ bool) {
	fields := make([]string, len(row))
	for i, b := range row {
		fields[i] = b[0] + blanks(p.widths[i]-utf8.RuneCountInString(b[0]))
	}
	p.line(strings.TrimRight(strings.Join(fields, " | "), " "))
}

func (c column) alignsRight() bool {
	const moneyOID = 790
	return c.isNumber() || slices.Contains([]uint32{moneyOID, pgtype.XIDOID, pgtype.XID8OID, pgtype.CIDOID}, c.oid)
}

func (p *printer) writeRow(row []block, centered bool) {
	for n := range height(row) {
		for i, b := range row {
			text, mark := b.line(n)
			left, padding, last := 0, p.widths[i]-width(text), i == len(row)-1
			if centered {
				left = padding / 2
			} else if p.columns[i].alignsRight() && n < len(b) {
				left = padding
			}
			p.w.WriteString(blanks(1 + left))
			p.w.WriteString(text)
			if !last || centered || mark == "+" {
				p.w.WriteString(blanks(padding-left) + mark)
			}
			if !last {
				p.w.WriteByte('|')
			}
		}
		p.line("")
	}
}

// writeRecords writes the expanded layout.
func (p *printer) writeRecords(names []block, rows [][]block) {
	nameWidth, valueWidth := 0, 0
	for _, row := range rows {
		for i, b := range row {
			nameWidth, valueWidth = max(nameWidth, names[i].width()), max(valueWidth, b.width())
		}
	}
	if p.needsHeader() && p.title != "" && len(rows) > 0 {
		p.line(p.title)
	}
	rule := dashes(nameWidth) + "-+-" + dashes(valueWidth)
	for r, row := range rows {
		if p.decorated() {
			label := fmt.Sprintf("-[ RECORD %d ]", p.printed+r+1)
			p.line(label + rule[min(len(label), len(rule)):])
		} else if p.printed+r > 0 {
			p.line(rule)
		}
		for i, b := range row {
			for n := range max(len(names[i]), len(b)) {
				name, mark := names[i].line(n)
				p.w.WriteString(name + blanks(nameWidth-width(name)) + mark + "|")
				if text, mark := b.line(n); mark == "+" {
					p.w.WriteString(" " + text + blanks(valueWidth-width(text)) + mark)
				} else if n < len(b) {
					p.w.WriteString(" " + text)
				}
				p.line("")
			}
		}
	}
}
