package app

import (
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/joho/godotenv"
)

var (
	// providedVariables are set by the node. A file has those of another server.
	providedVariables = []string{"SUPABASE_URL", "SUPABASE_ANON_KEY", "SUPABASE_SERVICE_ROLE_KEY", "SUPABASE_PUBLISHABLE_KEYS", "SUPABASE_SECRET_KEYS"}
	// variableReference matches what godotenv expands.
	variableReference = regexp.MustCompile(`\$\{?([A-Z0-9_]+)`)
	// misread matches the lines that godotenv gets wrong: a comment in place of a value, a comment with a second #, and a value that ends in \".
	misread = regexp.MustCompile(`(?m)^[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=(?:[ \t]+#|[ \t]*[^\s"'].*[ \t]#.*[ \t]#|[ \t]*".*\\""[ \t]*(?:#.*)?$)`)
)

func secretSteps(file string, out io.Writer) (steps []step, err error) {
	if file == "" {
		return nil, nil
	}
	_, text, err := readText(file)
	if err != nil {
		return nil, err
	}
	secrets, err := parseSecrets(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", file, err)
	}
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		if slices.Contains(providedVariables, name) {
			fmt.Fprintf(out, "skipped secret %s, which the node provides\n", name)
		} else {
			steps = append(steps, step{"secret " + name, "SELECT pg_datapunk.set_function_secret($1, $2)", []any{name, secrets[name]}})
		}
	}
	return steps, nil
}

// parseSecrets refuses what godotenv would change silently. Its errors quote no secrets.
func parseSecrets(text string) (map[string]string, error) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text) + "\n"
	secrets, err := godotenv.Unmarshal(text)
	if _, nameless := secrets[""]; err != nil || nameless {
		return nil, fmt.Errorf("has a line that is not NAME=value, or an unclosed quote")
	}
	for _, match := range misread.FindAllStringSubmatch(text, -1) {
		if _, found := secrets[match[1]]; found { // and not a line within a quoted value
			return nil, fmt.Errorf("has an ambiguous value for %s; put it in single quotes", match[1])
		}
	}
	// An undefined variable expands to nothing, which would shorten a password with a $. So each starts as a NUL, which no text has.
	var undefined strings.Builder
	for _, match := range variableReference.FindAllStringSubmatch(text, -1) {
		undefined.WriteString(match[1] + "='\x00'\n")
	}
	marked, _ := godotenv.Unmarshal(undefined.String() + text) // the text is valid
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		if strings.Contains(marked[name], "\x00") {
			return nil, fmt.Errorf("has a $ in the value of %s before a name that no earlier line defines; put the value in single quotes", name)
		}
	}
	return secrets, nil
}
