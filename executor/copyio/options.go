package copyio

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/executor/utility"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/parser"
	"datapunk/types/charset"
)

// Options are the options of a COPY in text, CSV or binary format.
type Options struct {
	utility.CopyFormat
	Freeze   bool
	Encoding *charset.Set // nil: the client's
	OnError  OnError

	forceQuote, forceNull, forceNotNull []string
	match                               bool
	forceNullAll, forceNotNullAll       bool
}

// Resolve maps the column names in options such as FORCE_QUOTE to their positions among the columns that the COPY
// transfers. relation is the table, or nil for COPY of a query.
func (f *Options) Resolve(columns []string, relation *desc.Relation) error {
	find := func(list []string, option string) (map[int]bool, error) {
		out := map[int]bool{}
		for _, name := range list {
			i := slices.Index(columns, name)
			if i < 0 && relation == nil {
				return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", name)
			}
			if i < 0 {
				if _, c := relation.Column(name); c == nil {
					return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, relation.Name)
				}
				return nil, pgerr.Newf(pgerr.InvalidColumnReference, "%s column \"%s\" not referenced by COPY", option, name)
			}
			out[i] = true
		}
		return out, nil
	}
	if f.forceNullAll {
		f.forceNull = columns
	}
	if f.forceNotNullAll {
		f.forceNotNull = columns
	}
	var err error
	if f.ForceQuote, err = find(f.forceQuote, "FORCE_QUOTE"); err != nil {
		return err
	}
	if f.ForceNull, err = find(f.forceNull, "FORCE_NULL"); err != nil {
		return err
	}
	if f.ForceValue, err = find(f.forceNotNull, "FORCE_NOT_NULL"); err != nil {
		return err
	}
	if f.match {
		f.Match = columns
	}
	return nil
}

// Option is a COPY option that is given outside a COPY statement, for example among the options of a foreign table. It
// has either a value or a list of columns.
type Option struct {
	Name, Value string
	Columns     []string
}

// ReadOptions validates options as COPY FROM does.
func ReadOptions(list []Option) (*Options, error) {
	var nodes []*pg.Node
	for _, o := range list {
		arg := pg.MakeStrNode(o.Value)
		if o.Columns != nil {
			names := sliceutil.Map(o.Columns, pg.MakeStrNode)
			arg = pg.MakeListNode(names)
		}
		nodes = append(nodes, pg.MakeSimpleDefElemNode(o.Name, arg, -1))
	}
	return ParseOptions("", nodes, true)
}

// ParseOptions parses the options of the COPY statement in sql, in the old or the new syntax.
func ParseOptions(sql string, options []*pg.Node, from bool) (*Options, error) {
	f := &Options{CopyFormat: utility.CopyFormat{Delimiter: '\t', Null: `\N`, Quote: '"', Escape: '"'}}
	given, texts := map[string]bool{}, map[string]string{}
	for _, o := range options {
		d := o.GetDefElem()
		name, value := d.Defname, parser.ConstText(d.Arg)
		if given[name] {
			return nil, pgerr.New(pgerr.SyntaxError, "conflicting or redundant options").At(parser.Position(sql, int(d.Location)))
		}
		given[name] = true
		var err error
		switch name {
		case "format":
			switch value {
			case "csv":
				f.CSV = true
			case "text":
			case "binary":
				f.Binary = true
			default:
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "COPY format \"%s\" not recognized", value).At(parser.Position(sql, int(d.Location)))
			}
		case "delimiter", "quote", "escape":
			texts[name] = value
		case "null":
			f.Null = value
		case "header":
			f.match = strings.EqualFold(value, "match")
			if f.match && !from {
				return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot use \"match\" with HEADER in COPY TO")
			}
			on, wrong := parser.OptionOn(d)
			if wrong != nil && !f.match {
				return nil, pgerr.New(pgerr.SyntaxError, "header requires a Boolean value or \"match\"")
			}
			f.Header = on || f.match
		case "freeze":
			f.Freeze, err = parser.OptionOn(d)
		case "encoding":
			if f.Encoding = charset.Find(value); f.Encoding == nil || !f.Encoding.Converts() {
				return nil, pgerr.New(pgerr.InvalidParameterValue, "argument to option \"encoding\" must be a valid encoding name").At(parser.Position(sql, int(d.Location)))
			}
		case "force_quote":
			f.forceQuote, f.ForceAll, err = columnList(sql, d)
		case "force_null":
			f.forceNull, f.forceNullAll, err = columnList(sql, d)
		case "force_not_null":
			f.forceNotNull, f.forceNotNullAll, err = columnList(sql, d)
		case "default":
			value, err = requiredText(d)
			f.Default = &value
		case "on_error", "log_verbosity", "reject_limit":
			err = f.OnError.Parse(sql, d, from)
		default:
			return nil, pgerr.Newf(pgerr.SyntaxError, "option \"%s\" not recognized", name).At(parser.Position(sql, int(d.Location)))
		}
		if err != nil {
			return nil, err
		}
	}
	return f, f.check(texts, given, from)
}

