package cli

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
)

// TestManual compares the flags of start with those that docs/guide/configuration.md lists.
func TestManual(t *testing.T) {
	testsize.Slow(t)
	page, err := os.ReadFile("../../docs/guide/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	var told, there []string
	for _, row := range regexp.MustCompile("(?m)^\\| `-.*$").FindAllString(string(page), -1) {
		for _, m := range regexp.MustCompile("`--?([a-z-]+)`").FindAllStringSubmatch(row, -1) {
			told = append(told, m[1])
		}
	}
	startFlags(&config.Options{}, &given{}).VisitAll(func(f *flag.Flag) { there = append(there, f.Name) })
	slices.Sort(told)
	if !slices.Equal(told, there) {
		t.Errorf("the page has %v, start has %v", told, there)
	}
}

// readGuides returns the concatenated text of pages in docs/guide. "page#Heading" stands for one section.
func readGuides(names ...string) (text []byte, err error) {
	for _, name := range names {
		name, heading, _ := strings.Cut(name, "#")
		page, err := os.ReadFile("../../docs/guide/" + name + ".md")
		if err != nil {
			return nil, err
		}
		if heading != "" {
			_, section, found := bytes.Cut(page, []byte("\n## "+heading+"\n"))
			if !found {
				return nil, fmt.Errorf("%s.md has no section %q", name, heading)
			}
			page, _, _ = bytes.Cut(section, []byte("\n## "))
		}
		text = append(text, page...)
	}
	return text, nil
}
