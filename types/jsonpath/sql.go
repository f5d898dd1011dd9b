package jsonpath

import (
	"strings"

	"datapunk/types/datetime"
)

// Item is a result of a path. A date or time is both a JSON string and a Datetime.
type Item struct {
	JSON     []byte
	Datetime *datetime.Moment
}

// Items runs a path for a SQL/JSON query function; ok is false after an error, even one that Options.Silent suppresses.
func (r *Runner) Items(path string, doc []byte, o Options) (items []Item, ok bool, err error) {
	x, err := r.begin(path, doc, o)
	if err != nil {
		return nil, false, err
	}
	var found []item
	if _, err := x.item(r.path.first, x.root, &found); err == errSilent {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	items = make([]Item, len(found))
	for i, v := range found {
		items[i] = Item{v.value(), v.moment}
	}
	return items, true, nil
}

// Mutable reports whether the result may depend on the session's time zone. zoned has an entry for each variable that is a date
// or time, which says whether it has a time zone.
func (p *Path) Mutable(zoned map[string]bool) bool {
	m := mutability{zoned: zoned}
	m.walk(p.first, 0)
	return m.mutable
}

// zoneSet says which dates and times an item may be; 0 is none.
type zoneSet uint8

const (
	withZone zoneSet = 1 << iota
	withoutZone
)

func zoneSetOf(zoned bool) zoneSet {
	if zoned {
		return withZone
	}
	return withoutZone
}

type mutability struct {
	zoned   map[string]bool
	mutable bool
}

// walk returns the zoneSet of a chain of nodes; at is that of @.
func (m *mutability) walk(n *node, at zoneSet) (set zoneSet) {
	for ; n != nil; n = n.next {
		switch n.kind {
		case current:
			set = at
		case filter:
			m.walk(n.left, set)
		case variable:
			if zoned, ok := m.zoned[n.text]; ok {
				set = zoneSetOf(zoned)
			}
		case datetimeMethod:
			if set = withZone | withoutZone; n.left != nil {
				set = zoneSetOf(strings.Contains(strings.ToUpper(n.left.text), "TZ"))
			}
		case method:
			_, casts := datetimeKinds[n.text]
			set, m.mutable = 0, m.mutable || casts
		default:
			for _, s := range n.ranges {
				m.walk(s.from, at)
				m.walk(s.to, at)
			}
			if l, r := m.walk(n.left, at), m.walk(n.right, at); l != 0 && r != 0 && l|r == withZone|withoutZone {
				m.mutable = true
			}
		}
	}
	return set
}
