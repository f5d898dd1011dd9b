package shell

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestSQLHelp(t *testing.T) {
	for command, want := range map[string]string{"abort": "ABORT", "drop  tab": "DROP TABLE, DROP TABLESPACE", "Create Table": "CREATE TABLE",
		"select 1 from t": "SELECT", "alter table t add c int": "ALTER TABLE", "foo bar": ""} {
		var names []string
		for _, topic := range findTopics(strings.Fields(command)) {
			names = append(names, topic.name)
		}
		if got := strings.Join(names, ", "); got != want {
			t.Errorf("%s: got %s, want %s", command, got, want)
		}
	}
	for command, want := range map[string]string{
		"":    "Available help:\n  ABORT                            CREATE ",
		"*":   "Command:     ABORT\nDescription: undo the open transaction\nSyntax:\nABORT [WORK | TRANSACTION] [AND [NO] CHAIN]\n\nCommand:     ALTER ",
		"foo": "No help available for \"foo\".\n",
	} {
		if got := helpOn(command, 80); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %.200s", command, got)
		}
	}
	for text, want := range map[string]string{"h sel": "select", "help CREATE TA": "TABLE TABLESPACE", "h drop text search ": "CONFIGURATION DICTIONARY PARSER TEMPLATE"} {
		if _, got := New().completeCommand(text); strings.Join(got, " ") != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// TestSQLHelpIsComplete compares the topics with the server's command tags.
func TestSQLHelpIsComplete(t *testing.T) {
	tags, err := os.ReadFile("../../sql/bind/ddl/facts/command_tags.tsv")
	if err != nil {
		t.Fatal(err)
	}
	skipped := regexp.MustCompile(`^#|TRANSFORM|^CREATE LANGUAGE` + // unsupported
		`| CONSTRAINT$|^ALTER (ACCESS METHOD|CAST)|^CREATE ROUTINE`) // tags without a statement
	variant := regexp.MustCompile(`^(CLOSE|COPY|DEALLOCATE|DECLARE|DISCARD|GRANT|LOCK|REVOKE|TRUNCATE) .*|^(SELECT) FOR .*`)
	all := topics()
	for line := range strings.Lines(string(tags)) {
		tag, _, _ := strings.Cut(line, "\t")
		name := strings.Replace(variant.ReplaceAllString(tag, "$1$2"), "RELEASE", "RELEASE SAVEPOINT", 1)
		if !skipped.MatchString(tag) && !slices.ContainsFunc(all, func(t topic) bool { return t.name == name }) {
			t.Errorf("%s has no topic", tag)
		}
	}
	for i, topic := range all {
		if topic.description == "" || topic.syntax == "" || i > 0 && all[i-1].name == topic.name {
			t.Errorf("%s is incomplete, or listed twice", topic.name)
		}
		for _, pair := range []string{"[]", "{}", "()"} {
			if strings.Count(topic.syntax, pair[:1]) != strings.Count(topic.syntax, pair[1:]) {
				t.Errorf("%s has unbalanced %s", topic.name, pair)
			}
		}
	}
}
