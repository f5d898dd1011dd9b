package parser

import (
	"errors"
	"slices"
	"strings"

	raw "github.com/pganalyze/pg_query_go/v6/parser"

	"datapunk/internal/sqlscan"
)

// The words of SQL/JSON are ordinary names in PostgreSQL 15, and so they are here (words.c). A text that does not parse that way is
// parsed again with the words marked as keywords where only SQL/JSON can be meant. A call without special syntax, such as
// json_value(j, '$.a'), remains a function call, which the binder resolves.

// keywordMark replaces the first letter of a marked word, so offsets do not change. It never occurs in UTF-8.
const keywordMark = "\xff"

var (
	jsonFunctions = strings.Fields(`json json_array json_arrayagg json_exists json_object json_objectagg json_query json_serialize
		json_table json_value`)
	// jsonUnreserved remain valid as names when they are keywords.
	jsonUnreserved = strings.Fields("absent conditional empty error format keep keys nested omit path quotes scalar string unconditional")
	// jsonClauses cannot follow an argument of an ordinary call.
	jsonClauses = strings.Fields(": returning passing on wrapper quotes unique columns value union intersect except")
	queryStarts = strings.Fields("select values with table")
)

// parseSQLJSON parses a text again, with the keywords of SQL/JSON. It returns the first attempt's error if the text has none.
func parseSQLJSON(sql string, first error) ([]byte, error) {
	marked, ok := markSQLJSON(joined(sql))
	if !ok {
		return nil, first
	}
	tree, err := encodedTree(marked)
	if e := (*raw.Error)(nil); errors.As(err, &e) {
		if runes := []rune(sql); e.Cursorpos > 0 && e.Cursorpos <= len(runes) {
			first := string(runes[e.Cursorpos-1]) // words.c has put it back in lower case
			e.Message = strings.NewReplacer(keywordMark, first, `near "`+strings.ToLower(first), `near "`+first).Replace(e.Message)
		}
	}
	return tree, err
}

// markSQLJSON marks the keywords of SQL/JSON, and reports whether the text uses its syntax.
func markSQLJSON(sql string) (marked string, found bool) {
	type bracket struct {
		function int  // offset of the SQL/JSON function name before it, or -1
		columns  bool // it is a column list of JSON_TABLE
	}
	text, open := []byte(sql), []bracket{{function: -1}}
	mark := func(at int) {
		if at >= 0 {
			text[at], found = keywordMark[0], true
		}
	}
	last, second, lastStart := "", "", 0 // the two previous tokens
	for start, end := nextToken(sql, 0); start < len(sql); start, end = nextToken(sql, end) {
		word, in := strings.ToLower(sql[start:end]), open[len(open)-1]
		inside := in.function >= 0 || in.columns
		switch {
		case word == "(" && second != "." && slices.Contains(jsonFunctions, last):
			open = append(open, bracket{function: lastStart})
		case word == "(" || word == "[":
			open = append(open, bracket{function: -1, columns: inside && last == "columns"})
		case word == ")" || word == "]":
			open = open[:max(len(open)-1, 1)]
		case word == "json" && (last == "is" || last == "not" && second == "is"):
			mark(start)
		case word == "json" && last == "format" && inside && !startsOperand(second):
			mark(start)
			mark(in.function)
		case slices.Contains(jsonUnreserved, word):
			text[start] = keywordMark[0]
		case last == "(" && (word == "returning" || slices.Contains(queryStarts, word)),
			slices.Contains(jsonClauses, word) && !startsOperand(last):
			mark(in.function)
		}
		last, second, lastStart = word, last, start
	}
	return string(text), found
}

// startsOperand reports whether the word after a token is an operand rather than a clause.
func startsOperand(token string) bool { return strings.Contains("(,.+-/<>=|", token) }

// nextToken returns the bounds of the first token at or after offset i.
func nextToken(sql string, i int) (start, end int) {
	for ; i < len(sql); i = end {
		if strings.HasPrefix(sql[i:], "::") || strings.HasPrefix(sql[i:], ":=") {
			return i, i + 2
		}
		var kind sqlscan.Kind
		if kind, end, _ = sqlscan.Next(sql, i); kind != sqlscan.Comment && sql[i] > ' ' {
			return i, end
		}
	}
	return i, i
}
