package console

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/sql/parser"
)

// unfiltered describes each UPDATE and DELETE without WHERE that a script executes or prepares, such as "DELETE FROM t".
func unfiltered(statements []parser.Statement) (found []string) {
	visit := func(m proto.Message) bool {
		switch n := m.(type) {
		case *pg.UpdateStmt:
			if n.WhereClause == nil {
				found = append(found, "UPDATE "+n.Relation.GetRelname())
			}
		case *pg.DeleteStmt:
			if n.WhereClause == nil {
				found = append(found, "DELETE FROM "+n.Relation.GetRelname())
			}
		case *pg.ExplainStmt:
			return slices.ContainsFunc(n.Options, func(option *pg.Node) bool {
				on, _ := parser.OptionOn(option.GetDefElem()) // the server reports an invalid value
				return on && option.GetDefElem().GetDefname() == "analyze"
			})
		case *pg.DoStmt:
			for _, arg := range n.Args {
				if d := arg.GetDefElem(); d.GetDefname() == "as" {
					found = append(found, unfiltered(blockStatements(d.GetArg().GetString_().GetSval()))...)
				}
			}
		case *pg.CreateFunctionStmt, *pg.RuleStmt: // their bodies do not run now
			return false
		}
		return true
	}
	for _, statement := range statements {
		if statement.Node != nil {
			parser.Walk(statement.Node, visit)
		}
	}
	return found
}

// blockStatements returns the statements of a PL/pgSQL block that begin with WITH, UPDATE or DELETE. Each ends before a semicolon, before
// a RETURNING or INTO of its own, since SQL has no such targets, or before the LOOP that goes through its rows.
func blockStatements(body string) (list []parser.Statement) {
	scanned, err := pg.Scan(body)
	if err != nil {
		return nil
	}
	start, depth, previous := int32(-1), 0, ""
	for _, t := range scanned.Tokens {
		if t.Token == pg.Token_SQL_COMMENT || t.Token == pg.Token_C_COMMENT {
			continue
		}
		word := strings.ToLower(body[t.Start:t.End])
		switch word {
		case "(":
			depth++
		case ")":
			depth--
		case "with", "update", "delete":
			if start < 0 && slices.Contains([]string{";", "begin", "then", "else", "loop", "in"}, previous) {
				start = t.Start
			}
		case ";", "returning", "into", "loop":
			if start >= 0 && depth == 0 && (word == ";" || !slices.Contains([]string{"insert", "merge", ".", "as"}, previous)) {
				parsed, _ := parser.Parse(body[start:t.Start]) // fails for an action of MERGE
				list, start = append(list, parsed...), -1
			}
		}
		previous = word
	}
	return list
}