// check applies defaults and rejects conflicting options, in the same order as PostgreSQL. texts holds the unchecked
// values of DELIMITER, QUOTE and ESCAPE, which must each be a single byte.
func (f *Options) check(texts map[string]string, given map[string]bool, from bool) error {
	unsupported := func(text string) error { return pgerr.New(pgerr.FeatureNotSupported, text) }
	invalid := func(text string) error { return pgerr.New(pgerr.InvalidParameterValue, text) }
	switch {
	case f.Binary && given["delimiter"]:
		return pgerr.New(pgerr.SyntaxError, "cannot specify DELIMITER in BINARY mode")
	case f.Binary && given["null"]:
		return pgerr.New(pgerr.SyntaxError, "cannot specify NULL in BINARY mode")
	}
	if f.CSV && !given["delimiter"] {
		f.Delimiter = ','
	}
	if f.CSV && !given["null"] {
		f.Null = ""
	}
	one := func(option string, to *byte) bool {
		text, ok := texts[option]
		if ok && len(text) == 1 {
			*to = text[0]
		}
		return !ok || len(text) == 1
	}
	if !one("delimiter", &f.Delimiter) {
		return unsupported("COPY delimiter must be a single one-byte character")
	}
	switch {
	case f.Delimiter == '\n' || f.Delimiter == '\r':
		return invalid("COPY delimiter cannot be newline or carriage return")
	case strings.ContainsAny(f.Null, "\r\n"):
		return invalid("COPY null representation cannot use newline or carriage return")
	case !f.CSV && strings.IndexByte("\\.abcdefghijklmnopqrstuvwxyz0123456789", f.Delimiter) >= 0:
		return invalid("COPY delimiter cannot be \"" + string(f.Delimiter) + "\"")
	case f.Binary && given["header"]:
		return unsupported("cannot specify HEADER in BINARY mode")
	case !f.CSV && given["quote"]:
		return unsupported("COPY quote available only in CSV mode")
	case !one("quote", &f.Quote):
		return unsupported("COPY quote must be a single one-byte character")
	case f.CSV && f.Delimiter == f.Quote:
		return invalid("COPY delimiter and quote must be different")
	case !f.CSV && given["escape"]:
		return unsupported("COPY escape available only in CSV mode")
	}
	f.Escape = f.Quote
	switch {
	case !one("escape", &f.Escape):
		return unsupported("COPY escape must be a single one-byte character")
	case !f.CSV && given["force_quote"]:
		return unsupported("COPY force quote available only in CSV mode")
	case from && given["force_quote"]:
		return unsupported("COPY force quote only available using COPY TO")
	case !f.CSV && given["force_not_null"]:
		return unsupported("COPY force not null available only in CSV mode")
	case !from && given["force_not_null"]:
		return unsupported("COPY force not null only available using COPY FROM")
	case !f.CSV && given["force_null"]:
		return unsupported("COPY force null available only in CSV mode")
	case !from && given["force_null"]:
		return unsupported("COPY force null only available using COPY FROM")
	case !f.Binary && strings.IndexByte(f.Null, f.Delimiter) >= 0:
		return unsupported("COPY delimiter must not appear in the NULL specification")
	case f.CSV && strings.IndexByte(f.Null, f.Quote) >= 0:
		return unsupported("CSV quote character must not appear in the NULL specification")
	case f.Binary && f.OnError.Ignore:
		return pgerr.New(pgerr.SyntaxError, "only ON_ERROR STOP is allowed in BINARY mode")
	case f.OnError.RejectLimit > 0 && !f.OnError.Ignore:
		return invalid("COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE")
	}
	switch marker := f.Default; {
	case marker == nil:
	case f.Binary:
		return pgerr.New(pgerr.SyntaxError, "cannot specify DEFAULT in BINARY mode")
	case strings.ContainsAny(*marker, "\r\n"):
		return invalid("COPY default representation cannot use newline or carriage return")
	case !from:
		return unsupported("COPY DEFAULT cannot be used with COPY TO")
	case strings.IndexByte(*marker, f.Delimiter) >= 0:
		return unsupported("COPY delimiter character must not appear in the DEFAULT specification")
	case f.CSV && strings.IndexByte(*marker, f.Quote) >= 0:
		return unsupported("CSV quote character must not appear in the DEFAULT specification")
	case *marker == f.Null:
		return unsupported("NULL specification and DEFAULT specification cannot be the same")
	}
	return nil
}

// columnList parses the argument of an option that takes column names or *.
func columnList(sql string, d *pg.DefElem) (names []string, all bool, err error) {
	if all = d.Arg.GetAStar() != nil; !all && d.Arg.GetList() == nil {
		return nil, false, pgerr.Newf(pgerr.InvalidParameterValue, "argument to option \"%s\" must be a list of column names", d.Defname).
			At(parser.Position(sql, int(d.Location)))
	}
	names = sliceutil.Map(d.Arg.GetList().GetItems(), func(item *pg.Node) string { return item.GetString_().GetSval() })
	return names, all, nil
}

// requiredText returns the argument of an option that must have one.
func requiredText(d *pg.DefElem) (string, error) {
	switch {
	case d.Arg == nil:
		return "", pgerr.Newf(pgerr.SyntaxError, "%s requires a parameter", d.Defname)
	case d.Arg.GetFloat() != nil:
		return d.Arg.GetFloat().Fval, nil
	case d.Arg.GetAStar() != nil:
		return "*", nil
	}
	return parser.ConstText(d.Arg), nil
}
