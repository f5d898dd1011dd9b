// Package declare reads the declarations of native functions from SQL scripts. It is apart from readonly, which must not link the parser.
package declare

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/sql/function"
	"datapunk/sql/parser"
)

// NativeFunctions returns the functions in LANGUAGE C that a script creates. One that cannot be parsed creates none.
func NativeFunctions(script string) (list []*function.Func) {
	statements, _ := parser.Parse(script)
	for _, s := range statements {
		if create := s.Node.GetCreateFunctionStmt(); create != nil {
			if f := declared(create); f != nil {
				list = append(list, f)
			}
		}
	}
	return list
}

// declared returns the name, library, symbol and volatility of a function in LANGUAGE C, or nil for another language.
func declared(create *pg.CreateFunctionStmt) *function.Func {
	name := parser.ConstText(create.Funcname[len(create.Funcname)-1])
	f, native := &function.Func{Name: name, Source: name, Volatility: function.Volatile}, false
	for _, option := range create.Options {
		switch d := option.GetDefElem(); d.GetDefname() {
		case "language":
			native = strings.EqualFold(parser.ConstText(d.Arg), "c")
		case "volatility":
			f.Volatility = function.Volatility(parser.ConstText(d.Arg)[0])
		case "as":
			items := d.Arg.GetList().GetItems()
			if f.Library = parser.ConstText(items[0]); len(items) > 1 {
				f.Source = parser.ConstText(items[1])
			}
		}
	}
	if !native {
		return nil
	}
	return f
}
