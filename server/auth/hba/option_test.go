package hba

import (
	"strings"
	"testing"
)

func TestInvalidOptions(t *testing.T) {
	const ldap, oauth = "host all all all ldap ldapserver=s ", "host all all all oauth issuer=https://i scope=s "
	for _, c := range [][2]string{
		{"host all all all cert", "only supported on hostssl"},
		{"host all all all md5 clientcert=verify-ca", `only be configured for "hostssl"`},
		{"hostssl all all all md5 clientcert=1", "invalid value for clientcert"},
		{"hostssl all all all cert clientcert=verify-ca", `only be set to "verify-full"`},
		{"hostssl all all all cert clientname=cn", "invalid value for clientname"},
		{"host all all all md5 ldapserver=s", "only valid for authentication methods ldap"},
		{"host all all all radius", "not supported by this build"},
		{"local all all gss", "not supported on local sockets"},
		{"host all all all ldap ldapprefix=a", `requires argument "ldapserver"`},
		{ldap, `requires argument "ldapbasedn"`},
		{ldap + "ldapprefix=a ldapbasedn=b", "cannot mix"},
		{ldap + "ldapprefix=a ldaptls=true", "invalid value for ldaptls"},
		{ldap + "ldapprefix=a ldapport=x", "invalid LDAP port"},
		{ldap + "ldapprefix=a ldapscheme=http", "invalid ldapscheme"},
		{ldap + "ldapprefix=a ldaptls=1 ldapcafile=missing", "could not load root certificate"},
		{ldap + "ldapbasedn=b ldapsearchattribute=a ldapsearchfilter=f", "cannot use ldapsearchattribute"},
		{ldap + "ldapurl=ldap://s/b?a?deep", "invalid scope"},
		{ldap + "ldapurl=ldap://me:secret@s/b", "could not parse LDAP URL"},
		{ldap + "ldapbasedn=b ldapbindpasswd=my secret", "quote a password"},
		{oauth, `requires argument "audience"`},
		{oauth + "audience=a issuer=http://example.com", "must use HTTPS"},
		{oauth + "audience=a validator=v", `"validator" is not supported`},
		{oauth + "audience=a map=m delegate_ident_mapping=1", "cannot be used in combination"},
	} {
		r := rule(line{text: c[0], fields: split(c[0])})
		if !strings.Contains(r.Problem, c[1]) || strings.Contains(r.Problem+r.Text, "secret") {
			t.Errorf("%s: got %q, want %q", c[0], r.Problem, c[1])
		}
	}
}
