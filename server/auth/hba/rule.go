package hba

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Rule is a line of pg_hba.conf.
type Rule struct {
	File      string
	Line      int
	Text      string   // as written, with any password redacted
	Kind      string   // local, host, hostssl …
	Databases []string // as written; nil for an invalid line
	Users     []string
	Address   string // "" for Unix sockets
	Mask      string // for a numeric address
	Method    string
	Options   []string // as NAME=VALUE
	Problem   string   // why the line cannot be used, "" if it can

	ClientCert string // VerifyCA, VerifyFull or ""
	ClientDN   bool   // a certificate's name is its whole subject, not the common name
	GroupMap   string // the map of pg_ident.conf from groups to roles, or ""
	LDAP       *LDAP  // nil unless that is the method, as are the next two
	OAuth      *OAuth
	GSS        *GSS

	fields           [][]word
	databases, users []word
	network, mask    netip.Addr // for a numeric address
	mapped           string     // the user name map for system users
}

// The authentication methods. Those in absent exist in PostgreSQL, but are not supported.
var (
	methods = []string{"trust", "reject", "scram-sha-256", "md5", "password", "peer", "ident", "cert", "ldap", "oauth", "gss"}
	absent  = []string{"sspi", "pam", "bsd", "radius"}
)

// rule reads a line.
func rule(l line) *Rule {
	r := &Rule{File: l.file, Line: l.number, Text: l.redacted(), fields: l.fields}
	if err := cmp.Or(l.problem, r.read(l.file, l.fields)); err != nil {
		*r = Rule{File: l.file, Line: l.number, Problem: err.Error()}
	}
	return r
}

// read parses the fields of a line in order.
func (r *Rule) read(path string, fields [][]word) (err error) {
	one := func(what string) (string, error) { // a field of one word
		if len(fields) == 0 {
			return "", nil
		}
		list := fields[0]
		if fields = fields[1:]; len(list) > 1 {
			return "", errors.New("multiple values specified for " + what)
		}
		return list[0].text, nil
	}
	if r.Kind, err = one("connection type"); err != nil {
		return err
	}
	if !slices.Contains([]string{"local", "host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc"}, r.Kind) {
		return fmt.Errorf("invalid connection type \"%s\"", r.Kind)
	}
	for _, names := range []struct {
		what string
		into *[]word
		text *[]string
	}{{"database", &r.databases, &r.Databases}, {"role", &r.users, &r.Users}} {
		if len(fields) == 0 {
			return fmt.Errorf("end-of-line before %s specification", names.what)
		}
		if *names.into, err = named(fields[0], path, 0); err != nil {
			return err
		}
		for _, w := range *names.into {
			*names.text = append(*names.text, w.text)
		}
		fields = fields[1:]
	}
	if r.Kind != "local" {
		if len(fields) == 0 {
			return errors.New("end-of-line before IP address specification")
		}
		text, err := one("host address")
		if err != nil {
			return err
		}
		if err := r.address(text, func() (string, error) {
			if len(fields) == 0 {
				return "", errors.New("end-of-line before netmask specification")
			}
			return one("netmask")
		}); err != nil {
			return err
		}
	}
	if len(fields) == 0 {
		return errors.New("end-of-line before authentication method")
	}
	if r.Method, err = one("authentication type"); err != nil {
		return err
	}
	switch {
	case slices.Contains(absent, r.Method), r.Method == "ident" && r.Kind != "local":
		return fmt.Errorf("invalid authentication method \"%s\": not supported by this build", r.Method)
	case !slices.Contains(methods, r.Method):
		return fmt.Errorf("invalid authentication method \"%s\"", r.Method)
	case r.Method == "peer" && r.Kind != "local":
		return errors.New("peer authentication is only supported on local sockets")
	case r.Method == "cert" && r.Kind != "hostssl":
		return errors.New("cert authentication is only supported on hostssl connections")
	case r.Method == "gss" && r.Kind == "local":
		return errors.New("gssapi authentication is not supported on local sockets")
	case r.Method == "ident":
		r.Method = "peer"
	}
	return r.readOptions(slices.Concat(fields...))
}

// address parses the address field. If a numeric address has no prefix length, it calls mask for the next field.
func (r *Rule) address(text string, mask func() (string, error)) error {
	if r.Address = text; text == "all" || text == "samehost" || text == "samenet" {
		return nil
	}
	number, bits, slashed := strings.Cut(text, "/")
	ip, err := netip.ParseAddr(number)
	switch {
	case err != nil && slashed:
		return fmt.Errorf("specifying both host name and CIDR mask is invalid: \"%s\"", text)
	case err != nil:
		return nil // a name
	case slashed:
		n, err := strconv.ParseUint(bits, 10, 8)
		if err != nil || int(n) > ip.BitLen() {
			return fmt.Errorf("invalid CIDR mask in address \"%s\"", text)
		}
		r.mask = maskOf(int(n), ip.BitLen())
	default:
		if bits, err = mask(); err != nil {
			return err
		}
		if r.mask, err = netip.ParseAddr(bits); err != nil {
			return fmt.Errorf("invalid IP mask \"%s\": Name or service not known", bits)
		}
		if r.mask.BitLen() != ip.BitLen() {
			return errors.New("IP address and mask do not match")
		}
	}
	r.network, r.Address, r.Mask = ip, number, r.mask.String()
	return nil
}

// maskOf returns the netmask with n leading bits, for an address of length bits.
func maskOf(n, length int) netip.Addr {
	all := make([]byte, length/8)
	for i := range n {
		all[i/8] |= 0x80 >> (i % 8)
	}
	mask, _ := netip.AddrFromSlice(all)
	return mask
}

// contains reports whether an address is in the rule's network.
func (r *Rule) contains(client netip.Addr) bool {
	if client.BitLen() != r.network.BitLen() {
		return false
	}
	mask, network := r.mask.AsSlice(), r.network.AsSlice()
	for i, b := range client.AsSlice() {
		if (b^network[i])&mask[i] != 0 {
			return false
		}
	}
	return true
}
