package payload

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/app/rest/schema"
	"datapunk/ingest/format"
	"datapunk/ingest/format/bom"
	"datapunk/ingest/format/lines"
	"datapunk/internal/pgerr"
)

// MaxExpanded bounds a CSV body after decoding, and as JSON, which repeats the header in each row.
const MaxExpanded = 64 << 20

// csvTable converts records to JSON objects.
type csvTable struct {
	names      []string
	categories []byte // pg_type.typcategory of each column
	semicolons bool   // as saved where the decimal mark is a comma
}

func fromCSV(body []byte, charset string, table *schema.Table) (*Payload, error) {
	text, err := decode(body, charset)
	if err != nil {
		return nil, err
	}
	reader := newReader(text)
	t, rows := csvTable{semicolons: reader.Comma == ';'}, []byte{'['}
	for len(rows) <= MaxExpanded {
		record, err := reader.Read()
		switch {
		case err == io.EOF && t.names == nil:
			return nil, Invalid("The CSV has no header")
		case err == io.EOF:
			return fromRows(append(bytes.TrimSuffix(rows, []byte{','}), ']')), nil
		case err != nil:
			return nil, Invalid("Invalid CSV: %v", err)
		case blank(record) && len(t.names) != 1:
		case t.names == nil:
			err = t.setHeader(record, table)
		case len(record) < len(t.names) || !blank(record[len(t.names):]):
			line, _ := reader.FieldPos(0)
			return nil, Invalid("All lines must have same number of fields").WithDetails("Line %d has %d, and the header %q has %d.", line, len(record), t.names, len(t.names))
		default:
			rows, err = t.appendRow(rows, record)
		}
		if err != nil {
			line, _ := reader.FieldPos(0)
			return nil, Invalid("Invalid CSV in line %d: %v", line, err)
		}
	}
	return nil, TooLarge()
}

// TooLarge returns the error for exceeding MaxExpanded.
func TooLarge() error { return Invalid("The CSV expands to more than %d bytes", MaxExpanded) }

func blank(record []string) bool {
	return !slices.ContainsFunc(record, func(field string) bool { return strings.TrimSpace(field) != "" })
}

func decode(body []byte, charset string) (string, error) {
	in, err := lines.Decode(&format.File{ReaderAt: bytes.NewReader(body), Name: "body", Size: int64(len(body))}, strings.ToLower(charset))
	notText := Invalid("The CSV is not valid UTF-8").WithHint("Name its encoding, as in Content-Type: text/csv; charset=windows-1252.")
	if err != nil && pgerr.Of(err).Code == pgerr.CharacterNotInRepertoire {
		return "", notText
	} else if err != nil {
		return "", err
	}
	defer in.Close()
	switch text, err := io.ReadAll(io.LimitReader(in, MaxExpanded+1)); {
	case err != nil:
		return "", err
	case len(text) > MaxExpanded:
		return "", TooLarge()
	case !lines.Text(text):
		return "", notText
	default:
		return string(bom.Decode(text)), nil
	}
}

// newReader takes the first delimiter outside quotes in the first line, which may be Excel's "sep=;".
func newReader(text string) *csv.Reader {
	if end := strings.IndexAny(text, "\r\n"); end >= 0 && !strings.HasPrefix(strings.TrimLeft(text[end:], "\r"), "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	first, _, _ := strings.Cut(strings.TrimLeft(text, " \r\n"), "\n")
	if strings.HasPrefix(text, "sep=") {
		text = text[len(first):]
	}
	reader, quoted := csv.NewReader(strings.NewReader(text)), false
	reader.FieldsPerRecord, reader.ReuseRecord = -1, true
	for _, c := range first {
		if c == '"' {
			quoted = !quoted
		} else if !quoted && strings.ContainsRune(",;\t|", c) {
			reader.Comma = c
			break
		}
	}
	reader.TrimLeadingSpace = reader.Comma != '\t' && strings.Contains(first, string(reader.Comma)+" ")
	return reader
}

func (t *csvTable) setHeader(record []string, table *schema.Table) error {
	for blank(record[len(record)-1:]) {
		record = record[:len(record)-1]
	}
	if len(record) > maxKeys {
		return errors.New("too many columns")
	}
	for _, name := range record {
		category := byte('S')
		if c := findColumn(table, name); c != nil {
			name, category = c.Name, c.Type.Category
		}
		if slices.Contains(t.names, name) {
			return errors.New("the header has " + strconv.Quote(name) + " twice")
		}
		t.names, t.categories = append(t.names, name), append(t.categories, category)
	}
	return nil
}

// findColumn ignores case and spaces if that leaves one column.
func findColumn(table *schema.Table, name string) (found *schema.Column) {
	if table == nil {
		return nil
	}
	if c := table.Column(name); c != nil {
		return c
	}
	name = strings.Join(strings.Fields(name), "_")
	for _, c := range table.Columns {
		if strings.EqualFold(strings.ReplaceAll(c.Name, " ", "_"), name) {
			if found != nil {
				return nil
			}
			found = c
		}
	}
	return found
}

func (t *csvTable) appendRow(rows []byte, record []string) (_ []byte, err error) {
	row := make(map[string]any, len(t.names))
	for i, name := range t.names {
		if row[name], err = t.value(record[i], t.categories[i]); err != nil {
			return nil, err
		}
	}
	text, err := json.Marshal(row)
	return append(append(rows, text...), ','), err
}

func (t *csvTable) value(field string, category byte) (any, error) {
	switch trimmed := strings.TrimSpace(field); {
	case field == "NULL", trimmed == "" && category != 'S':
		return nil, nil
	case category == 'D' && ambiguousDate(trimmed):
		return nil, errors.New("the date " + strconv.Quote(field) + " is ambiguous; write it as YYYY-MM-DD")
	case category == 'N' && t.semicolons:
		mark := strings.IndexAny(trimmed, ".,")
		if whole := strings.TrimLeft(trimmed[:max(mark, 0)], "+-0"); whole != "" && len(whole) <= 3 && len(trimmed)-mark == 4 {
			return nil, errors.New("the number " + strconv.Quote(field) + " is ambiguous; remove the thousands separator, or add a decimal place")
		}
		if !strings.Contains(trimmed, ".") {
			return strings.Replace(trimmed, ",", ".", 1), nil
		}
	}
	return field, nil
}

// ambiguousDate reports whether a date begins with two different numbers that could both be the month.
func ambiguousDate(text string) bool {
	parts := strings.FieldsFunc(text, func(r rune) bool { return r == '/' || r == '.' || r == '-' })
	if len(parts) < 3 || len(parts[0]) > 2 {
		return false
	}
	a, badA := strconv.Atoi(parts[0])
	b, badB := strconv.Atoi(parts[1])
	return badA == nil && badB == nil && a != b && max(a, b) <= 12
}
