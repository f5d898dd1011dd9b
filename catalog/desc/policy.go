package desc

import (
	"iter"
	"slices"

	"datapunk/types"
)

// ClassPolicy is pg_policy.
const ClassPolicy types.OID = 3256

// Policy is a row security policy, which restricts the rows that some roles may read and write (PostgreSQL manual, 5.8). It
// applies only while the table's Secured flag is set.
type Policy struct {
	OID         types.OID   `json:"oid"`
	Name        string      `json:"name"`
	Command     byte        `json:"command"`               // as in pg_policy: 'r' SELECT, 'a' INSERT, 'w' UPDATE, 'd' DELETE, '*' all
	Restrictive bool        `json:"restrictive,omitempty"` // combined with the other policies by AND instead of OR
	Roles       []types.OID `json:"roles"`                 // 0 is PUBLIC
	Using       string      `json:"using,omitempty"`       // stored expression over NEW, applied to existing rows
	Check       string      `json:"check,omitempty"`       // applied to new rows; defaults to Using
	Depends     []Need      `json:"needs,omitempty"`
}

// Policy finds a policy by name, nil if there is none.
func (r *Relation) Policy(name string) *Policy {
	if i := slices.IndexFunc(r.Policies, func(p Policy) bool { return p.Name == name }); i >= 0 {
		return &r.Policies[i]
	}
	return nil
}

// Dependent iterates over the relation's rules and policies, each with its own dependencies.
func (r *Relation) Dependent() iter.Seq2[ID, []Need] {
	return func(yield func(ID, []Need) bool) {
		for i := range r.Rules {
			if !yield(ID{Class: ClassRewrite, OID: r.Rules[i].OID}, r.Rules[i].Depends) {
				return
			}
		}
		for i := range r.Policies {
			if !yield(ID{Class: ClassPolicy, OID: r.Policies[i].OID}, r.Policies[i].Depends) {
				return
			}
		}
	}
}
