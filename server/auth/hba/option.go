package hba

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The values of the option clientcert.
const (
	VerifyCA   = "verify-ca"
	VerifyFull = "verify-full"
)

// GSS are the options of the method gss.
type GSS struct {
	Realm      string // the only one accepted, or ""
	StripRealm bool   // include_realm=0
}

// secretOption is shown with hidden in place of its value.
const secretOption, hidden = "ldapbindpasswd", "********"

// optionMethods has the method that each method-specific option belongs to.
var optionMethods = map[string]string{
	"ldapurl": "ldap", "ldaptls": "ldap", "ldapscheme": "ldap", "ldapserver": "ldap", "ldapport": "ldap", "ldapbinddn": "ldap", secretOption: "ldap",
	"ldapsearchattribute": "ldap", "ldapsearchfilter": "ldap", "ldapbasedn": "ldap", "ldapprefix": "ldap", "ldapsuffix": "ldap", "ldapcafile": "ldap",
	"issuer": "oauth", "scope": "oauth", "validator": "oauth", "delegate_ident_mapping": "oauth", "audience": "oauth", "user_claim": "oauth",
	"roles_claim": "oauth", "token_as_password": "oauth", "issuer_ca_file": "oauth",
	"client_id": "oauth", "client_secret_file": "oauth", "groups_claim": "oauth", "ldapgroupbasedn": "ldap", "ldapgroupfilter": "ldap",
	"krb_realm": "gss", "include_realm": "gss",
}

// options are those of a rule, by name.
type options map[string]string

// readOptions reads the words after the method.
func (r *Rule) readOptions(words []word) (err error) {
	all := options{}
	for _, w := range words {
		name, value, ok := strings.Cut(w.text, "=")
		if _, afterSecret := all[secretOption]; afterSecret && (!ok || optionMethods[name] == "" && !slices.Contains(commonOptions, name)) {
			return errors.New("invalid authentication option after \"ldapbindpasswd\": quote a password that has spaces or commas") // it may be a part of that
		}
		if !ok {
			return fmt.Errorf("authentication option not in name=value format: %s", w.text)
		}
		if err := r.checkOption(name, value); err != nil {
			return err
		}
		if all[name] = value; name == secretOption {
			value = hidden
		}
		r.Options = append(r.Options, name+"="+value)
	}
	r.mapped, r.ClientCert, r.ClientDN = all["map"], all["clientcert"], all["clientname"] == "DN"
	if r.GroupMap = all["group_map"]; r.GroupMap == "" && all.has("groups_claim", "ldapgroupbasedn", "ldapgroupfilter") {
		return errors.New("groups_claim, ldapgroupbasedn and ldapgroupfilter require group_map")
	}
	switch r.Method {
	case "cert":
		if r.ClientCert == "" {
			r.ClientCert, r.Options = VerifyFull, append(r.Options, "clientcert="+VerifyFull)
		}
	case "ldap":
		r.LDAP, err = readLDAP(all, r.File)
	case "oauth":
		r.OAuth, err = readOAuth(all, r.File)
	case "gss":
		r.GSS = &GSS{Realm: all["krb_realm"], StripRealm: all["include_realm"] == "0"}
	}
	return err
}

var (
	commonOptions = []string{"map", "group_map", "clientcert", "clientname"}
	flagOptions   = []string{"ldaptls", "delegate_ident_mapping", "token_as_password", "include_realm"}
)

// checkOption checks what does not depend on other options.
func (r *Rule) checkOption(name, value string) error {
	switch method := optionMethods[name]; {
	case method == "" && !slices.Contains(commonOptions, name):
		return fmt.Errorf("unrecognized authentication option name: \"%s\"", name)
	case method != "" && method != r.Method:
		return fmt.Errorf("authentication option \"%s\" is only valid for authentication methods %s", name, strings.Replace(method, "gss", "gssapi and sspi", 1))
	case name == "map" && !slices.Contains([]string{"peer", "cert", "gss", "oauth"}, r.Method):
		return errors.New("authentication option \"map\" is only valid for authentication methods ident, peer, gssapi, sspi, and cert")
	case name == "group_map" && r.Method != "ldap" && r.Method != "oauth":
		return errors.New("authentication option \"group_map\" is only valid for authentication methods ldap and oauth")
	case (name == "clientcert" || name == "clientname") && r.Kind != "hostssl":
		return fmt.Errorf("%s can only be configured for \"hostssl\" rows", name)
	case name == "clientcert" && value == VerifyCA && r.Method == "cert":
		return errors.New("clientcert can only be set to \"verify-full\" when using \"cert\" authentication")
	case name == "clientcert" && value != VerifyCA && value != VerifyFull,
		name == "clientname" && value != "CN" && value != "DN",
		slices.Contains(flagOptions, name) && value != "0" && value != "1": // PostgreSQL reads ldaptls=true as off
		return fmt.Errorf("invalid value for %s: \"%s\"", name, value)
	}
	return nil
}

// has reports whether any of the options is given, even with an empty value.
func (o options) has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { _, given := o[name]; return given })
}

func errRequires(method, name string) error {
	return fmt.Errorf("authentication method \"%s\" requires argument \"%s\" to be set", method, name)
}

// optionPath resolves a file name in an option of the file from.
func optionPath(file, from string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(filepath.Dir(from), file)
}

// readRoots reads the certificates in a file that an option in the file from names. Without a name it returns nil, for the system's.
func readRoots(file, from string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	file = optionPath(file, from)
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("could not load root certificate file \"%s\": %w", file, errors.Unwrap(err))
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("could not load root certificate file \"%s\": no certificate found", file)
	}
	return roots, nil
}

// redacted returns the text of a line, without the password if it has one.
func (l line) redacted() string {
	var fields []string
	found := false
	for _, field := range l.fields {
		var words []string
		for _, w := range field {
			if strings.HasPrefix(w.text, secretOption+"=") {
				w.text, found = secretOption+"="+hidden, true
			}
			words = append(words, w.text)
		}
		fields = append(fields, strings.Join(words, ","))
	}
	if !found {
		text, _, _ := strings.Cut(l.text, secretOption+"=") // in a comment
		return text
	}
	return strings.Join(fields, " ")
}
