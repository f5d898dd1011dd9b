package hba

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
)

// The names of the two main files of an export.
const (
	RulesFile = "pg_hba.conf"
	MapsFile  = "pg_ident.conf"
)

// Export returns files, by name, that mean the same as valid rules in any directory. Included files and lists of names are expanded, and
// the files that options name are added.
func (r *Rules) Export() (map[string]string, error) {
	files := map[string]string{}
	var rules, maps strings.Builder
	for _, x := range r.List {
		fields := []string{x.Kind, formatWords(x.databases...), formatWords(x.users...)}
		for _, field := range x.fields[3:] {
			for _, w := range field {
				if name, path, _ := strings.Cut(w.text, "="); optionMethods[name] != "" && strings.HasSuffix(name, "file") && path != "" {
					content, err := os.ReadFile(optionPath(path, x.File))
					if err != nil {
						return nil, err
					}
					copied := fmt.Sprintf("%x", sha256.Sum256(content))
					files[copied], w = string(content), word{text: name + "=" + copied}
				}
				fields = append(fields, formatWords(w))
			}
		}
		fmt.Fprintln(&rules, strings.Join(fields, " "))
	}
	for _, m := range r.Maps {
		fmt.Fprintln(&maps, formatWords(word{text: m.Map, quoted: true}), formatWords(m.system), formatWords(m.role))
	}
	files[RulesFile], files[MapsFile] = rules.String(), maps.String()
	return files, nil
}

// formatWords returns the text of a field. An empty list becomes the empty name, which matches nothing.
func formatWords(list ...word) string {
	if len(list) == 0 {
		return `""`
	}
	texts := make([]string, len(list))
	for i, w := range list {
		if texts[i] = w.text; w.quoted {
			texts[i] = `"` + strings.ReplaceAll(w.text, `"`, `""`) + `"`
		}
	}
	return strings.Join(texts, ",")
}
