// Package provision records which roles and memberships come from an identity provider, and changes them. Group maps, feature/security/ldapsync and
// feature/security/scim use it, so that none of them removes what an administrator or another of them has made.
//
// The record is a security label on the role, so it is transactional, replicated and dumped, and is dropped with the role.
package provision

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const provider = "provision"

func init() {
	ext.Register(ext.Extension{Name: "datapunk_provision", DDL: followDDL, LabelProviders: []ext.LabelProvider{{Name: provider, Check: checkLabel}},
		Views: []ext.View{{OID: 15192, Name: "provisioned_roles", Grantee: ext.ReadAllStats, Rows: viewRows,
			Comment: "The roles and memberships that group maps, ldap_sync and SCIM have made.",
			Columns: []ext.Column{
				{Name: "role", Type: types.Text, Comment: "The role's name."},
				{Name: "member_of", Type: types.Text, Comment: "The role that it was granted; null in the row for its creation."},
				{Name: "source", Type: types.Text, Comment: "scim, or group_map or ldap_sync with a name."},
			}}},
		Metrics: []ext.MetricSet{{Name: "datapunk_provisioned", Labels: []string{"source"},
			Query: "SELECT split_part(source, ' ', 1), count(*) - count(member_of), count(member_of) FROM pg_datapunk.provisioned_roles GROUP BY 1",
			Metrics: []ext.Metric{ext.Gauge.Named("roles", "Roles that an identity provider manages."),
				ext.Gauge.Named("memberships", "Memberships that an identity provider manages.")}}},
	})
}

// Record is the label of a role (docs/format/identity.md).
type Record struct {
	// Owner is the source that has created the role, or "". ID and Attributes are for its use.
	Owner      string          `json:"owner,omitempty"`
	ID         string          `json:"id,omitempty"`
	Attributes json.RawMessage `json:"attributes,omitempty"`
	// Grants has the sorted names of the roles that each source has granted, and AsOf the Memberships.AsOf of its last change.
	Grants map[string][]string `json:"grants,omitempty"`
	AsOf   map[string]int64    `json:"as_of,omitempty"`
}

// RecordOf returns a copy of a role's record, whose maps are not nil.
func RecordOf(c catalog.Snapshot, role *desc.Role) (r Record) {
	if text, found := label.Of(c, provider, role.ID()); found {
		_ = json.Unmarshal([]byte(text), &r) // checkLabel has accepted it
	}
	if r.Grants == nil {
		r.Grants = map[string][]string{}
	}
	if r.AsOf == nil {
		r.AsOf = map[string]int64{}
	}
	return r
}

// Role is a role with its record.
type Role struct {
	*desc.Role
	Record Record
}

// All returns the roles that have a record, in the order of their creation.
func All(c catalog.Snapshot) (list []Role) {
	for o := range c.All(desc.ClassRole) {
		if _, found := label.Of(c, provider, o.ID()); found {
			list = append(list, Role{o.(*desc.Role), RecordOf(c, o.(*desc.Role))})
		}
	}
	return list
}

// Find returns the role of a name, or nil.
func Find(c catalog.Snapshot, name string) *desc.Role {
	r, _ := c.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role)
	return r
}

// IsPrivileged reports whether a role could make itself a superuser, directly or through its memberships.
func IsPrivileged(c catalog.Snapshot, role *desc.Role) bool {
	return reaches(c, role, func(r *desc.Role) bool {
		return r.Superuser || r.CreateRole || r.Replication || slices.Contains([]string{"pg_read_server_files", "pg_write_server_files", "pg_execute_server_program"}, r.Name)
	})
}

// reaches reports whether a role matches, or one of which it is a member at any depth.
func reaches(c catalog.Snapshot, role *desc.Role, matches func(*desc.Role) bool) bool {
	seen := map[types.OID]bool{}
	for queue := []*desc.Role{role}; len(queue) > 0; queue = queue[1:] {
		r := queue[0]
		if matches(r) {
			return true
		}
		for _, m := range r.MemberOf {
			if parent := c.Role(m.Role); parent != nil && !seen[m.Role] {
				seen[m.Role], queue = true, append(queue, parent)
			}
		}
	}
	return false
}

// IsPlainGroup reports whether a role may be granted because of nothing but an external group's name.
func IsPlainGroup(c catalog.Snapshot, r *desc.Role) bool {
	return r.OID >= desc.FirstUser && !IsPrivileged(c, r) && !reaches(c, r, func(r *desc.Role) bool { return r.Login || r.BypassRLS })
}

// CheckName refuses an external name that is reserved, or that SQL would truncate to another role's.
func CheckName(name string) error {
	if name == "" || len(name) > 63 || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) ||
		strings.HasPrefix(name, "pg_") || name == "public" || name == "none" {
		return pgerr.Newf(pgerr.InvalidName, "%.100q is not a valid role name: it needs 1 to 63 bytes of text, and must not be reserved", name)
	}
	return nil
}

func checkLabel(s ext.Session, on desc.ID, text *string) error {
	switch {
	case !s.Superuser():
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to set a provision label")
	case on.Class != desc.ClassRole || text != nil && json.Unmarshal([]byte(*text), new(Record)) != nil:
		return pgerr.New(pgerr.InvalidParameterValue, "a provision label must be a JSON record on a role")
	}
	return nil
}

func viewRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for _, r := range All(c) {
		if r.Record.Owner != "" {
			rows = append(rows, ext.Row{r.Name, nil, r.Record.Owner})
		}
		for _, source := range slices.Sorted(maps.Keys(r.Record.Grants)) {
			for _, parent := range r.Record.Grants[source] {
				rows = append(rows, ext.Row{r.Name, parent, source})
			}
		}
	}
	return rows, nil
}
