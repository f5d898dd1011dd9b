//go:build !no_connect

package dbimport

import (
	"regexp"
	"slices"
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/sqlscan"
	"datapunk/internal/textutil"
	"datapunk/types/format"
)

var sqliteToken = regexp.MustCompile(`--[^\n]*|(?s:/\*.*?(\*/|$))|[xX]?('[^']*')+|("[^"]*")+|(\x60[^\x60]*\x60)+|\[[^\]]*\]|0[xX]\w+|` +
	`(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?|[\w$[:^ascii:]]+|[<>=!]=|<>|<<|->>?|>>|\|\||\S`)

// scanSQLite omits comments. The tokens' Value does not apply, since SQLite quotes differently: see unquote.
func scanSQLite(sql string) (tokens mysqllex.Tokens) {
	for _, text := range sqliteToken.FindAllString(sql, -1) {
		if !strings.HasPrefix(text, "--") && !strings.HasPrefix(text, "/*") {
			tokens = append(tokens, mysqllex.Token{Text: text})
		}
	}
	return tokens
}

func unquote(token string) string {
	switch quote := token[:1]; {
	case len(token) < 2:
	case quote == "[":
		return token[1 : len(token)-1]
	case strings.Contains("'\"`", quote):
		return strings.ReplaceAll(token[1:len(token)-1], quote+quote, quote)
	}
	return token
}

func spell(tokens mysqllex.Tokens) string {
	return textutil.Join(tokens, " ", func(token mysqllex.Token) string { return token.Text })
}

// The words and functions that mean the same in both systems.
var (
	commonWords = strings.Fields(`( ) , . = != <> < > <= >= + - * || AND OR NOT NULL IS ISNULL NOTNULL IN BETWEEN CASE WHEN THEN ELSE END TRUE FALSE
		SELECT DISTINCT ALL AS FROM JOIN INNER LEFT RIGHT FULL OUTER CROSS NATURAL ON USING WHERE GROUP BY HAVING ORDER ASC DESC UNION EXCEPT
		EXISTS WITH RECURSIVE VALUES`)
	commonFunctions = strings.Fields("abs avg coalesce count length lower ltrim max min nullif replace rtrim sum trim upper")

	plainPattern = regexp.MustCompile(`^'[^\\[:^ascii:]]*'$`)
	realDivisor  = regexp.MustCompile(`^[1-9]\d*\.\d*$`)
	decimalToken = regexp.MustCompile(`^[\d.][-+\d.eE]*$`)
)

// translate returns an expression or a query for the target, or reports its object as omitted.
func (s *sqliteImport) translate(object string, tokens mysqllex.Tokens, columns []*sqliteColumn) (string, bool) {
	var out []string
	afterBoolean := false // so that 0 and 1 are truth values
	for i, token := range tokens {
		text, next := token.Text, spell(tokens[i+1:min(i+2, len(tokens))])
		afterBoolean = afterBoolean && tokens.Is(i, "=", "==", "!=", "<>", "IN", "NOT", "(", ",", "0", "1")
		switch name := sqlscan.Fold(unquote(text)); {
		case afterBoolean && tokens.Is(i, "0", "1"):
			text = "'" + text + "'"
		case tokens.Is(i, commonWords...), text[0] == '\'', decimalToken.MatchString(text), text == "/" && realDivisor.MatchString(next):
		case text == "==":
			text = "="
		case tokens.Is(i, "LIKE") && plainPattern.MatchString(next):
			text = "ILIKE"
		case next == "(" && name == "ifnull":
			text = "coalesce"
		case next == "(" && tokens.Is(i, commonFunctions...):
			if name == "lower" || name == "upper" {
				s.differs(expressionsDiffer, object, "lower() and upper() may also change letters outside ASCII")
			}
		case next == "(" || !isName(text) || tokens.Is(i, "LIKE", "GLOB", "REGEXP", "MATCH", "COLLATE", "LIMIT", "INTERSECT"):
			s.report.Omitted(object, "SQLite's "+strings.ToUpper(text)+" is not translated")
			return "", false
		default:
			if c := findColumn(columns, name); c != nil {
				text, afterBoolean = c.name, c.candidates[0] == asBoolean && !tokens.Is(i+1, ",")
			} else {
				text = quoteName(name)
			}
		}
		out = append(out, text)
	}
	return strings.Join(out, " "), true
}

func isName(token string) bool {
	return sqlscan.IsIdentStart(token[0]) && !strings.HasSuffix(token, "'") || strings.Contains("\"`[", token[:1])
}

const utcNow = "(now() AT TIME ZONE 'UTC')"

// clockDefault translates the usual defaults for the current time, which is in UTC, or returns "".
func clockDefault(tokens mysqllex.Tokens, t *sqliteType) string {
	layout := ""
	switch strings.ToLower(strings.ReplaceAll(spell(tokens), " ", "")) {
	case "current_timestamp", "datetime('now')", "datetime()":
		layout = "YYYY-MM-DD HH24:MI:SS"
	case "current_date", "date('now')", "date()":
		layout = "YYYY-MM-DD"
	case "current_time", "time('now')", "time()":
		layout = "HH24:MI:SS"
	case "unixepoch()", "unixepoch('now')", "strftime('%s','now')":
		return "floor(extract(epoch FROM now()))"
	default:
		return ""
	}
	switch text := "to_char(" + utcNow + ", '" + layout + "')"; t {
	case asText:
		return text
	case asTimestamptz:
		return "(" + text + "::timestamp AT TIME ZONE 'UTC')"
	case asTimestamp, asDate, asTime:
		return text + "::" + t.name
	}
	return ""
}

// defaultOf returns a column's default for the target, or "" if it is not translated. SQLite evaluates constants.
func (s *sqliteImport) defaultOf(c *sqliteColumn) (sql string, err error) {
	tokens, t := scanSQLite(c.initial), c.candidates[0]
	constant := func(values []any) error {
		if values[0] == nil {
			sql = "NULL"
		} else if text, ok := t.convert(values[0]); ok || t == asBlob {
			sql = format.QuoteLiteral(text)
		} else if t == asInteger || t == asNumeric || t == asFloat { // affinity makes a number of '1'; the target checks it
			sql = format.QuoteLiteral(sqliteText(values[0]))
		}
		return nil
	}
	switch named := slices.ContainsFunc(tokens, func(t mysqllex.Token) bool { return isName(t.Text) }); {
	case !named || len(tokens) == 1 && tokens.Is(0, "NULL", "TRUE", "FALSE"):
		err = s.scan("SELECT "+c.initial, nil, constant)
	case len(tokens) == 1 && !tokens.Is(0, "CURRENT_TIMESTAMP", "CURRENT_DATE", "CURRENT_TIME"): // a name stands for a string
		err = constant([]any{unquote(tokens[0].Text)})
	default:
		sql = clockDefault(tokens, t)
	}
	return sql, err
}
