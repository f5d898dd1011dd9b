package hba

import (
	"cmp"
	"errors"
	"os"
	"strings"
)

// Mapping is a line of pg_ident.conf: within a map, it lets a system user connect as a role. A user name that begins with a
// slash is a regular expression, whose first group the role may reference as \1.
type Mapping struct {
	File              string
	Line              int
	Map, System, Role string
	Problem           string
	system, role      word
}

// ReadMaps parses pg_ident.conf. A missing file has no mappings.
func ReadMaps(path string) (list []*Mapping, err error) {
	if _, err := os.Stat(path); path == "" || errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	all, err := expandedLines(path)
	if err != nil {
		return nil, err
	}
	for _, l := range all {
		m := &Mapping{File: l.file, Line: l.number}
		switch {
		case l.problem != nil:
			m.Problem = l.problem.Error()
		case len(l.fields) < 3:
			m.Problem = "missing entry at end of line"
		case len(l.fields[0])+len(l.fields[1])+len(l.fields[2]) > 3:
			m.Problem = "multiple values in ident field"
		default:
			m.Map, m.System, m.Role = l.fields[0][0].text, l.fields[1][0].text, l.fields[2][0].text
			m.system, m.role = l.fields[1][0], l.fields[2][0]
			if err := cmp.Or(m.system.compile(), m.role.compile()); err != nil {
				*m = Mapping{File: l.file, Line: l.number, Problem: err.Error()}
			}
		}
		list = append(list, m)
	}
	return list, nil
}

// May reports whether a system user may connect as the client's role: that of the same name, or one that the rule's map allows.
func (r *Rules) May(rule *Rule, system string, c Client) bool {
	if rule.mapped == "" {
		return system == c.User || c.IgnoreCase && strings.EqualFold(system, c.User)
	}
	for _, m := range r.Maps {
		if m.Problem != "" || m.Map != rule.mapped {
			continue
		}
		group, found := m.system.find(system)
		found = found || c.IgnoreCase && m.system.pattern == nil && strings.EqualFold(m.System, system)
		role := m.role
		if m.system.pattern != nil && role.pattern == nil && strings.Contains(role.text, `\1`) {
			role = word{text: strings.Replace(role.text, `\1`, group, 1), quoted: true} // a name, never a keyword
		}
		if found && (c.named(role) || c.IgnoreCase && role.pattern == nil && strings.EqualFold(role.text, c.User)) {
			return true
		}
	}
	return false
}

// Target is a role that a map gives for an external name.
type Target struct {
	Role    string
	Derived bool // by \1 from the external name, so no administrator has spelled it out
}

// Targets returns the roles that a map gives for a name. Lines that stand for many roles give none.
func (r *Rules) Targets(mapName, external string, ignoreCase bool) (list []Target) {
	for _, m := range r.Maps {
		if m.Problem != "" || m.Map != mapName || m.role.pattern != nil || m.role.is("all") || !m.role.quoted && strings.HasPrefix(m.Role, "+") {
			continue
		}
		switch group, found := m.system.find(external); {
		case found && m.system.pattern != nil && strings.Contains(m.Role, `\1`):
			list = append(list, Target{strings.Replace(m.Role, `\1`, group, 1), true})
		case found, ignoreCase && m.system.pattern == nil && strings.EqualFold(m.System, external):
			list = append(list, Target{Role: m.Role})
		}
	}
	return list
}

// DefaultRole returns the first role that a rule's map gives for an external name, or else that name.
func (r *Rules) DefaultRole(rule *Rule, external string) string {
	if list := r.Targets(rule.mapped, external, false); list != nil {
		return list[0].Role
	}
	return external
}
