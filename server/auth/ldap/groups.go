package ldap

import (
	"fmt"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"datapunk/server/auth/hba"
)

const groupsPerPage = 500

// groups returns the DNs of a user's groups. It reads as ldapbinddn if there is one, and otherwise as the user.
func groups(conn *ldap.Conn, o *hba.LDAP, user, dn string) (list []string, err error) {
	if o.BindDN != "" && o.BindPassword != "" {
		if err := conn.Bind(o.BindDN, o.BindPassword); err != nil {
			return nil, err
		}
	}
	request := &ldap.SearchRequest{BaseDN: dn, Filter: "(objectClass=*)", Attributes: []string{"memberOf"}}
	if o.GroupBaseDN != "" {
		filter := strings.NewReplacer("$dn", ldap.EscapeFilter(dn), "$username", ldap.EscapeFilter(user)).Replace(o.GroupFilter)
		request = &ldap.SearchRequest{BaseDN: o.GroupBaseDN, Scope: ldap.ScopeWholeSubtree, Filter: filter, Attributes: []string{noAttributes}}
	}
	found, err := conn.SearchWithPaging(request, groupsPerPage)
	if err != nil {
		return nil, fmt.Errorf("could not search for the LDAP groups of \"%s\": %w", dn, err)
	}
	for _, entry := range found.Entries {
		if o.GroupBaseDN == "" {
			return entry.GetEqualFoldAttributeValues("memberOf"), nil
		}
		list = append(list, entry.DN)
	}
	return list, nil
}
