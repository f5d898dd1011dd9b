package procedure

import (
	"slices"

	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/vector"
)

// dynamic is a text that EXECUTE ran, made ready to run again: loops do so with other parameters.
type dynamic struct {
	text       string
	list       []parser.Statement
	statements []Statement
	notices    []*pgerr.Error
	types      []*types.Type // of the parameters
}

// The texts that a program keeps.
const (
	mostTexts = 64
	longText  = 10 << 10 // is not kept
)

// dynamic reads the text of EXECUTE and its parameters, which are $1, $2 …
func (f *frame) dynamic(e *lang.Expr, using []*lang.Expr) (*dynamic, []*vector.Vector, error) {
	text, ok, err := f.textOf(e)
	if err != nil {
		return nil, nil, err
	}
	if !ok {
		return nil, nil, pgerr.New(pgerr.NullValueNotAllowed, "query string argument of EXECUTE is null")
	}
	if !knob.StandardConformingStrings.In(f.env.Settings) {
		if text, _, err = parser.Conforming(text); err != nil {
			return nil, nil, err
		}
	}
	var params []*vector.Vector
	var kinds []*types.Type
	for _, u := range using {
		v, err := f.value(u)
		if err != nil {
			return nil, nil, err
		}
		c := vector.NewConst(v, 0)
		if c.Type == types.Unknown {
			c.Type = types.Text
		}
		params, kinds = append(params, c), append(kinds, c.Type)
	}
	d := f.texts[text]
	if d == nil || !slices.Equal(d.types, kinds) {
		if d, err = f.read(text); err != nil {
			return nil, nil, f.inText(text, err)
		}
		d.types = kinds
	}
	for _, e := range d.notices {
		f.session.Notice(e)
	}
	return d, params, nil
}

// read parses a text, and keeps it if it is not long.
func (f *frame) read(text string) (*dynamic, error) {
	list, err := function.OfText(&f.env, text, parser.Slow, parser.Parse)
	if err != nil {
		return nil, err
	}
	d := &dynamic{text: text, list: list, notices: parser.Truncated(text)}
	for i := range list {
		d.statements = append(d.statements, f.session.Statement(text, list[i].Node, nil))
	}
	if len(text) < longText {
		if len(f.texts) == mostTexts {
			clear(f.texts)
		}
		f.texts[text] = d
	}
	return d, nil
}

// called is the line of an error's context.
func (d *dynamic) called() string { return "SQL statement \"" + d.text + "\"" }
