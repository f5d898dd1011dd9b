package shell

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// patternParts converts a pattern of psql to one regular expression for each dotted name.
func patternParts(pattern string) []string {
	parts := []string{""}
	eachCharacter(pattern, func(r rune, quoted bool) {
		part := &parts[len(parts)-1]
		switch {
		case quoted || r == '$':
			*part += regexp.QuoteMeta(string(r))
		case r == '.':
			parts = append(parts, "")
		case r == '*':
			*part += ".*"
		case r == '?':
			*part += "."
		default:
			*part += string(foldCase(r, false))
		}
	})
	return parts
}

// scope says how a pattern applies to a catalog query, in which pg_namespace is n.
type scope struct {
	names   []string // expressions, of which one has to match
	visible string   // tests for the search path; empty for objects outside schemas
	user    string   // excludes system objects
}

const userSchemas = `n.nspname !~ '^pg_(?!temp_)' AND n.nspname NOT IN ('information_schema', 'datapunk')`

func matches(expression string, names ...string) string {
	if expression == "" || expression == ".*" {
		return "true"
	}
	tests := slices.Clone(names)
	for i := range tests {
		tests[i] += " OPERATOR(pg_catalog.~) " + literal("^("+expression+")$") + " COLLATE pg_catalog.default"
	}
	return "(" + strings.Join(tests, " OR ") + ")"
}

func (o scope) condition(c call) (string, error) {
	parts := patternParts(c.arg(0))
	condition := matches(parts[len(parts)-1], o.names...)
	switch {
	case len(parts) > 2 || len(parts) == 2 && o.visible == "":
		return "", fmt.Errorf("too many dotted names: %s", c.arg(0))
	case len(parts) == 2:
		condition += " AND " + matches(parts[0], "n.nspname")
	case o.visible != "":
		condition += " AND " + o.visible
	}
	if len(c.args) == 0 && !c.system && o.user != "" {
		condition += " AND " + o.user
	}
	return condition, nil
}
