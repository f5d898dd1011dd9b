package cursor

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Options is a set of options of DECLARE.
type Options int32

// The options, with the bits that the grammar gives them.
const (
	Binary Options = 1 << iota
	MayScroll
	NoScroll
	Insensitive
	Asensitive
	WithHold
)

// Directions maps the parser's directions to this package's.
var Directions = map[pg.FetchDirection]Direction{pg.FetchDirection_FETCH_FORWARD: Forward, pg.FetchDirection_FETCH_BACKWARD: Backward,
	pg.FetchDirection_FETCH_ABSOLUTE: Absolute, pg.FetchDirection_FETCH_RELATIVE: Relative}

// Declared is a session's cursor. It comes from DECLARE, from a function, or from a portal whose rows are read in parts.
type Declared struct {
	*Cursor
	Options Options
	Made    datetime.Timestamp
	Failed  bool          // it has raised an error
	Pinned  bool          // a function's loop reads it
	Fields  []types.Field // the columns as functions see them; set on first use
	place   place
}

// Held reports whether the cursor was declared WITH HOLD.
func (c *Declared) Held() bool { return c.Options&WithHold != 0 }

// Fits refuses a query with row locks if the options require its rows to be stored.
func (c *Declared) Fits(root plan.Node) error {
	if c.Options&(WithHold|MayScroll|Insensitive) == 0 || !LocksRows(root) {
		return nil
	}
	what := "SCROLL"
	switch {
	case c.Held():
		what = "WITH HOLD"
	case c.Options&Insensitive != 0:
		what = "INSENSITIVE"
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "DECLARE %s CURSOR ... FOR UPDATE is not supported", what)
}

// Open begins to read a query, as the options say.
func (c *Declared) Open(source Source) {
	scroll := Unsaid
	switch {
	case c.Options&MayScroll != 0:
		scroll = Both
	case c.Options&NoScroll != 0:
		scroll = Ahead
	}
	var key func() []byte
	if c.place.scans != nil {
		key = c.place.key
	}
	c.Cursor = New(source, scroll, key)
}

// LocksRows reports whether a plan has a row-locking clause.
func LocksRows(n plan.Node) bool {
	if _, ok := n.(*plan.LockRows); ok {
		return true
	}
	return slices.ContainsFunc(n.Inputs(), LocksRows)
}

// Reversible reports whether PostgreSQL could run a plan backwards, and running it again gives the same rows. The input of a
// sort does not matter.
func Reversible(root plan.Node) bool {
	again := true
	plan.Walk(root, func(n plan.Node) {
		again = again && plan.NodeEffects(n).Repeatable()
	})
	var back func(n plan.Node) bool
	back = func(n plan.Node) bool {
		switch x := n.(type) {
		case *plan.Sort:
			return true
		case *plan.Scan, *plan.SystemScan, *plan.Values, *plan.FunctionScan, *plan.FileScan, *plan.Filter, *plan.Limit, *plan.Append:
		case *plan.Project:
			if x.Sets {
				return false
			}
		default:
			return false
		}
		return !slices.ContainsFunc(n.Inputs(), func(in plan.Node) bool { return !back(in) })
	}
	return again && back(root)
}
