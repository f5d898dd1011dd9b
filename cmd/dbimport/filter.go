package dbimport

import (
	"errors"
	"flag"
	"fmt"
	"path"
	"slices"
	"strings"
)

// filter selects the tables of an import. --follow stores it as JSON.
type filter struct {
	Include, Exclude []string

	matched map[string]bool
}

func (f *filter) flags(flags *flag.FlagSet) {
	appendTo := func(list *[]string) func(string) error {
		return func(patterns string) error {
			for pattern := range strings.SplitSeq(strings.ToLower(patterns), ",") {
				if _, err := path.Match(pattern, ""); err != nil {
					return err
				}
				*list = append(*list, strings.TrimSpace(pattern))
			}
			slices.Sort(*list)
			return nil
		}
	}
	flags.Func("include-table", "import only the tables that match these `patterns`, such as 'orders,sales.*'; can be repeated", appendTo(&f.Include))
	flags.Func("exclude-table", "leave out the tables and views that match these `patterns`; can be repeated", appendTo(&f.Exclude))
}

func (f *filter) active() bool { return len(f.Include)+len(f.Exclude) > 0 }

// withoutSlashes keeps path.Match from treating a slash specially.
var withoutSlashes = strings.NewReplacer("/", "\x00")

// matches reports whether a pattern matches a name or, if it has a dot, the qualified name.
func (f *filter) matches(patterns []string, schema, name string) (found bool) {
	for _, pattern := range patterns {
		match := func(text string) bool {
			ok, _ := path.Match(withoutSlashes.Replace(pattern), withoutSlashes.Replace(strings.ToLower(text))) // flags has checked it
			return ok
		}
		if match(name) || strings.Contains(pattern, ".") && match(schema+"."+name) {
			if f.matched == nil {
				f.matched = map[string]bool{}
			}
			found, f.matched[pattern] = true, true
		}
	}
	return found
}

func (f *filter) includes(schema, name string) bool {
	return f.Include == nil || f.matches(f.Include, schema, name)
}

func (f *filter) wantsTable(schema, name string) bool {
	return f.wantsView(schema, name) && f.includes(schema, name)
}

// wantsView needs no inclusion: a view comes along if its tables do.
func (f *filter) wantsView(schema, name string) bool {
	f.includes(schema, name) // the pattern is not a typo
	return !f.matches(f.Exclude, schema, name)
}

// check is called when all names have been seen, with the number of selected tables.
func (f *filter) check(tables int) error {
	for _, pattern := range slices.Concat(f.Include, f.Exclude) {
		if !f.matched[pattern] {
			return fmt.Errorf("the pattern %q matches no table or view", pattern)
		}
	}
	if f.active() && tables == 0 {
		return errors.New("the patterns leave no table to import")
	}
	return nil
}

// resume takes over the patterns with which --follow began.
func (f *filter) resume(stored filter) error {
	if f.active() && !(slices.Equal(f.Include, stored.Include) && slices.Equal(f.Exclude, stored.Exclude)) {
		return fmt.Errorf("--follow began with --include-table %q and --exclude-table %q, which cannot change",
			strings.Join(stored.Include, ","), strings.Join(stored.Exclude, ","))
	}
	*f = stored
	return nil
}
