package xlsx

import (
	"bytes"
	"cmp"
	"io"
	"strconv"
	"strings"

	"datapunk/ingest/format/decode"
	"datapunk/ingest/format/lines"
	"datapunk/internal/pgerr"
)

// Excel's limits.
const maxColumns, maxRows, maxCharacters = 1 << 14, 1 << 20, 1<<15 - 1

// area is a range of cells. Rows and columns count from 1.
type area struct {
	left, top, right, bottom int
	given                    bool
}

// parseColumn splits a reference such as B7.
func parseColumn(reference string) (column int, row string) {
	for row = reference; row != "" && row[0]-'A' < 26 && column <= maxColumns; row = row[1:] {
		column = 26*column + int(row[0]-'A') + 1
	}
	return column, row
}

func columnName(column int) (name string) {
	for ; column > 0; column = (column - 1) / 26 {
		name = string(rune('A'+(column-1)%26)) + name
	}
	return name
}

func parseArea(text string) (a area, err error) {
	if text == "" {
		return a, nil
	}
	from, to, _ := strings.Cut(strings.ToUpper(strings.ReplaceAll(text, "$", "")), ":")
	a.left, from = parseColumn(from)
	a.right, to = parseColumn(to)
	a.top, _ = strconv.Atoi(cmp.Or(from, "1"))
	a.bottom, _ = strconv.Atoi(cmp.Or(to, strconv.Itoa(maxRows)))
	if a.given = true; a.left < 1 || a.right < a.left || a.right > maxColumns || a.top < 1 || a.bottom < a.top {
		return a, pgerr.Newf(pgerr.InvalidParameterValue, "invalid range \"%s\"", text).WithHint("Write it as B2:F100, B2:F or B:F.")
	}
	return a, nil
}

func (a area) has(column, row int) bool {
	return !a.given || column >= a.left && column <= a.right && row >= a.top && row <= a.bottom
}

type cell struct {
	column int
	text   string
}

// sheet is one pass over the rows. As an io.Reader it returns them for csv.OpenRecords.
type sheet struct {
	*workbook
	xml     *scanner
	row     int
	cells   []cell // that have values
	out     bytes.Buffer
	written int // line ends
	err     error
}

// nextRow moves to the next row that has values.
func (s *sheet) nextRow() bool {
	if s.xml == nil {
		s.xml = s.scan(s.sheet)
	}
	for s.cells = s.cells[:0]; len(s.cells) == 0 && s.xml.next(); {
		if !s.xml.starts("row") {
			continue
		}
		row := cmp.Or(s.xml.number("r"), s.row+1)
		if row <= s.row || row > s.row+maxRows {
			decode.Failf("row %d follows row %d", row, s.row)
		}
		s.row = row
		if s.readCells(); s.exported {
			return true
		}
	}
	return len(s.cells) > 0
}

func (s *sheet) readCells() {
	for previous, size := 0, 0; s.xml.within("row"); {
		if !s.xml.starts("c") {
			continue
		}
		column, _ := parseColumn(s.xml.attribute("r"))
		if column = cmp.Or(column, previous+1); column <= previous || column > maxColumns || size > maxToken {
			decode.Failf("row %d is too long, or its cells are out of order", s.row)
		}
		if previous = column; !s.area.has(column, s.row) {
			continue
		}
		if text := s.readCell(column); text != "" || s.exported {
			s.cells, size = append(s.cells, cell{column, text}), size+len(text)
		}
	}
}

func (s *sheet) readCell(column int) (value string) {
	x := s.xml
	kind, styleIndex, formula := cmp.Or(x.attribute("t"), "n"), x.number("s"), false
	for x.within("c") {
		if formula = formula || x.starts("f"); x.starts("v") {
			value = x.content()
		} else if x.starts("is") {
			value, kind = x.richText("is"), "str"
		}
	}
	switch {
	case value == "" && formula && kind == "n":
		decode.Must(pgerr.Newf(pgerr.BadCopyFileFormat, "cell %s%d has a formula without a result", columnName(column), s.row).
			WithHint("Open and save the workbook in a spreadsheet program, or exclude the cell with the option range."))
	case value == "":
	case kind == "s":
		i, err := strconv.Atoi(strings.TrimSpace(value))
		if err != nil || i < 0 || i >= len(s.ends)-1 {
			decode.Failf("cell %s%d refers to a missing string", columnName(column), s.row)
		}
		return string(s.strings[s.ends[i]:s.ends[i+1]])
	case kind == "b":
		return strconv.FormatBool(value == "1" || value == "true")
	case kind == "n":
		var as style
		if styleIndex >= 0 && styleIndex < len(s.styles) {
			as = s.styles[styleIndex]
		}
		return as.render(value, s.epoch04)
	}
	return value
}

func (s *sheet) Read(p []byte) (int, error) {
	if s.out.Len() == 0 && s.err == nil {
		s.err = decode.Catch(func() {
			for s.out.Len() < len(p) && s.nextRow() {
				s.writeRow()
			}
		})
	}
	if s.out.Len() > 0 {
		return s.out.Read(p)
	}
	if s.err != nil {
		return 0, s.file.Wrap(s.err)
	}
	return 0, io.EOF
}

func (s *sheet) writeRow() {
	for ; s.written < s.row-1; s.written++ {
		s.out.WriteByte(lines.RecordSeparator)
	}
	column := s.area.left
	for _, c := range s.cells {
		if c.column < s.area.left || c.column > s.area.right {
			decode.Must(pgerr.Newf(pgerr.BadCopyFileFormat, "cell %s%d is outside the columns of the first rows", columnName(c.column), s.row).
				WithHint("Choose the columns, as in range => '%s:%s'.", columnName(s.area.left), columnName(s.area.right)))
		}
		s.out.WriteString(strings.Repeat(",", c.column-column))
		if column = c.column; c.text == "" || strings.ContainsAny(c.text, "\",\r\n\x1a\x1e") {
			c.text = `"` + strings.ReplaceAll(c.text, `"`, `""`) + `"`
		}
		s.out.WriteString(c.text)
	}
	s.out.WriteString(strings.Repeat(",", s.area.right-column))
	if s.exported { // the last row may be a single null
		s.out.WriteByte(lines.RecordSeparator)
		s.written++
	}
}
