package pgjsonschema

import (
	"regexp"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"datapunk/internal/regex"
)

// Patterns have ECMAScript's syntax. Go's engine takes nearly all of it, and the engine of SQL's operators takes those with lookaround.

var (
	escapeToken = regexp.MustCompile(`(?s)\\(u[[:xdigit:]]{4}|u\{[[:xdigit:]]+\}|x[[:xdigit:]]{2}|.)`)
	// atomToken matches an escape, a bracket expression or a dot.
	atomToken  = regexp.MustCompile(`(?s)\\.|\[(\\.|[^\]\\])*\]|\.`)
	lookaround = regexp.MustCompile(`\(\?<?[=!]`)
)

// pattern is a compiled pattern with its original text.
type pattern struct {
	text  string
	match func(string) bool
}

func (p *pattern) String() string            { return p.text }
func (p *pattern) MatchString(s string) bool { return p.match(s) }

// compilePattern compiles a pattern. A match that interrupt ends counts as a mismatch.
func compilePattern(text string, interrupt func() error) (jsonschema.Regexp, error) {
	// Without its lookaround a pattern has to be valid for Go too, which excludes back references.
	if _, err := regexp.Compile(goSyntax(lookaround.ReplaceAllString(text, "(?:"))); err != nil {
		return nil, err
	}
	if re, err := regexp.Compile(goSyntax(text)); err == nil {
		return &pattern{text, re.MatchString}, nil
	}
	re, err := regex.Compile(sqlSyntax(text), regex.Advanced|regex.ASCII|regex.NoGroups)
	if err != nil {
		return nil, err
	}
	return &pattern{text, func(s string) bool {
		found, err := re.Matcher(interrupt).Match(s) // not kept, since a schema can have thousands of patterns
		return found && err == nil
	}}, nil
}

func goSyntax(text string) string {
	return escapeToken.ReplaceAllStringFunc(text, func(token string) string {
		if token[1] == 'u' && len(token) > 2 {
			return `\x{` + strings.Trim(token[2:], "{}") + "}"
		}
		return token
	})
}

var sqlAtoms = map[string]string{`\b`: `\y`, `\B`: `\Y`, ".": `[^\n]`}

func sqlSyntax(text string) string {
	text = atomToken.ReplaceAllStringFunc(text, func(token string) string {
		if replacement, ok := sqlAtoms[token]; ok {
			return replacement
		}
		return token
	})
	return escapeToken.ReplaceAllStringFunc(text, func(token string) string {
		if token[1] == 'x' && len(token) > 2 { // which would take any number of digits
			return `\u00` + token[2:]
		}
		return token
	})
}
