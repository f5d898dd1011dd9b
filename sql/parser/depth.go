package parser

import (
	"strings"

	"datapunk/internal/sqlscan"
)

// levels estimates how deep the tree of a text is, without parsing it. Brackets nest, and so do operators
// that follow each other, since a+b+c leans one level on another, and set operations, joins and CASE.
//
// What separates list items begins a new chain of operators; AND and OR are flat lists. The chains of queries go on
// to the end of their brackets. The result is too high for some texts, and too low for odd ones.
func levels(sql string) int {
	type level struct{ operators, queries int }
	var open []level // the brackets around
	var here level
	depth, most, measured := 0, 0, 0
	for i := 0; i < len(sql); {
		c := sql[i]
		if c == ' ' { // a shortened text consists mostly of blanks
			i++
			continue
		}
		end := skipInert(sql, i)
		if i >= measured && sqlscan.IsOperator(c) {
			var marks int
			marks, measured = rescanned(sql, i, end)
			most = max(most, marks)
		}
		if end > i {
			i = end
			continue
		}
		switch {
		case c == '(' || c == '[':
			open = append(open, here)
			depth += here.operators + here.queries + 1
			here = level{}
		case c == ')' || c == ']':
			if n := len(open); n > 0 {
				here = open[n-1]
				open = open[:n-1]
				depth -= here.operators + here.queries + 1
			}
			if c == ']' {
				here.operators++
			}
		case c == ',':
			here.operators = 0
		case c == ';':
			here = level{}
		case sqlscan.IsOperator(c):
			for i+1 < len(sql) && sqlscan.IsOperator(sql[i+1]) && skipInert(sql, i+1) == i+1 {
				i++
			}
			here.operators++
		case c == ':' || c == '.':
			here.operators++
			for i+1 < len(sql) && sql[i+1] == c {
				i++
			}
		case sqlscan.IsIdentStart(c):
			start := i
			for i < len(sql) && sqlscan.IsIdent(sql[i]) {
				i++
			}
			switch word := sql[start:i]; {
			case len(word) > 9:
			case isWord(word, "AND"), isWord(word, "OR"), isWord(word, "WHEN"), isWord(word, "THEN"), isWord(word, "FROM"),
				isWord(word, "WHERE"), isWord(word, "VALUES"):
				here.operators = 0
			case isWord(word, "NOT"), isWord(word, "COLLATE"), isWord(word, "IS"), isWord(word, "LIKE"), isWord(word, "ILIKE"), isWord(word, "SIMILAR"),
				isWord(word, "AT"), isWord(word, "BETWEEN"), isWord(word, "OPERATOR"):
				here.operators++
			case isWord(word, "CASE"), isWord(word, "UNION"), isWord(word, "EXCEPT"), isWord(word, "INTERSECT"), isWord(word, "JOIN"):
				here.queries++
			}
			most = max(most, depth+here.operators+here.queries)
			continue
		}
		most = max(most, depth+here.operators+here.queries)
		i++
	}
	return most
}

// rescanned looks at the runs of operator characters that begin from first to before last, or at first. PostgreSQL's scanner reads to
// the end of a run for each sign and each comment that begins in it, which takes hours for a run of megabytes. So each of these
// counts as a level. It returns the highest count, and where it stopped.
func rescanned(sql string, first, last int) (most, end int) {
	if strings.HasPrefix(sql[first:], "--") {
		return 0, last
	}
	marks := 0
	for end = first; end < len(sql) && (end < last || sqlscan.IsOperator(sql[end])); end++ {
		switch c := sql[end]; {
		case !sqlscan.IsOperator(c):
			marks = 0
		case c == '/' || end >= last && (c == '+' || c == '-'):
			marks++
			most = max(most, marks)
		}
	}
	return most, end
}
