package parser

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/internal/sqlscan"
)

// The grammar is that of PostgreSQL 17. Of the syntax of 18, this file parses the NOT NULL constraints, which pg_dump 18 prints
// for ordinary schemas, and names the rest in an error.

// lexeme is a token in lower case, with its offsets.
type lexeme struct {
	text       string
	start, end int
}

// lookaround is the number of empty lexemes before and after those of a text.
const lookaround = 4

func lexemes(sql string) []lexeme {
	list := make([]lexeme, lookaround)
	for start, end := nextToken(sql, 0); start < len(sql); start, end = nextToken(sql, end) {
		list = append(list, lexeme{strings.ToLower(sql[start:end]), start, end})
	}
	return append(list, make([]lexeme, lookaround)...)
}

// parseGrammar18 handles a text that the grammar has rejected with err. It returns err unless the syntax of 18 is the cause.
func parseGrammar18(sql, mark string, err error) (*pg.ParseResult, error) {
	e := pgerr.Of(err)
	if !strings.HasPrefix(e.Message, "syntax error") {
		return nil, err
	}
	list := lexemes(sql)
	at, positions := lookaround, Positions{}
	for list[at].text != "" && positions.Of(sql, list[at].start) < e.Position {
		at++
	}
	if name := feature18(list, at); name != "" {
		return nil, pgerr.Unsupported("%s", name).WithDetail("This syntax was added in PostgreSQL 18.").At(e.Position)
	}
	if isColumnNoInherit(list, at-2) {
		at -= 2
	} else if !isTableNotNull(list, at) {
		return nil, err
	}
	// NOT NULL c becomes CHECK (c) in the same space, so that offsets stay valid.
	text, columns := []byte(sql), map[int32]bool{}
	for i := at; list[i].text != ""; i++ {
		if isTableNotNull(list, i) {
			start, column := list[i].start, list[i+2]
			copy(text[start:], "CHECK("+strings.Repeat(" ", column.start-start-len("CHECK()"))+sql[column.start:column.end]+")")
			columns[int32(column.start-1)] = true
		} else if isColumnNoInherit(list, i) { // the column's name is filled in later
			copy(text[list[i].start:], fmt.Sprintf("%-*s", list[i+1].end-list[i].start, "CHECK(c)"))
			columns[int32(list[i].start+len("CHECK("))] = true
		}
	}
	tree, failed := treeOf(string(text), mark)
	if failed != nil && pgerr.Of(failed).Position != e.Position {
		return nil, failed
	}
	for _, s := range tree.GetStmts() {
		restoreNotNull(s.Stmt, "", columns)
	}
	if len(columns) > 0 {
		return nil, err
	}
	return tree, nil
}

// isTableNotNull reports whether the table constraint NOT NULL column starts at list[i].
func isTableNotNull(list []lexeme, i int) bool {
	before, column := list[i-1].text, list[i+2].text
	if list[i-2].text == "constraint" {
		before = list[i-3].text
	}
	return list[i].text == "not" && list[i+1].text == "null" && column != "" && (sqlscan.IsIdentStart(column[0]) || column[0] == '"') &&
		slices.Contains([]string{"(", ",", "add"}, before) && slices.Contains([]string{"", ",", ")", ";", "no", "not"}, list[i+3].text)
}

// isColumnNoInherit reports whether the column constraint NOT NULL NO INHERIT starts at list[i].
func isColumnNoInherit(list []lexeme, i int) bool {
	return list[i].text == "not" && list[i+1].text == "null" && list[i+2].text == "no" && list[i+3].text == "inherit"
}

// restoreNotNull turns the checks on the column references at these offsets into NOT NULL constraints, and removes the offsets.
// A column cannot be marked NOT NULL with NOT VALID or NO INHERIT, so those become CHECK (column IS NOT NULL).
// columnDef names the column in whose definition n stands, if any.
func restoreNotNull(n *pg.Node, columnDef string, columns map[int32]bool) {
	for _, part := range slices.Concat(n.GetCreateStmt().GetTableElts(), n.GetCreateForeignTableStmt().GetBaseStmt().GetTableElts(),
		n.GetCreateSchemaStmt().GetSchemaElts(), n.GetAlterTableStmt().GetCmds(), n.GetColumnDef().GetConstraints()) {
		restoreNotNull(cmp.Or(part.GetAlterTableCmd().GetDef(), part), n.GetColumnDef().GetColname(), columns)
	}
	k := n.GetConstraint()
	column := k.GetRawExpr().GetColumnRef()
	if column == nil || !columns[column.Location] {
		return
	}
	delete(columns, column.Location)
	if columnDef != "" {
		column.Fields[0] = pg.MakeStrNode(columnDef)
	}
	if k.SkipValidation || k.IsNoInherit {
		test := &pg.NullTest{Arg: k.RawExpr, Nulltesttype: pg.NullTestType_IS_NOT_NULL, Location: k.Location}
		k.RawExpr = &pg.Node{Node: &pg.Node_NullTest{NullTest: test}}
	} else {
		k.Contype, k.Keys, k.RawExpr = pg.ConstrType_CONSTR_NOTNULL, column.Fields, nil
	}
}

// feature18 names the feature of PostgreSQL 18 that causes a syntax error at list[i], or returns "".
func feature18(list []lexeme, i int) string {
	first := i
	for first > lookaround && list[first-1].text != ";" {
		first--
	}
	command, before, word, after := list[first].text, list[i-1].text, list[i].text, list[i+1].text
	switch {
	case before == "returning" && word == "with" && after == "(":
		return "RETURNING WITH"
	case word == "only" && (command == "vacuum" || command == "analyze" || command == "analyse"):
		return "ONLY in VACUUM and ANALYZE"
	case command != "create" && command != "alter":
	case word == "without" && after == "overlaps":
		return "WITHOUT OVERLAPS"
	case before == "period" && list[i-2].text == "," && after == ")":
		return "PERIOD in a foreign key"
	case word == "enforced" && before == "not":
		return "NOT ENFORCED"
	case word == "enforced":
		return "ENFORCED"
	case word == "inherit" && list[i-2].text == "constraint":
		return "ALTER CONSTRAINT ... INHERIT"
	case before == "on" && word == "large" && after == "objects":
		return "ALTER DEFAULT PRIVILEGES ON LARGE OBJECTS"
	case before == ")" && endsGeneration(list, i-1):
		return "a virtual generated column"
	}
	return ""
}

// endsGeneration reports whether the parenthesis list[i] closes GENERATED ALWAYS AS (…).
func endsGeneration(list []lexeme, i int) bool {
	for depth := 0; i >= lookaround; i-- {
		switch list[i].text {
		case ")":
			depth++
		case "(":
			if depth--; depth == 0 {
				return list[i-1].text == "as" && list[i-2].text == "always"
			}
		}
	}
	return false
}
