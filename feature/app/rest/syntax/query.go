package syntax

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"datapunk/feature/app/api"
)

type parameter struct{ name, value string }

// Parse parses an escaped query string. With arguments, a parameter without an operator is an argument instead of an error.
func Parse(raw string, arguments bool) (*Query, error) {
	parameters, err := split(raw)
	if err != nil {
		return nil, err
	}
	q := &Query{Node: Node{Limit: NoLimit}}
	if arguments {
		q.Arguments = url.Values{}
	}
	if q.Select, err = selectList(parameters); err != nil {
		return nil, err
	}
	for _, p := range parameters {
		switch p.name {
		case "select":
		case "apikey":
			if scan("", p.value).operator(new(Condition)) { // no key begins so, and a lost filter would widen a write
				err = q.add(p)
			}
		case "columns":
			q.Columns, err = names(p)
		case "on_conflict":
			q.OnConflict, err = names(p)
		default:
			err = q.add(p)
		}
		if err != nil {
			return nil, err
		}
	}
	return q, nil
}

// split keeps the order and semicolons, and drops nothing that is malformed, since a lost filter would widen a DELETE.
func split(raw string) (parameters []parameter, err error) {
	if len(raw) > MaxLength {
		return nil, api.Errorf(http.StatusRequestURITooLong, "54000", "the query string exceeds %d bytes", MaxLength)
	}
	for pair := range strings.SplitSeq(raw, "&") {
		name, value, _ := strings.Cut(pair, "=")
		p := parameter{unescape(name), unescape(value)}
		if !utf8.ValidString(p.name) || !utf8.ValidString(p.value) {
			return nil, api.Errorf(http.StatusBadRequest, "PGRST100", "the query parameter %q is not valid UTF-8", name)
		}
		if pair != "" {
			parameters = append(parameters, p)
		}
	}
	return parameters, nil
}

// unescape leaves a percent sign that begins no escape, as in like.a%.
func unescape(text string) string {
	if plain, err := url.QueryUnescape(text); err == nil {
		return plain
	}
	parts := strings.Split(strings.ReplaceAll(text, "+", " "), "%")
	for i := 1; i < len(parts); i++ {
		parts[i] = "%" + parts[i]
		if plain, err := url.QueryUnescape(parts[i]); err == nil {
			parts[i] = plain
		}
	}
	return strings.Join(parts, "")
}

func selectList(parameters []parameter) ([]Item, error) {
	for _, p := range parameters {
		if p.name == "select" && p.value != "" {
			s := scan("select parameter", p.value)
			return s.items(0), s.finish()
		}
	}
	return []Item{{Star: true}}, nil
}

func names(p parameter) ([]string, error) {
	s := scan(p.name+" parameter", p.value)
	return list(s, s.name), s.finish()
}

// add adds a parameter to the node that its name leads to.
func (q *Query) add(p parameter) error {
	s, node := scan("tree path", p.name), &q.Node
	for !reserved(s.rest) {
		if q.Arguments != nil && !strings.Contains(p.name, ".") && !scan("", p.value).operator(new(Condition)) {
			q.Arguments.Add(p.name, p.value)
			return nil
		}
		f := s.field()
		if f.Path != nil || !s.accept(".") {
			if err := s.finish(); err != nil {
				return err
			}
			s = scan("filter", p.value)
			node.Where = append(node.Where, s.filter(f, false))
			return s.finish()
		}
		e := node.Embedded(f.Name)
		if e == nil {
			return NotEmbedded(f.Name)
		}
		node = &e.Node
	}
	return node.set(s.rest, p.value)
}

func reserved(name string) bool {
	switch name {
	case "order", "limit", "offset", "and", "or", "not.and", "not.or":
		return true
	}
	return false
}

// set applies a parameter with a reserved name.
func (n *Node) set(name, value string) error {
	switch name {
	case "order":
		s := scan("order", value)
		n.Order = append(n.Order, list(s, s.order)...)
		return s.finish()
	case "limit", "offset":
		return n.setBound(name, value)
	}
	s := scan("logic tree", value)
	operator, not := strings.CutPrefix(name, "not.")
	n.Where = append(n.Where, Condition{Not: not, Operator: operator, Operands: s.operands(1)})
	return s.finish()
}

func (n *Node) setBound(name, value string) error {
	switch number, err := strconv.ParseInt(value, 10, 62); { // leaves room for sums
	case value == "":
	case err != nil:
		s := scan(name, value)
		s.fail("an integer")
		return s.err
	case name == "offset":
		n.Offset = max(number, 0)
	case number < 0:
		return BadRange().WithDetails("Limit should be greater than or equal to zero.")
	default:
		n.Limit = number
	}
	return nil
}

// Restrict narrows the node to the rows of a Range header, such as 0-24. It ignores other forms, as HTTP requires.
func (n *Node) Restrict(header string) error {
	from, to, found := strings.Cut(strings.TrimPrefix(header, "items="), "-")
	if !found {
		return nil
	}
	first, badFirst := strconv.ParseInt(from, 10, 62)
	last, badLast := strconv.ParseInt(to, 10, 62)
	if badFirst != nil || badLast != nil && to != "" {
		return nil
	}
	if to != "" && last < first {
		return BadRange().WithDetails("The lower boundary must be lower than or equal to the upper boundary in the Range header.")
	}
	if end := n.Offset + n.Limit - 1; n.Limit != NoLimit && (to == "" || end < last) {
		last = end
	}
	if n.Offset = max(n.Offset, first); to != "" || n.Limit != NoLimit {
		n.Limit = max(last-n.Offset+1, 0)
	}
	return nil
}

// BadRange returns the error for rows that cannot exist.
func BadRange() *api.Error {
	return api.Errorf(http.StatusRequestedRangeNotSatisfiable, "PGRST103", "Requested range not satisfiable")
}

// NotEmbedded returns the error for a filter or order on a resource that the select list lacks.
func NotEmbedded(name string) error {
	return api.Errorf(http.StatusBadRequest, "PGRST108", "'%s' is not an embedded resource in this request", name).
		WithHint("Verify that '%s' is included in the 'select' query parameter.", name)
}

// FilterName returns the name of the parameter that filters a column, which is quoted if necessary.
func FilterName(column string) string {
	if reserved(column) || slices.Contains([]string{"select", "apikey", "columns", "on_conflict"}, column) || scan("", column).name() != column {
		return `"` + strings.ReplaceAll(strings.ReplaceAll(column, `\`, `\\`), `"`, `\"`) + `"`
	}
	return column
}
