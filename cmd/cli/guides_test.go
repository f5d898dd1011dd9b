package cli

import (
	"bytes"
	"fmt"
	"os"
	"strings"
)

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
