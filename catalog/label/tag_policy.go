package label

import (
	"encoding/json"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
)

// The policies by tag are the label of provider PolicyProvider on the table PolicySchema.PolicyTable (docs/format/catalog.md).
const (
	PolicyProvider = "datapunk_policy"
	PolicySchema   = "datapunk_policy"
	PolicyTable    = "by_tag"
)

// TagPolicies are the masks and grants that apply to whatever has a tag.
type TagPolicies struct {
	// Masks maps a tag to an expression over "col".
	Masks map[string]string `json:"masks,omitempty"`
	// Grants are keyed by the name of the table's row policy that names the grantee. That reference is dumped by name, follows a
	// rename, and keeps the role from being dropped.
	Grants map[string]TagGrant `json:"grants,omitempty"`
}

// TagGrant confers a privilege on the tables and columns that have a tag.
type TagGrant struct {
	Tag       string         `json:"tag"`
	Privilege desc.Privilege `json:"privilege"`
	Expires   time.Time      `json:"expires,omitzero"`
}

// Expired reports whether the grant has ended.
func (g TagGrant) Expired(now time.Time) bool { return !g.Expires.IsZero() && !now.Before(g.Expires) }

type policiesKey struct{}

// Policies returns a database's policies by tag, which must not be changed, and their table, which is nil if there is none.
func Policies(s catalog.Snapshot) (TagPolicies, *desc.Relation) {
	schema := s.Find(desc.Lookup{Class: desc.ClassSchema, Name: PolicySchema})
	if schema == nil {
		return TagPolicies{}, nil
	}
	table := s.RelationNamed(schema.ID().OID, PolicyTable)
	if table == nil {
		return TagPolicies{}, nil
	}
	return s.Memo(policiesKey{}, func() any {
		var p TagPolicies
		if text, found := Of(s, PolicyProvider, table.ID()); found {
			_ = json.Unmarshal([]byte(text), &p) // the provider has validated it
		}
		return p
	}).(TagPolicies), table
}
