package contract

import (
	"encoding/json"
	"fmt"
	"strings"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
)

// relationship is a foreign key that is tested in the data. As in SQL, a row with a null in it refers to nothing.
type relationship struct {
	Type string     `json:"type"`
	From references `json:"from"`
	To   references `json:"to"`
}

// references is one reference to a property, or a list of them.
type references []string

func (r *references) UnmarshalJSON(text []byte) error {
	var one string
	if json.Unmarshal(text, &one) == nil {
		*r = references{one}
		return nil
	}
	return json.Unmarshal(text, (*[]string)(r))
}

// columns resolves references to the columns of one object, written object.property or schema/ID/properties/ID. It reports false if
// they mean anything else, such as a nested property or one of another contract.
func (c *compiler) columns(list references) (table subject, columns []string, found bool) {
	for i := range c.document.Schema {
		o := &c.document.Schema[i]
		for _, reference := range list {
			for _, p := range o.Properties {
				path := "schema/" + o.identifier() + "/properties/" + p.identifier()
				if o.refersTo(reference, &p) || strings.TrimLeft(reference, "#/") == path {
					columns = append(columns, p.physical())
					break
				}
			}
		}
		if len(columns) == len(list) {
			return c.table(i), columns, true
		}
		columns = nil
	}
	return table, nil, false
}

func (c *compiler) relationshipChecks(s subject, e *element) []check {
	var list []relationship
	if text := e.fields.get("relationships"); text != nil && json.Unmarshal(text, &list) != nil {
		return []check{s.refuse("relationships", invalid("The relationships of %s are malformed.", s.element))}
	}
	return sliceutil.Map(list, func(r relationship) check { return c.relationshipCheck(s, r) })
}

func (c *compiler) relationshipCheck(s subject, r relationship) check {
	rule := "relationship to " + strings.Join(r.To, ", ")
	child, own, fromFound := s, []string{s.column}, true
	if s.column == "" || r.From != nil {
		if child, own, fromFound = c.columns(r.From); len(r.From) == 0 || len(r.From) != len(r.To) {
			return s.refuse(rule, invalid("A relationship of %s needs as many properties in from as in to.", s.element))
		}
	} else if len(r.To) != 1 {
		return s.refuse(rule, invalid("A relationship of %s needs one property in to.", s.element))
	}
	parent, keys, toFound := c.columns(r.To)
	switch {
	case r.Type != "" && r.Type != "foreignKey":
		return s.skip(rule, "there is no test of the type "+r.Type)
	case !fromFound || !toFound:
		return s.skip(rule, "it names something other than columns of one object in this contract")
	}
	return s.check(rule, fmt.Sprintf("SELECT pg_catalog.count(*) FROM (SELECT %s FROM %s) child WHERE child.* IS NOT NULL AND NOT EXISTS (SELECT FROM %s parent WHERE %s)",
		aliased(own), child.from, parent.from, matching(keys)), mustBeZero)
}

// aliased calls the columns c0, c1 and so on.
func aliased(columns []string) string {
	var list []string
	for i, name := range columns {
		list = append(list, fmt.Sprintf("%s AS c%d", ext.QuoteName(name), i))
	}
	return strings.Join(list, ", ")
}

func matching(keys []string) string {
	var list []string
	for i, name := range keys {
		list = append(list, fmt.Sprintf("parent.%s = child.c%d", ext.QuoteName(name), i))
	}
	return strings.Join(list, " AND ")
}
