package shell

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"
)

//go:embed sql_help.txt
var sqlHelpText string

// topic is the help for one SQL command.
type topic struct{ name, description, syntax string }

// topics returns all topics by name.
func topics() (list []topic) {
	for _, entry := range strings.Split(sqlHelpText, "\n== ")[1:] {
		header, syntax, _ := strings.Cut(entry, "\n")
		names, description, _ := strings.Cut(header, ": ")
		for name := range strings.SplitSeq(names, ", ") {
			list = append(list, topic{name, description, strings.ReplaceAll(strings.TrimSpace(syntax), "$0", name)})
		}
	}
	slices.SortFunc(list, func(a, b topic) int { return cmp.Compare(a.name, b.name) })
	return list
}

// findTopics returns the topic of a name, or else those whose names begin with it. If there are none, it tries the first two words,
// then the first, so that a whole statement finds its command.
func findTopics(words []string) []topic {
	all := topics()
	for _, count := range []int{len(words), 2, 1} {
		prefix := strings.ToUpper(strings.Join(words[:min(count, len(words))], " "))
		if i := slices.IndexFunc(all, func(t topic) bool { return t.name == prefix }); i >= 0 {
			return all[i : i+1]
		}
		if found := slices.DeleteFunc(slices.Clone(all), func(t topic) bool { return prefix != "*" && !strings.HasPrefix(t.name, prefix) }); len(found) > 0 {
			return found
		}
	}
	return nil
}

func (s *Shell) sqlHelp(c call) error {
	columns, _ := s.screenSize()
	return s.printText(helpOn(c.arg(0), cmp.Or(columns, 80)))
}

// helpOn returns the output of \h for a screen's width.
func helpOn(command string, width int) string {
	words := strings.Fields(command)
	if len(words) == 0 {
		return topicList(width)
	}
	var text strings.Builder
	for _, t := range findTopics(words) {
		fmt.Fprintf(&text, "Command:     %s\nDescription: %s\nSyntax:\n%s\n\n", t.name, t.description, t.syntax)
	}
	return cmp.Or(text.String(), fmt.Sprintf("No help available for \"%s\".\nTry \\h with no arguments to see available help.\n", command))
}

// topicList lists the names down the columns that fit.
func topicList(width int) string {
	all, column := topics(), 0
	for _, t := range all {
		column = max(column, len(t.name)+1)
	}
	columns := max((width-3)/column, 1)
	lines := make([]string, (len(all)+columns-1)/columns)
	for i, t := range all {
		lines[i%len(lines)] += fmt.Sprintf("%-*s", column, t.name)
	}
	text := "Available help:\n"
	for _, line := range lines {
		text += "  " + strings.TrimRight(line, " ") + "\n"
	}
	return text
}

// nextTopicWords returns the words that can follow the first ones of a topic's name.
func nextTopicWords(first []string) (words []string) {
	for _, t := range topics() {
		if name := strings.Fields(strings.ToLower(t.name)); len(name) > len(first) && slices.EqualFunc(name[:len(first)], first, strings.EqualFold) {
			words = append(words, name[len(first)])
		}
	}
	return words
}
