package ldapsync

import (
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"
)

// memberAttributes list the members of a group by their DNs.
var memberAttributes = []string{"member", "uniquemember"}

func membersOf(group *ldap.Entry) (dns []string) {
	for _, name := range memberAttributes {
		dns = append(dns, group.GetEqualFoldAttributeValues(name)...)
	}
	return dns
}

// resolveNested replaces the nested groups among an entry's members by their own members, if the search asks for that.
// If it says neither, it returns those groups, and the entry gets both them and their members: all that either choice would give.
func (d *directory) resolveNested(s *search, entry *ldap.Entry) (undecided []string, err error) {
	for _, a := range entry.Attributes {
		if !slices.Contains(memberAttributes, strings.ToLower(a.Name)) || s.Nested != nil && !*s.Nested {
			continue
		}
		seen, pending := map[string]bool{}, slices.Clone(a.Values)
		for a.Values = nil; len(pending) > 0; pending = pending[1:] {
			dn := pending[0]
			if seen[dn] {
				continue
			}
			seen[dn] = true
			member, err := d.entry(dn)
			if err != nil {
				return nil, err
			}
			switch {
			case member == nil || len(membersOf(member)) == 0 && checkComplete(member) == nil:
				a.Values = append(a.Values, dn)
			case s.Nested == nil:
				a.Values, undecided = append(a.Values, dn), append(undecided, dn)
				fallthrough
			default:
				if err := checkComplete(member); err != nil {
					return nil, err
				}
				pending = append(pending, membersOf(member)...)
			}
		}
	}
	return undecided, nil
}
