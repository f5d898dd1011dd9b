package estimate

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
)

// The views of information_schema hide what the user may not see, and turn codes into words. Taken for conditions like any other,
// these leave next to no rows, and every join over such views is planned for one.

// seen is the share of the catalog's objects that a user is thought to see.
const seen = 0.95

// asking is the share of rows that pass a function which asks the catalog for privileges or visibility.
func asking(n *expr.Call) (share float64, ok bool) {
	switch name := n.Func.Name; {
	case n.Operator != 0 || n.Func.OID >= desc.FirstUser:
	case name == "pg_has_role", strings.HasSuffix(name, "_privilege"), strings.HasSuffix(name, "_is_visible"):
		return seen, true
	case name == "pg_is_other_temp_schema":
		return 1 - seen, true
	}
	return 0, false
}

// worded is the share of rows for which a CASE of constants gives one of them. Each of its arms is as likely as another.
//
//	CASE contype WHEN 'p' THEN 'PRIMARY KEY' WHEN 'u' THEN 'UNIQUE' END = 'UNIQUE'
func worded(of, value expr.Expr) (share float64, ok bool) {
	for cast, is := of.(*expr.Cast); is && (cast.Method == expr.Relabel || cast.Method == expr.ToDomain); cast, is = of.(*expr.Cast) {
		of = cast.Arg
	}
	c, ok := of.(*expr.Case)
	wanted, constant := value.(*expr.Const)
	if !ok || !constant {
		return 0, false
	}
	results := []expr.Expr{c.Else}
	for _, w := range c.Whens {
		results = append(results, w.Result)
	}
	for _, e := range results {
		k, constant := e.(*expr.Const)
		if !constant {
			return 0, false
		}
		if k.T.Phys == wanted.T.Phys && expr.Equal(&expr.Const{Typing: wanted.Typing, Value: k.Value}, wanted) {
			share++
		}
	}
	return share / float64(len(results)), share > 0
}
