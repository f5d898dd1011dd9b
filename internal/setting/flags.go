package setting

import (
	_ "embed"
	"strings"
	"sync"
)

// These are not in settings.tsv, since pg_settings does not show all that have flags.
//
//go:embed facts/flags.tsv
var flagFacts string

var flags = sync.OnceValue(func() map[string][]string {
	m := map[string][]string{}
	for _, line := range strings.Split(flagFacts, "\n") {
		if name, list, ok := strings.Cut(line, "\t"); ok {
			m[name] = strings.Fields(list)
		}
	}
	return m
})

//go:embed facts/private.txt
var privateFacts string

var private = sync.OnceValue(func() map[string]bool {
	m := map[string]bool{}
	for _, name := range strings.Fields(privateFacts) {
		m[name] = true
	}
	return m
})

// Private tells a setting that only superusers and pg_read_all_settings may read.
func Private(name string) bool { return private()[name] || name == "anon.salt" }

// Flags are the flags of a setting that pg_settings_get_flags shows; none for most.
func Flags(name string) []string { return flags()[name] }
