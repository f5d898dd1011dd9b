package ldapsync

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

const maxCombinations = 100_000

// wanted is what the rules give.
type wanted struct {
	roles  map[string]*wantedRole
	empty  []emptyRule
	nested []string // the DNs of the nested groups of which a search does not say whether they count
}

type wantedRole struct {
	options options
	parents map[string]bool // true if a rule spells the name out
}

// binding has one value for each attribute.
type binding map[string]string

// bindings returns all combinations of the values that an entry has for those of a template's attributes that are not yet bound.
func (t template) bindings(entry *ldap.Entry, bound binding) ([]binding, error) {
	list := []binding{bound}
	for _, f := range t.fields {
		if _, done := list[0][f.attribute]; done {
			continue
		}
		values := entry.GetEqualFoldAttributeValues(f.attribute)
		if f.attribute == "dn" {
			values = []string{entry.DN}
		}
		if len(list)*len(values) > maxCombinations {
			return nil, fmt.Errorf("%q gives more than %d names", entry.DN, maxCombinations)
		}
		var next []binding
		for _, b := range list {
			for _, value := range values {
				extended := binding{f.attribute: value}
				maps.Copy(extended, b)
				next = append(next, extended)
			}
		}
		if list = next; list == nil {
			break
		}
	}
	return list, nil
}

// render returns "" if a field has no value.
func (d *directory) render(t template, b binding) (text string, err error) {
	for i, f := range t.fields {
		value := b[f.attribute]
		if f.sub != "" {
			value, err = d.lookup(value, f.sub)
		}
		if value == "" {
			return "", err
		}
		if f.lower {
			value = strings.ToLower(value)
		}
		text += t.literals[i] + value
	}
	return text + t.literals[len(t.fields)], nil
}

// expand calls fn for each name that some templates give for an entry.
func (d *directory) expand(list []template, entry *ldap.Entry, bound binding, fn func(name string, t template, b binding) error) error {
	for _, t := range list {
		all, err := t.bindings(entry, bound)
		for i := 0; err == nil && i < len(all); i++ {
			var name string
			if name, err = d.render(t, all[i]); name != "" {
				err = fn(name, t, all[i])
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// add adds the roles of a rule for some entries, and reports whether there were any.
func (w *wanted) add(d *directory, r roleRule, entries []*ldap.Entry) (found bool, err error) {
	for _, entry := range entries {
		err := d.expand(r.Names, entry, nil, func(name string, _ template, b binding) error {
			if found = true; w.roles[name] == nil {
				w.roles[name] = &wantedRole{r.options, map[string]bool{}}
			}
			role := w.roles[name]
			if role.options != r.options {
				return fmt.Errorf("the rules give role %q different options", name)
			}
			return d.expand(r.Parents, entry, b, func(parent string, t template, _ binding) error {
				role.parents[parent] = role.parents[parent] || t.fields == nil
				return nil
			})
		})
		if err != nil {
			return false, err
		}
	}
	return found, nil
}

// memberFields returns the attributes that rules need of the entries to which DNs refer.
func memberFields(rules []rule) []string {
	names := slices.Clone(memberAttributes)
	for _, r := range rules {
		for _, role := range r.Roles {
			for _, f := range role.fields() {
				if f.sub != "" && !slices.Contains(names, f.sub) {
					names = append(names, f.sub)
				}
			}
		}
	}
	return names
}

func (d *directory) evaluate(rules []rule) (*wanted, error) {
	w := &wanted{roles: map[string]*wantedRole{}}
	d.attributes = memberFields(rules)
	results := make([][]*ldap.Entry, len(rules))
	for i, r := range rules {
		var err error
		if results[i], err = d.search(r); err != nil {
			return nil, err
		}
		for _, entry := range results[i] {
			undecided, err := d.resolveNested(r.Search, entry)
			if err != nil {
				return nil, err
			}
			w.nested = append(w.nested, undecided...)
		}
	}
	for i, r := range rules {
		for _, role := range r.Roles {
			found, err := w.add(d, role, results[i])
			if err != nil {
				return nil, err
			}
			if !found && r.Search != nil && !r.Search.AllowEmpty && !d.allHaveLeft(role, results[i]) {
				w.empty = append(w.empty, emptyRule{role, r.Search.Base})
			}
		}
	}
	return w, nil
}
