package clientcopy

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/safesql"
)

// column connects a column of the files with one of the table.
type column struct {
	index    int    // in the files
	name     string // in the table
	sqlType  string
	category string // typcategory, or "" if the type is inferred

	class   spelling.Class
	integer bool // the type is given, and is an integer

	nested   *types.Type // the structure of a given type that files have as lists or objects
	hasEmpty bool        // the empty string is a value of the given type
}

func isInteger(name string) bool { return name == "smallint" || name == "integer" || name == "bigint" }

// identifier reduces a text to lower-case words with underscores between them.
func identifier(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToLower(text), func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }), "_")
}

// nameTable derives the table's name from the operands, unless it is given.
func (x *Import) nameTable(operands []string) (err error) {
	if x.Table == "" {
		base := path.Base(files.Redacted(operands[0]))
		if format.CompressionOf(base) != "" {
			base = strings.TrimSuffix(base, path.Ext(base))
		}
		name := identifier(strings.TrimSuffix(base, path.Ext(base)))
		if name == "" || len(operands) > 1 {
			return errors.New("name the table with --table")
		}
		x.Table = safesql.Ident(name).String()
	}
	x.Table, err = x.qualified(x.Table)
	return err
}

// findColumns sets the columns to load, and reports whether the table exists.
func (x *Import) findColumns() (exists bool, err error) {
	attributes, err := x.query(`SELECT attname, format_type(coalesce(nullif(typbasetype, 0), t.oid), NULL), typcategory, attgenerated
		FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = to_regclass($1) AND attnum > 0 ORDER BY attnum`, x.Table)
	switch exists = len(attributes) > 0; {
	case err != nil:
	case !exists:
		err = x.newColumns()
	case x.types != "":
		err = fmt.Errorf("--types applies only to a new table, and %s exists", x.Table)
	default:
		err = x.matchColumns(attributes)
	}
	for _, c := range x.columns {
		c.class = x.classOf(c)
		if err == nil {
			err = x.describeType(c)
		}
	}
	return exists, err
}

// classOf returns which spellings the values of a column may have.
func (x *Import) classOf(c *column) spelling.Class {
	read := x.source.Columns()[c.index]
	switch json := x.format == "json" && c.index < files.StoredColumns(x.source); {
	case x.allText || !json && (!x.tabular() || read.Type != types.Text):
	case c.integer:
		return spelling.Integer
	case c.sqlType == "money":
		if rows, _ := x.query("SELECT current_setting('lc_monetary') ~ '^(C|POSIX)\\M'"); rows != nil && rows[0][0] == "t" { // otherwise lc_monetary decides
			return spelling.Money
		}
	case c.category == "N":
		return spelling.Number
	case c.category == "D", c.category == "" && json && read.Type.Category == 'D':
		return spelling.Date
	case c.category == "B":
		return spelling.Boolean
	case c.category == "" && !json:
		return spelling.Unknown
	}
	return spelling.None
}

func (x *Import) newColumns() error {
	var given map[string]string
	if json.Unmarshal([]byte(cmp.Or(x.types, "{}")), &given) != nil {
		return errors.New(`--types takes a JSON object, such as '{"zip": "text"}'`)
	}
	names := format.Names(x.source.Columns())
	for i, c := range x.source.Columns() {
		if slices.Contains([]string{"xmin", "xmax", "cmin", "cmax", "ctid", "tableoid"}, c.Name) {
			x.notef("%q is the name of a system column, and becomes %q", c.Name, c.Name+"_")
			c.Name += "_"
		}
		if c.Name = x.unescaped(c.Name); x.allText {
			c.Type, c.Mod = types.Text, -1
		}
		x.columns = append(x.columns, &column{index: i, name: c.Name, sqlType: pgformat.TypeName(c.Type, c.Mod)})
	}
	for name, sqlType := range given {
		i := format.Find(names, name)
		if i < 0 {
			return fmt.Errorf("--types names column %q, but the columns are %q", name, names)
		}
		rows, err := x.query("SELECT typcategory, format_type(oid, NULL) FROM pg_type WHERE oid = $1::text::regtype", sqlType)
		if len(rows) == 0 {
			return cmp.Or(err, fmt.Errorf("type %q does not exist", sqlType))
		}
		x.columns[i].sqlType, x.columns[i].category, x.columns[i].integer = sqlType, rows[0][0], isInteger(rows[0][1])
	}
	return nil
}

// matchColumns goes by name, if necessary without case and punctuation. Files without a header go by position.
func (x *Import) matchColumns(attributes [][]string) error {
	names := sliceutil.Map(attributes, func(a []string) string { return a[0] })
	found := format.Names(x.source.Columns())
	places, last := format.Match(names, found), max(files.StoredColumns(x.source)-1, 0)
	positional := found[0] == "column0" && found[last] == "column"+strconv.Itoa(last) && len(found) <= len(names)
	for i, k := range places {
		if k < 0 && positional && i <= last {
			k = i
		} else if k < 0 {
			k = slices.IndexFunc(names, func(name string) bool { return identifier(name) == identifier(found[i]) })
		}
		if k < 0 {
			return pgerr.Newf(pgerr.UndefinedColumn, "table %s has no column %q", x.Table, found[i]).WithDetail("Its columns are %q.", names).
				WithHint("Add the column, or choose another --table. If the first line is data, use --header false.")
		}
		if a := attributes[k]; a[3] == "" {
			x.columns = append(x.columns, &column{index: i, name: a[0], sqlType: a[1], category: a[2], integer: isInteger(a[1])})
		} else {
			x.notef("column %q is generated, so its values in the file are ignored", a[0])
		}
	}
	return nil
}

func (x *Import) columnList(withTypes bool) string {
	list := make([]string, len(x.columns))
	for i, c := range x.columns {
		if list[i] = safesql.Ident(c.name).String(); withTypes {
			list[i] += " " + c.sqlType
		}
	}
	return "(" + strings.Join(list, ", ") + ")"
}
