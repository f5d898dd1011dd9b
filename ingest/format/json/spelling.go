package json

import (
	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/types"
)

func (t *table) spellingSource() spelling.Source {
	return spelling.Source{Name: t.file.Name, Scan: t.survey, Line: func(at int64) int64 { return int64(t.lines.Line(at)) }}
}

// survey implements spelling.Source.Scan. Numbers without quotes have no convention.
func (t *table) survey(s *spelling.Survey, more func() bool) error {
	r := &rows{t: t}
	return t.lines.Scan(t.request.Interrupt, func(block []byte, at int64) (bool, error) {
		block, line := append(block, '\n'), 0
		for i := t.between(block, 0); i < len(block); i = t.between(block, i) {
			stop, broken := t.extent(block, i, &line)
			if stop < 0 || t.array && block[i] == ']' || !more() {
				return false, nil
			}
			add := func(key, value []byte) error {
				if c := r.column(key); c >= 0 && value[0] == '"' {
					content, _ := text(value)
					s.Add(c, content, at+int64(i))
				}
				return nil
			}
			if !broken && block[i] == '{' {
				_, _ = each(block[i:stop], add) // the reader reports what is wrong
			} else if !broken {
				_ = add([]byte(`"`+single+`"`), block[i:stop])
			}
			i = stop
		}
		return true, nil
	})
}

// inferDates finds the columns of strings that are dates. Numbers in quotes stay text.
func (t *table) inferDates(records int) error {
	source := t.spellingSource()
	for _, c := range t.columns {
		class := spelling.None
		if c.quoted && !c.bare && c.Type == types.Text {
			class = spelling.Unknown
		}
		source.Columns = append(source.Columns, spelling.Column{Name: c.Name, Class: class})
	}
	return t.request.InferSpellings(source, records, func(i int) *format.Column { return &t.columns[i].Column }, momentary)
}
