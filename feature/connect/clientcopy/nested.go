package clientcopy

import (
	"cmp"
	"fmt"

	"datapunk/types"
)

// describeType asks the server what the import has to know of a column's given type.
func (x *Import) describeType(c *column) error {
	switch c.category {
	case "", "S":
		c.hasEmpty = true
	case "A", "C", "E", "U", "V":
		if x.tabular() {
			c.hasEmpty = c.sqlType != "bytea" && x.acceptsEmpty(c.sqlType)
			break
		}
		t, err := x.structure(c.sqlType)
		if err == nil && (t.IsArray() || t.Kind == types.Composite || t.Name == "hstore") {
			c.nested = t
		}
		return err
	}
	return nil
}

func (s session) acceptsEmpty(sqlType string) bool {
	rows, _ := s.query("SELECT pg_input_is_valid('', $1)", sqlType) // a lost connection shows at the next statement
	return rows != nil && rows[0][0] == "t"
}

// structure returns as much of a type, given by name or OID, as format.Literal needs.
func (s session) structure(sqlType string) (*types.Type, error) {
	rows, err := s.query("SELECT typname, typcategory, typdelim, typbasetype, typelem, typrelid FROM pg_type WHERE oid = $1::text::regtype", sqlType)
	if rows == nil {
		return nil, cmp.Or(err, fmt.Errorf("type %q does not exist", sqlType))
	}
	r := rows[0]
	t := &types.Type{Name: r[0], Kind: types.Base, Category: r[1][0], Delim: r[2][0], Len: -1}
	switch base, element, relation := r[3], r[4], r[5]; {
	case base != "0":
		return s.structure(base)
	case t.Name == "json" || t.Name == "jsonb":
		return types.JSONB, nil
	case t.Category == 'A':
		t = new(*types.TextArray)
		t.Elem, err = s.structure(element)
	case relation != "0":
		rows, err = s.query("SELECT attname, atttypid FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum", relation)
		t.Kind, t.Fields = types.Composite, make([]types.Field, len(rows))
		for i := 0; i < len(rows) && err == nil; i++ {
			t.Fields[i].Name = rows[i][0]
			t.Fields[i].Type, err = s.structure(rows[i][1])
		}
	}
	return t, err
}

// replaceDelimiter changes the commas between the elements of an array literal, for types such as box.
func replaceDelimiter(literal []byte, delimiter byte) {
	for i, quoted := 0, false; i < len(literal) && delimiter != ','; i++ {
		switch c := literal[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			literal[i] = delimiter
		}
	}
}
