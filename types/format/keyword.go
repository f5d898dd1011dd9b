package format

import (
	_ "embed"
	"slices"
	"strings"

	"datapunk/internal/compat"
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

//go:embed newer_keywords.tsv
var newerKeywordFacts string

var (
	keywords, keywordList           = loadKeywords(keywordFacts)
	newerKeywords, newerKeywordList = loadKeywords(newerKeywordFacts)
)

func loadKeywords(facts string) (map[string]byte, []Keyword) {
	index := map[string]byte{}
	var list []Keyword
	for _, f := range types.Facts(facts) {
		index[f[0]] = f[1][0]
		list = append(list, Keyword{f[0], f[1][0], f[2] == "1", f[3], f[4]})
	}
	return index, list
}

// Keywords lists the keywords of a level in order. The result must not be changed.
func Keywords(level compat.Level) []Keyword {
	if !compat.NewKeywords.In(level) {
		return keywordList
	}
	all := slices.Concat(keywordList, newerKeywordList)
	slices.SortFunc(all, func(a, b Keyword) int { return strings.Compare(a.Word, b.Word) })
	return all
}

// Quoting says which names are put in quotes.
type Quoting uint8

// The flags of Quoting.
const (
	QuoteNeeded Quoting = 0
	QuoteAll    Quoting = 1 // quote_all_identifiers
	quoteNewer  Quoting = 2 // also the keywords of compat.NewKeywords
)

// QuoteIdent quotes a name if it needs it, whatever the session's settings are. The result names a column or table at every level.
func QuoteIdent(name string) string {
	if newerKeywords[name] == 'R' {
		return QuoteAll.Ident(name)
	}
	return QuoteNeeded.Ident(name)
}

// Ident quotes a name if it needs it (quote_ident).
func (q Quoting) Ident(name string) string {
	safe := name != "" && q&QuoteAll == 0
	for i := 0; i < len(name) && safe; i++ {
		c := name[i]
		safe = c >= 'a' && c <= 'z' || c == '_' || i > 0 && c >= '0' && c <= '9'
	}
	if safe {
		category, ok := keywords[name]
		if !ok && q&quoteNewer != 0 {
			category, ok = newerKeywords[name]
		}
		if !ok || category == 'U' {
			return name
		}
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// NamesSetting reports whether a setting's value is a list of names that are quoted like identifiers.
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

// SplitNames splits a comma-separated list of identifiers, such as search_path. Unquoted ones are folded to lower case.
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
