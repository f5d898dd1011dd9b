package procedure

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/vector"
)

// dynamic is a parsed EXECUTE string. It is cached, since loops often run the same string with other parameters.
type dynamic struct {
	text       string
	list       []parser.Statement
	statements []Statement
	notices    []*pgerr.Error
	types      []*types.Type // parameter types
}

// Limits of a Program's cache of EXECUTE strings.
const (
	maxCachedTexts = 64
	longText       = 10 << 10 // strings of this length or more are not cached
)

// dynamic evaluates the query string and USING parameters of EXECUTE, and returns the parsed statements.
func (f *frame) dynamic(e *lang.Expr, using []*lang.Expr) (*dynamic, []*vector.Vector, error) {
	text, ok, err := f.textOf(e)
	if err != nil {
		return nil, nil, err
	}
	if !ok {
		return nil, nil, pgerr.New(pgerr.NullValueNotAllowed, "query string argument of EXECUTE is null")
	}
	if !setting.StandardConformingStrings.In(f.env.Settings) {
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
		if d, err = f.parseDynamic(text); err != nil {
			return nil, nil, f.dynamicError(text, err)
		}
		d.types = kinds
	}
	for _, e := range d.notices {
		f.session.Notice(e)
	}
	return d, params, nil
}

// parseDynamic parses an EXECUTE string and caches the result unless the string is long.
func (f *frame) parseDynamic(text string) (*dynamic, error) {
	list, err := function.AbandonableOnText(&f.env, text, parser.Slow, parser.Parse)
	if err != nil {
		return nil, err
	}
	d := &dynamic{text: text, list: list, notices: parser.Truncated(text)}
	for i := range list {
		d.statements = append(d.statements, f.session.Statement(text, list[i].Node, nil))
	}
	if len(text) < longText {
		if len(f.texts) == maxCachedTexts {
			clear(f.texts)
		}
		f.texts[text] = d
	}
	return d, nil
}

// contextLine returns the line that identifies the statement in an error's CONTEXT.
func (d *dynamic) contextLine() string { return "SQL statement \"" + d.text + "\"" }
