package ext

import "cmp"

// History is a table of an extension whose old rows are removed. Its fields are constant SQL.
type History struct {
	// Table is the qualified name, and Order the column that grows with time.
	Table, Order string
	// Where selects the rows that one call prunes, with parameters from $2 on. It is empty for all.
	Where string
}

// Keep removes all but the newest rows. Those that tie with a removed one go too.
func (h History) Keep(s Session, rows int64, args ...any) error {
	return h.remove(s, "<= (SELECT "+h.Order+h.from()+" ORDER BY 1 DESC OFFSET $1 LIMIT 1)", rows, args)
}

// Expire removes the rows that are older than age, which is a time.Duration or the text of an interval.
func (h History) Expire(s Session, age any, args ...any) error {
	return h.remove(s, "< now() - $1::interval", age, args)
}

func (h History) from() string {
	return " FROM " + h.Table + " WHERE (" + cmp.Or(h.Where, "true") + ")"
}

func (h History) remove(s Session, comparison string, limit any, args []any) error {
	_, err := s.System("DELETE"+h.from()+" AND "+h.Order+" "+comparison, append([]any{limit}, args...)...)
	return err
}
