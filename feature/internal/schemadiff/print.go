package schemadiff

import (
	"cmp"
	"regexp"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/redact"
	"datapunk/types"
	"datapunk/types/format"
)

// hidden stands for a secret.
const hidden = "<hidden>"

var (
	secretName  = regexp.MustCompile(`(?i)pass|pwd|secret|token|credential|auth|header|(^|[_.]|api|ssl)key($|_id)`)
	secretValue = regexp.MustCompile(`(?i)(://[^\s'/@:]*:)[^\s'/@]+(@)|((?:password|pwd|secret|token|signature|api_?key)=)(?:''[^']*''|'[^']*'|[^\s'&;]+)`)
)

// MayBeSecret reports whether a text has a URL or a connection string with credentials.
func MayBeSecret(text string) bool {
	// Printed operators have spaces around them, so most texts need no regular expression.
	return (strings.Contains(text, "://") || strings.Count(text, "=") > strings.Count(text, " =")) && secretValue.MatchString(text)
}

// mask hides the credentials in the URLs and connection strings of a script.
func mask(script string) string {
	if !MayBeSecret(script) {
		return script
	}
	return secretValue.ReplaceAllString(script, "${1}${3}"+hidden+"${2}")
}

// splitOption takes name=value apart, and hides a value that looks like a secret if the reader redacts.
func (m *model) splitOption(option string) (name, value string) {
	name, value, _ = strings.Cut(option, "=")
	if m.redact && (secretName.MatchString(name) || redact.SensitiveSetting(name) || MayBeSecret(value) || strings.Contains(value, "://") && strings.ContainsAny(value, "@?")) {
		value = hidden
	}
	return name, value
}

func literal(text string) string { return format.QuoteLiteral(text) }

func (m *model) ident(name string) string { return m.quoting.Ident(name) }

// dotted quotes the name of a setting or storage parameter.
func (m *model) dotted(name string) string {
	return strings.Join(sliceutil.Map(strings.Split(name, "."), m.ident), ".")
}

func (m *model) qualified(schema types.OID, name string) string {
	return m.ident(m.catalog.Schema(schema).Name) + "." + m.ident(name)
}

func (m *model) relationName(oid types.OID) string {
	r := m.catalog.Relation(oid)
	return m.qualified(r.Schema, r.Name)
}

func (m *model) roleName(oid types.OID) string {
	if oid == 0 {
		return "PUBLIC"
	}
	// Statements need today's names, which a past snapshot may not have.
	if r := cmp.Or(m.viewer.Role(oid), m.catalog.Role(oid)); r != nil {
		return m.ident(r.Name)
	}
	return "CURRENT_USER"
}

func (m *model) typeName(oid types.OID, mod int32) string {
	return m.names.Type(m.catalog.Type(oid), mod)
}

// collate returns the COLLATE clause for a collation that is not the default of a type.
func (m *model) collate(collation, of types.OID) string {
	if collation == 0 || types.ShownCollation(collation) == types.ShownCollation(m.catalog.Type(of).Collation) {
		return ""
	}
	return " COLLATE " + m.names.Collation(collation)
}

// nameOf returns the name of a built-in or user-defined object, without arguments or access method.
func (m *model) nameOf(class, oid types.OID) string {
	o, err := m.inspect.Describe(class, oid, 0)
	if m.err = cmp.Or(m.err, err); o == nil {
		return ""
	}
	names := sliceutil.Map(o.Names[max(0, len(o.Names)-2):], m.ident)
	if class == desc.ClassOperator {
		names[1] = o.Names[1]
	}
	return strings.Join(names, ".")
}

// reference returns `option = name` for an object, or nothing for the OID 0.
func (m *model) reference(option string, class, oid types.OID) string {
	switch {
	case oid == 0:
		return ""
	case class == desc.ClassOperator:
		return option + " = OPERATOR(" + m.nameOf(class, oid) + ")"
	}
	return option + " = " + m.nameOf(class, oid)
}

func (m *model) callback(option string, function types.OID) string {
	return m.reference(option, desc.ClassProc, function)
}

// printed returns what a pg_get_*def function does, without a final semicolon.
func (m *model) printed(class string, oid types.OID) string {
	if m.namesOnly {
		return ""
	}
	text, _, err := m.inspect.Definition(class, oid, 0, false)
	m.err = cmp.Or(m.err, err)
	return strings.TrimSuffix(text, ";")
}

func (m *model) expression(stored string, relation types.OID) string {
	if m.namesOnly {
		return ""
	}
	text, _, err := m.inspect.Expression(stored, relation, 0)
	m.err = cmp.Or(m.err, err)
	return text
}

// storageParameters adds an attribute for each name=value, and returns the WITH clause. alter is the statement up to SET.
func (m *model) storageParameters(o *object, alter string, options []string, inlined bool) string {
	var all []string
	for _, option := range options {
		name, value, _ := strings.Cut(option, "=")
		// The server sets these, as it does rows.
		state := name == desc.DroppedRangesParameter || name == desc.FollowParameter || name == desc.TimeZoneParameter || name == partition.CreatedParameter
		name = m.dotted(name)
		if all = append(all, name+" = "+literal(value)); state {
			continue
		}
		o.attributes = append(o.attributes, attribute{name: "parameter " + name, inlined: inlined,
			set: alter + " SET (" + all[len(all)-1] + ")", reset: alter + " RESET (" + name + ")"})
	}
	return textutil.When(all != nil, " WITH ("+list(all...)+")")
}

// setClause prints a name=value pair of a function, role or database.
func (m *model) setClause(setting string) (name, clause string) {
	name, value := m.splitOption(setting)
	values := []string{value}
	if names := format.SplitNames(value); format.NamesSetting(name) && len(names) > 0 {
		values = names
	}
	name = m.dotted(name)
	return name, "SET " + name + " TO " + textutil.Commas(values, literal)
}

// dollarQuoted quotes a routine's body.
func dollarQuoted(body string) string {
	tag := "$body"
	for strings.Contains(body, tag) {
		tag += "x"
	}
	return tag + "$" + body + tag + "$"
}
