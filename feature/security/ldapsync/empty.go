package ldapsync

import (
	"regexp"
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/server/auth/provision"
)

// emptyRule has given no roles, either because all have left or because of a wrong filter, attribute or access rule.
type emptyRule struct {
	roleRule
	base string
}

// allHaveLeft reports whether a rule names the members of groups which were found, and have none.
func (d *directory) allHaveLeft(r roleRule, groups []*ldap.Entry) bool {
	vacant := func(f field) bool {
		if f.attribute != "memberuid" && !slices.Contains(memberAttributes, f.attribute) {
			return false
		}
		return !slices.ContainsFunc(groups, func(group *ldap.Entry) bool {
			return slices.ContainsFunc(group.GetEqualFoldAttributeValues(f.attribute), func(dn string) bool {
				return dn != "" && (f.sub == "" || d.entries[dn] != nil || !d.resolves)
			})
		})
	}
	return len(groups) > 0 &&
		!slices.ContainsFunc(r.Names, func(t template) bool { return !slices.ContainsFunc(t.fields, vacant) })
}

// canGive reports whether any of the templates could yield a name.
func canGive(templates []template, name string) bool {
	return slices.ContainsFunc(templates, func(t template) bool {
		parts := sliceutil.Map(t.literals, regexp.QuoteMeta)
		matched, err := regexp.MatchString("^"+strings.Join(parts, ".+")+"$", name)
		return matched || err != nil
	})
}

// endangers reports whether a role would lose what an empty rule may have given it.
func (x synchronizer) endangers(rule emptyRule, r provision.Role) bool {
	lacks := func(t template) bool { return t.fields == nil && !provision.IsMember(x.Catalog, r.Role, t.literals[0]) }
	if r.Record.Owner != x.source || rule.options != (options{r.Login, r.CreateDB, r.NoInherit}) ||
		slices.ContainsFunc(rule.Parents, lacks) || !canGive(rule.Names, r.Name) {
		return false
	}
	wanted := x.roles[r.Name]
	return wanted == nil || slices.ContainsFunc(r.Record.Grants[x.source], func(parent string) bool {
		_, kept := wanted.parents[parent]
		return !kept && canGive(rule.Parents, parent)
	})
}

// checkEmpty fails if an empty rule endangers a role. Both keeping and removing its rights could be wrong, and a scheduled job
// reads no warnings.
func (x synchronizer) checkEmpty(rule emptyRule) error {
	for _, r := range provision.All(x.Catalog) {
		if x.endangers(rule, r) {
			return ext.Errorf("38000", "LDAP synchronization failed: the search in %q gave no roles", rule.base).
				WithDetail("Role %q would lose its rights.", r.Name).
				WithHint("Correct the rule, or give its search allow_empty: true.")
		}
	}
	x.warn("the search in %q gave no roles", rule.base)
	return nil
}
