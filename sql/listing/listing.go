// Package listing recognizes the catalog queries by which tools list users' objects. Such a query excludes PostgreSQL's system
// schemas by name, and cannot know that Datapunk has more (docs/decision/029-built-in-schema.md).
package listing

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// systemName finds a system schema, or the prefix pg_, in a name, a pattern or an array.
var systemName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)information.?_schema|pg.{0,2}_(catalog|toast|\W|$)|^pg%`)
})

// ExcludesSystemSchemas reports whether a WHERE or ON condition of a statement excludes a system schema, and none asks for one of
// Datapunk's by name.
func ExcludesSystemSchemas(statement *pg.Node, params []*vector.Vector) bool {
	a := analysis{params: params}
	parser.Walk(statement, func(node proto.Message) bool {
		switch n := node.(type) {
		case *pg.SelectStmt:
			a.condition(n.WhereClause, false)
		case *pg.JoinExpr:
			a.condition(n.Quals, false)
		}
		return true
	})
	return a.excludes && !a.requests
}

type analysis struct {
	params             []*vector.Vector
	excludes, requests bool
}

func (a *analysis) condition(n *pg.Node, negated bool) {
	for _, argument := range n.GetBoolExpr().GetArgs() {
		a.condition(argument, negated != (n.GetBoolExpr().Boolop == pg.BoolExprType_NOT_EXPR))
	}
	comparison := n.GetAExpr()
	if comparison == nil {
		return
	}
	operator := parser.ConstText(comparison.Name[len(comparison.Name)-1])
	negative := operator == "<>" || strings.HasPrefix(operator, "!~") || comparison.Kind == pg.A_Expr_Kind_AEXPR_DISTINCT
	switch names := a.schemaNames(comparison); {
	case negative != negated:
		a.excludes = a.excludes || slices.ContainsFunc(names, systemName().MatchString)
	case slices.ContainsFunc(names, func(name string) bool { return strings.Contains(strings.ToLower(name), catalog.BuiltinName) }):
		a.requests = true
	}
}

// schemaNames returns the constants and parameters of a comparison that is about a schema: nspname, table_schema, a regclass.
func (a *analysis) schemaNames(comparison *pg.A_Expr) (names []string) {
	aboutSchema := false
	parser.Walk(comparison, func(node proto.Message) bool {
		switch n := node.(type) {
		case *pg.A_Const:
			names = append(names, n.GetSval().GetSval())
		case *pg.ParamRef:
			if i := int(n.Number) - 1; i >= 0 && i < len(a.params) && a.params[i] != nil && a.params[i].Phys() == types.Bytes && !a.params[i].Null(0) {
				names = append(names, a.params[i].String(0)) // an array has its elements' text too
			}
		case *pg.ColumnRef:
			aboutSchema = aboutSchema || mentions(n.Fields, "nspname", "schem", "namespace")
		case *pg.TypeName:
			aboutSchema = aboutSchema || mentions(n.Names, "regclass", "regnamespace")
		}
		return true
	})
	if !aboutSchema {
		return nil
	}
	return names
}

// mentions reports whether the last part of a qualified name contains one of the words.
func mentions(qualified []*pg.Node, words ...string) bool {
	name := strings.ToLower(parser.ConstText(qualified[len(qualified)-1]))
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(name, word) })
}
