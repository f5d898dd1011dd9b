package mention

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/sql/parser"
	"datapunk/types/format"
)

// Name is the name of a catalog object. Schema is empty for a column, and for an object outside schemas.
type Name struct{ Schema, Name string }

func (n Name) String() string {
	if n.Schema == "" {
		return format.QuoteIdent(n.Name)
	}
	return format.QuoteIdent(n.Schema) + "." + format.QuoteIdent(n.Name)
}

// NameOf returns the zero Name if the object does not exist.
func NameOf(c catalog.Snapshot, id desc.ID) (n Name) {
	o := c.Get(id.Class, id.OID)
	switch o := o.(type) {
	case nil:
		return n
	case *desc.Function:
		return Name{c.Schema(o.Schema).Name, o.Name}
	case *desc.Relation:
		if id.Sub > 0 {
			if int(id.Sub) <= len(o.Columns) && !o.Columns[id.Sub-1].Dropped {
				n.Name = o.Columns[id.Sub-1].Name
			}
			return n
		}
	}
	if schema := c.Schema(o.Lookup().Namespace); schema != nil {
		n.Schema = schema.Name
	}
	n.Name = o.Lookup().Name
	return n
}

// Rewrite puts new names in the place of a text's mentions. Aliases keep the names of relations and result columns within the
// statement. It reports false if the syntax leaves no place for a new name, as in USING.
func Rewrite(sql string, mentions []Mention, before catalog.Snapshot, renamed map[desc.ID]Name) (string, bool) {
	scanned, err := pg.Scan(sql)
	if err != nil {
		return "", false
	}
	tokens := slices.DeleteFunc(scanned.Tokens, func(t *pg.ScanToken) bool { return t.Token == pg.Token_SQL_COMMENT || t.Token == pg.Token_C_COMMENT })
	var out strings.Builder
	var done int32
	for _, m := range mentions {
		name, changed := renamed[m.ID]
		if !changed || m.location >= 0 && m.location < done { // the parser repeats the source of a multiple assignment
			continue
		}
		first, found := slices.BinarySearchFunc(tokens, m.location, func(t *pg.ScanToken, at int32) int { return int(t.Start - at) })
		if !found {
			return "", false
		}
		last := first
		for last+2 < len(tokens) && tokens[last+1].Token == pg.Token_ASCII_46 && !(m.ID.Sub > 0 && m.Writes) {
			last += 2
		}
		if m.ID.Sub > 0 {
			first, name.Schema = last, m.qualifier
		}
		out.WriteString(sql[done:tokens[first].Start] + name.String())
		if old := NameOf(before, m.ID).Name; m.needsName && old != name.Name && tokens[first-1].Token != pg.Token_TABLE {
			out.WriteString(" AS " + format.QuoteIdent(old))
		}
		done = tokens[last].End
	}
	out.WriteString(sql[done:])
	_, err = parser.Parse(out.String())
	return out.String(), err == nil
}
