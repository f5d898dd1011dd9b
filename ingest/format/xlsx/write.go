package xlsx

import (
	"archive/zip"
	"bufio"
	"cmp"
	"fmt"
	"html"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

const (
	schemas       = "http://schemas.openxmlformats.org/"
	namespace     = ` xmlns="` + schemas + `spreadsheetml/2006/main"`
	relation      = schemas + "officeDocument/2006/relationships"
	relationships = `<Relationships xmlns="` + schemas + `package/2006/relationships">`
	contentType   = ` ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.`
)

// skeleton has the parts of a workbook, ending with the start of its sheet.
var skeleton = [][2]string{
	{"[Content_Types].xml", `<Types xmlns="` + schemas + `package/2006/content-types">` +
		`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>` +
		`<Override PartName="/xl/workbook.xml"` + contentType + `sheet.main+xml"/>` +
		`<Override PartName="/xl/styles.xml"` + contentType + `styles+xml"/>` +
		`<Override PartName="/xl/worksheets/sheet1.xml"` + contentType + `worksheet+xml"/></Types>`},
	{"_rels/.rels", relationships + `<Relationship Id="rId1" Type="` + relation + `/officeDocument" Target="xl/workbook.xml"/></Relationships>`},
	{"xl/_rels/workbook.xml.rels", relationships + `<Relationship Id="rId1" Type="` + relation + `/worksheet" Target="worksheets/sheet1.xml"/>` +
		`<Relationship Id="rId2" Type="` + relation + `/styles" Target="styles.xml"/></Relationships>`},
	{"xl/workbook.xml", `<workbook` + namespace + ` xmlns:r="` + relation + `">` +
		`<sheets><sheet name="{sheet}" sheetId="1" r:id="rId1"/></sheets></workbook>`},
	{"xl/styles.xml", `<styleSheet` + namespace + `><fonts><font><sz val="11"/><name val="Calibri"/></font></fonts>` +
		`<fills><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>` +
		`<borders><border/></borders><cellStyleXfs><xf/></cellStyleXfs><cellXfs><xf numFmtId="0"/><xf numFmtId="14" applyNumberFormat="1"/>` +
		`<xf numFmtId="22" applyNumberFormat="1"/><xf numFmtId="21" applyNumberFormat="1"/></cellXfs>` +
		`<cellStyles><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>`},
	{"xl/worksheets/sheet1.xml", `<worksheet` + namespace + `><sheetFormatPr defaultColWidth="18" defaultRowHeight="15"/><sheetData>`},
}

// The indexes of cellXfs.
const numberStyle, dateStyle, timestampStyle, timeStyle = 0, 1, 2, 3

// WriteOptions implements format.Written.
func (Format) WriteOptions() []string { return []string{"header", "sheet"} }

type writer struct {
	archive       *zip.Writer
	out           *bufio.Writer // which keeps the first error
	values        *pgformat.Context
	columns, rows int
}

// Write implements format.Written.
func (Format) Write(to io.Writer, columns []format.Column, r *format.Request) (format.Writer, error) {
	header, err := r.Options.Bool("header", true)
	if err != nil {
		return nil, err
	}
	name := cmp.Or(r.Options["sheet"], "Sheet1")
	if utf8.RuneCountInString(name) > 31 || strings.ContainsAny(name, `[]:*?/\`) || strings.ContainsFunc(name, unicode.IsControl) {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid sheet name \"%s\"", name).WithHint(`Use up to 31 characters, without []:*?/\.`)
	}
	w := &writer{archive: zip.NewWriter(to), values: r.Neutral(), columns: len(columns)}
	for _, part := range skeleton {
		out, err := w.archive.Create(part[0])
		if err == nil {
			_, err = io.WriteString(out, `<?xml version="1.0" encoding="UTF-8"?>`+strings.Replace(part[1], "{sheet}", html.EscapeString(name), 1))
		}
		if err != nil {
			return nil, err
		}
		w.out = bufio.NewWriter(out)
	}
	if !header {
		return w, nil
	}
	names := make([]*vector.Vector, len(columns))
	for i, c := range columns {
		names[i] = vector.New(types.Text, 1)
		names[i].SetString(0, c.Name)
	}
	return w, cmp.Or(w.archive.SetComment(exportComment), w.writeRow(names, 0))
}

func (w *writer) Write(b *vector.Batch) (err error) {
	for k := 0; k < b.Rows() && err == nil; k++ {
		err = w.writeRow(b.Cols[:w.columns], b.Row(k))
	}
	return err
}

func (w *writer) writeRow(columns []*vector.Vector, row int) error {
	if w.rows++; w.rows > maxRows {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a sheet cannot have more than %d rows", maxRows)
	}
	fmt.Fprintf(w.out, `<row r="%d">`, w.rows)
	for i, v := range columns {
		if v.Null(row) {
			continue
		}
		if err := w.writeCell(columnName(i+1)+strconv.Itoa(w.rows), v, v.Index(row)); err != nil {
			return err
		}
	}
	_, err := w.out.WriteString("</row>")
	return err
}

func (w *writer) writeCell(reference string, v *vector.Vector, i int) error {
	text, err := pgformat.Text(nil, w.values, v, i)
	if err != nil {
		return err
	}
	switch x, as, exact := numberOf(v, i, string(text)); {
	case exact:
		fmt.Fprintf(w.out, `<c r="%s" s="%d"><v>%s</v></c>`, reference, as, strconv.FormatFloat(x, 'G', -1, 64))
	case v.Type.Root() == types.BoolType:
		fmt.Fprintf(w.out, `<c r="%s" t="b"><v>%d</v></c>`, reference, vector.Of[uint8](v)[i])
	case utf8.RuneCount(text) > maxCharacters:
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "cell %s would have more than %d characters", reference, maxCharacters)
	default:
		fmt.Fprintf(w.out, `<c r="%s" t="inlineStr"><is><t xml:space="preserve">`, reference)
		w.writeText(string(text))
		w.out.WriteString("</t></is></c>")
	}
	return nil
}

func (w *writer) writeText(text string) {
	text = html.EscapeString(text)
	for i, c := range text {
		looksEscaped := c == '_' && len(text) > i+6 && escapes.MatchString(text[i:i+6]+"_")
		if looksEscaped || c < ' ' && c != '\n' && c != '\t' || c == 0xfffe || c == 0xffff {
			fmt.Fprintf(w.out, "_x%04X_", c)
		} else {
			w.out.WriteRune(c)
		}
	}
}

// numberOf returns a value as a spreadsheet's number with its style, and whether that loses nothing.
func numberOf(v *vector.Vector, i int, text string) (x float64, as int, exact bool) {
	const epoch, maxDigits = serial1970 + decode.EpochDays, 15
	switch t := v.Type.Root(); t {
	case types.Int2, types.Int4, types.Int8, types.NumericType, types.Float4, types.Float8:
		x, err := strconv.ParseFloat(text, 64)
		short := len(strings.Trim(strings.Replace(text, ".", "", 1), "-0")) <= maxDigits && len(text) < 300
		return x, numberStyle, err == nil && text[len(text)-1] <= '9' && (short || t == types.Float8)
	case types.Date:
		x = float64(vector.Of[int32](v)[i]) + epoch
		return x, dateStyle, x > leapDay1900 && x < serial10000
	case types.Timestamp:
		micros := vector.Of[int64](v)[i]
		x = float64(micros)/decode.DayMicros + epoch
		return x, timestampStyle, x >= leapDay1900+1 && x < serial10000 && micros%1000 == 0
	case types.Time:
		micros := vector.Of[int64](v)[i]
		return float64(micros) / decode.DayMicros, timeStyle, micros%1000 == 0 && micros < decode.DayMicros
	}
	return 0, 0, false
}

func (w *writer) Close() error {
	w.out.WriteString("</sheetData></worksheet>")
	return cmp.Or(w.out.Flush(), w.archive.Close())
}
