package format

import (
	_ "embed"
	"strings"

	"datapunk/types"
)

//go:embed keywords.tsv
var keywordFacts string

// Keyword is one row of pg_get_keywords().
type Keyword struct {
	Word              string
	Category          byte // U unreserved, C column name, T type or function name, R reserved
	BareLabel         bool
	Describe, Labeled string
}

var keywords, keywordList = loadKeywords()

func loadKeywords() (map[string]byte, []Keyword) {
	index := map[string]byte{}
	var list []Keyword
	for _, f := range types.Facts(keywordFacts) {
		index[f[0]] = f[1][0]
		list = append(list, Keyword{f[0], f[1][0], f[2] == "1", f[3], f[4]})
	}
	return index, list
}

// Keywords lists SQL's keywords in order. It must not be changed.
func Keywords() []Keyword { return keywordList }

// Quoting says which names are put in quotes.
type Quoting bool

// The values of quote_all_identifiers.
const (
	QuoteNeeded Quoting = false
	QuoteAll    Quoting = true
)

// QuoteIdent quotes a name if it needs it, whatever the session's settings are.
func QuoteIdent(name string) string { return QuoteNeeded.Ident(name) }

// Ident spells a name (quote_ident).
func (q Quoting) Ident(name string) string {
	safe := name != "" && q == QuoteNeeded
	for i := 0; i < len(name) && safe; i++ {
		c := name[i]
		safe = c >= 'a' && c <= 'z' || c == '_' || i > 0 && c >= '0' && c <= '9'
	}
	if safe {
		if category, ok := keywords[name]; !ok || category == 'U' {
			return name
		}
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// NamesSetting tells the settings whose values are lists of names, of which each is quoted as a name is.
func NamesSetting(name string) bool {
	switch strings.ToLower(name) {
	case "search_path", "temp_tablespaces", "local_preload_libraries", "session_preload_libraries", "shared_preload_libraries", "unix_socket_directories":
		return true
	}
	return false
}

// QuoteLiteral writes a text as a string of SQL, as quote_literal does.
func QuoteLiteral(s string) string {
	prefix := ""
	if strings.IndexByte(s, '\\') >= 0 {
		prefix, s = "E", strings.ReplaceAll(s, `\`, `\\`)
	}
	return prefix + "'" + strings.ReplaceAll(s, "'", "''") + "'"
}

// SplitNames takes a list of names apart, as search_path has them: with commas between, and in quotes or folded to lower case.
func SplitNames(list string) []string {
	var out []string
	for i := 0; i < len(list); {
		for i < len(list) && (list[i] == ' ' || list[i] == ',') {
			i++
		}
		if i >= len(list) {
			break
		}
		if list[i] == '"' {
			var b strings.Builder
			for i++; i < len(list); i++ {
				if list[i] == '"' {
					if i+1 < len(list) && list[i+1] == '"' {
						i++
					} else {
						break
					}
				}
				b.WriteByte(list[i])
			}
			i++
			out = append(out, b.String())
			continue
		}
		start := i
		for i < len(list) && list[i] != ',' {
			i++
		}
		out = append(out, strings.ToLower(strings.TrimSpace(list[start:i])))
	}
	return out
}
