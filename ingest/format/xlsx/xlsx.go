// Package xlsx reads and writes Excel workbooks. A sheet is streamed to the CSV reader, so that titles, headers and types are detected
// alike in both formats. Only the shared strings are held in memory.
package xlsx

import (
	"archive/zip"
	"bufio"
	"cmp"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"datapunk/ingest/format"
	"datapunk/ingest/format/csv"
	"datapunk/ingest/format/decode"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// Format is Office Open XML.
type Format struct{}

// Options implements format.Format.
func (Format) Options() []string {
	return append([]string{"all_varchar", "header", "null", "nullstr", "range", "sample_size", "sheet", "skip", csv.TotalsOption}, spelling.Options...)
}

type workbook struct {
	file     *format.File
	request  *format.Request
	archive  *zip.Reader
	sheet    string // the name of its part
	area     area
	exported bool // see IsExport
	epoch04  bool // dates count from 1904
	styles   []style
	strings  format.Buffer
	ends     []int32 // of the shared strings, after a 0
}

// Open implements format.Format.
func (Format) Open(f *format.File, r *format.Request) (_ format.Table, err error) {
	if err := f.Unpack(r.Interrupt); err != nil {
		return nil, err
	}
	var head [4]byte
	if f.ReadFull(head[:], 0) == nil && string(head[:]) == "\xd0\xcf\x11\xe0" {
		return nil, f.Errorf(pgerr.FeatureNotSupported, "xls files and encrypted workbooks are not supported").
			WithHint("Save the workbook as xlsx without a password.")
	}
	if string(head[:2]) != "PK" {
		return nil, f.Errorf(pgerr.BadCopyFileFormat, "it is empty, or not an xlsx workbook")
	}
	w := &workbook{file: f, request: r, ends: []int32{0}}
	if w.area, err = parseArea(r.Options["range"]); err != nil {
		return nil, err
	}
	if w.archive, err = f.Archive(); err != nil {
		return nil, err
	}
	if w.exported = w.archive.Comment == exportComment && r.Options["header"]+r.Options["skip"]+r.Options["range"] == ""; w.exported {
		r = new(*r)
		r.Options = format.Options{"header": "true", "skip": "0", csv.TotalsOption: "keep"}
		maps.Copy(r.Options, w.request.Options)
	}
	if err := decode.Catch(w.load); err != nil {
		return nil, f.Wrap(err)
	}
	records := *f
	records.Generate = func() (io.ReadCloser, error) { return io.NopCloser(&sheet{workbook: w}), nil }
	return csv.OpenRecords(&records, r)
}

// exportComment is the ZIP comment of a workbook that Write has given a header. Spreadsheet programs drop it when they save.
const exportComment = "Datapunk table"

// IsExport reports whether a workbook is as Write has left it. Its empty strings and rows without values are data.
func IsExport(f *format.File) bool {
	archive, err := f.Archive()
	return err == nil && archive.Comment == exportComment
}

// scan opens a part. It holds nothing but memory, and need not be closed.
func (w *workbook) scan(name string) *scanner {
	i := slices.IndexFunc(w.archive.File, func(f *zip.File) bool { return strings.EqualFold(strings.ReplaceAll(f.Name, `\`, "/"), name) })
	if i < 0 {
		decode.Failf("the workbook has no part \"%s\"", name)
	}
	in, err := w.archive.File[i].Open()
	decode.Must(err)
	return &scanner{in: bufio.NewReaderSize(in, 32<<10), memory: budget.Growth{Stop: w.request.Interrupt}}
}

// relationships returns the parts that one refers to, by their IDs and by the last segment of their types.
func (w *workbook) relationships(part string) map[string]string {
	targets := map[string]string{}
	dir, name := path.Split(part)
	for s := w.scan(dir + "_rels/" + name + ".rels"); s.next(); {
		if !s.starts("Relationship") {
			continue
		}
		target, absolute := strings.CutPrefix(s.attribute("Target"), "/")
		if !absolute {
			target = path.Join(dir, target)
		}
		targets[s.attribute("Id")], targets["/"+path.Base(s.attribute("Type"))] = target, target
	}
	return targets
}

func (w *workbook) load() {
	main := cmp.Or(w.relationships("")["/officeDocument"], "xl/workbook.xml")
	if path.Ext(main) == ".bin" {
		decode.Must(pgerr.Unsupported("the xlsb format"))
	}
	parts := w.relationships(main)
	sheets := w.listSheets(w.scan(main), parts)
	if name := parts["/styles"]; name != "" {
		w.styles = readStyles(w.scan(name))
	}
	if name := parts["/sharedStrings"]; name != "" {
		w.readStrings(w.scan(name))
	}
	if w.chooseSheet(sheets); !w.area.given {
		w.findColumns()
	}
}

type sheetEntry struct {
	name, part string
	visible    bool
}

func (w *workbook) listSheets(s *scanner, parts map[string]string) (sheets []sheetEntry) {
	for s.next() {
		if s.starts("workbookPr") && slices.Contains([]string{"1", "true"}, s.attribute("date1904")) {
			w.epoch04 = true
		}
		if part := parts[s.attribute("id")]; s.starts("sheet") && !strings.Contains(part, "chartsheets/") {
			sheets = append(sheets, sheetEntry{s.attribute("name"), part, cmp.Or(s.attribute("state"), "visible") == "visible"})
		}
	}
	return sheets
}

// chooseSheet selects the requested sheet, or the only visible one that has values.
func (w *workbook) chooseSheet(sheets []sheetEntry) {
	wanted := w.request.Options["sheet"]
	visible := slices.DeleteFunc(slices.Clone(sheets), func(s sheetEntry) bool { return !s.visible })
	candidates := visible
	if wanted != "" {
		candidates = slices.DeleteFunc(sheets, func(s sheetEntry) bool { return !strings.EqualFold(s.name, wanted) })
	}
	switch filled := slices.DeleteFunc(slices.Clone(candidates), w.isEmpty); {
	case len(candidates) == 0 && wanted == "":
		decode.Failf("it has no visible sheet")
	case len(candidates) == 0:
		decode.Must(pgerr.Newf(pgerr.UndefinedObject, "there is no sheet \"%s\"", wanted).WithDetail("Its sheets are %q.", sheetNames(visible)))
	case len(filled) > 1 && wanted == "":
		decode.Must(pgerr.Newf(pgerr.DataException, "it is ambiguous which of the sheets %q is meant", sheetNames(filled)).
			WithHint("Choose one with sheet => 'name'."))
	case len(filled) > 0:
		w.sheet = filled[0].part
	case !w.area.given && w.request.Columns == nil && !w.request.Partial:
		decode.Failf("sheet \"%s\" is empty", candidates[0].name)
	default:
		w.sheet = candidates[0].part
	}
}

// isEmpty reports whether a sheet has no value in the requested area. Reading it reports any damage.
func (w *workbook) isEmpty(s sheetEntry) (empty bool) {
	w.sheet = s.part
	if err := decode.Catch(func() { empty = !(&sheet{workbook: w}).nextRow() }); err != nil && format.Interrupted(err) {
		decode.Must(err)
	}
	return empty
}

func sheetNames(sheets []sheetEntry) []string {
	return sliceutil.Map(sheets, func(s sheetEntry) string { return s.name })
}

func (w *workbook) readStrings(s *scanner) {
	for s.next() {
		if !s.starts("si") {
			continue
		}
		_, err := io.WriteString(&w.strings, s.richText("si"))
		if decode.Must(err); len(w.ends) == cap(w.ends) {
			decode.Must(budget.Check(8 * int64(len(w.ends))))
		}
		w.ends = append(w.ends, int32(len(w.strings)))
	}
}

// findColumns narrows the area to the columns that have values in the first rows.
func (w *workbook) findColumns() {
	const sampleRows = 1000
	left, right := maxColumns, 0
	for s, n := (&sheet{workbook: w}), 0; n < sampleRows && s.nextRow(); n++ {
		if len(s.cells) > 0 {
			left, right = min(left, s.cells[0].column), max(right, s.cells[len(s.cells)-1].column)
		}
	}
	w.area.left, w.area.right = left, right
}
