package hba

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
)

// LDAP are the options of the method ldap.
type LDAP struct {
	Servers         []string // HOST:PORT, in the order they are tried
	LDAPS, StartTLS bool
	Roots           *x509.CertPool // nil for the system's

	Prefix, Suffix string // of the DN for a simple bind

	Search                       bool // search+bind, for which the rest is
	BaseDN, BindDN, BindPassword string
	Filter                       string // with $username
	Scope                        int    // as in RFC 4511: 0 base, 1 one level, 2 subtree

	Groups      bool   // the user's groups are wanted
	GroupBaseDN string // where they are searched; "" for the user's attribute memberOf
	GroupFilter string // with $dn and $username
}

func readLDAP(o options, file string) (_ *LDAP, err error) {
	l := &LDAP{Scope: 2}
	if o.has("ldapurl") {
		if l.Scope, err = expandURL(o); err != nil {
			return nil, err
		}
	}
	l.LDAPS, l.StartTLS, l.Search = o["ldapscheme"] == "ldaps", o["ldaptls"] == "1", !o.has("ldapprefix", "ldapsuffix")
	l.Prefix, l.Suffix, l.BaseDN, l.BindDN, l.BindPassword = o["ldapprefix"], o["ldapsuffix"], o["ldapbasedn"], o["ldapbinddn"], o[secretOption]
	l.Filter = cmp.Or(o["ldapsearchfilter"], "("+cmp.Or(o["ldapsearchattribute"], "uid")+"=$username)")
	if !strings.HasPrefix(l.Filter, "(") {
		l.Filter = "(" + l.Filter + ")"
	}
	l.Groups, l.GroupBaseDN = o["group_map"] != "", o["ldapgroupbasedn"]
	l.GroupFilter = cmp.Or(o["ldapgroupfilter"], "(|(member=$dn)(uniqueMember=$dn)(memberUid=$username))")
	port := "389"
	if l.LDAPS {
		port = "636"
	}
	for _, server := range strings.Fields(o["ldapserver"]) {
		host, own, err := net.SplitHostPort(server)
		if err != nil {
			host, own = strings.Trim(server, "[]"), cmp.Or(o["ldapport"], port)
		}
		if n, err := strconv.ParseUint(own, 10, 16); err != nil || n == 0 {
			return nil, fmt.Errorf("invalid LDAP port number: \"%s\"", own)
		}
		l.Servers = append(l.Servers, net.JoinHostPort(host, own))
	}
	switch {
	case o.has("ldapscheme") && !l.LDAPS && o["ldapscheme"] != "ldap":
		return nil, fmt.Errorf("invalid ldapscheme value: \"%s\"", o["ldapscheme"])
	case l.Servers == nil:
		return nil, errRequires("ldap", "ldapserver")
	case !l.Search && o.has("ldapbasedn", "ldapbinddn", secretOption, "ldapsearchattribute", "ldapsearchfilter"):
		return nil, errors.New("cannot mix options for simple bind and search+bind modes")
	case l.Search && !o.has("ldapbasedn"):
		return nil, errors.New("authentication method \"ldap\" requires argument \"ldapbasedn\", \"ldapprefix\", or \"ldapsuffix\" to be set")
	case o.has("ldapsearchattribute") && o.has("ldapsearchfilter"):
		return nil, errors.New("cannot use ldapsearchattribute together with ldapsearchfilter")
	case o.has("ldapgroupfilter") && l.GroupBaseDN == "":
		return nil, errors.New("ldapgroupfilter requires ldapgroupbasedn")
	case l.LDAPS && l.StartTLS:
		return nil, errors.New("cannot use ldaptls together with the scheme ldaps")
	case o.has("ldapcafile") && !l.LDAPS && !l.StartTLS:
		return nil, errors.New("ldapcafile requires ldaptls=1 or the scheme ldaps")
	}
	l.Roots, err = readRoots(o["ldapcafile"], file)
	return l, err
}

// expandURL sets the options that ldapurl (RFC 4516) stands for, unless they are given, and returns its scope.
func expandURL(o options) (scope int, err error) {
	u, err := url.Parse(o["ldapurl"])
	if err != nil || u.User != nil { // the URL is not repeated, since it may have a password
		return 0, errors.New("could not parse LDAP URL: expected ldap[s]://host[:port]/basedn[?[attribute][?[scope][?[filter]]]]")
	}
	if u.Scheme != "ldap" && u.Scheme != "ldaps" {
		return 0, fmt.Errorf("unsupported LDAP URL scheme: %s", u.Scheme)
	}
	var parts [3]string
	for i, part := range strings.Split(u.RawQuery, "?") {
		if i == len(parts) {
			return 0, errors.New("could not parse LDAP URL: extensions are not supported")
		}
		if parts[i], err = url.PathUnescape(part); err != nil {
			return 0, fmt.Errorf("could not parse LDAP URL: %w", err)
		}
	}
	scope, known := map[string]int{"": 0, "base": 0, "one": 1, "sub": 2}[strings.ToLower(parts[1])]
	if !known {
		return 0, fmt.Errorf("could not parse LDAP URL: invalid scope \"%s\"", parts[1])
	}
	attribute, _, _ := strings.Cut(parts[0], ",")
	for name, value := range map[string]string{"ldapscheme": u.Scheme, "ldapserver": u.Hostname(), "ldapport": u.Port(),
		"ldapbasedn": strings.TrimPrefix(u.Path, "/"), "ldapsearchattribute": attribute, "ldapsearchfilter": parts[2]} {
		if value != "" && !o.has(name) {
			o[name] = value
		}
	}
	return scope, nil
}
