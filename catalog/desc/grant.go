package desc

import "encoding/json"

// ClassicTablePrivileges are the privileges that a table had before MAINTAIN.
const ClassicTablePrivileges = Insert | Select | Update | Delete | Truncate | References | Trigger

// ImpliesMaintain reports whether the grant is an owner's default entry in the ACL of a table, apart from MAINTAIN.
// Earlier versions stored that entry without MAINTAIN, so its stored form implies the privilege.
func (g Grant) ImpliesMaintain() bool {
	return g.Grantee == g.Grantor && g.Privileges&ClassicTablePrivileges == ClassicTablePrivileges
}

type grantFields Grant

// storedGrant is the stored form of a Grant.
type storedGrant struct {
	grantFields
	NoMaintain bool `json:"nomaintain,omitempty"` // the implied MAINTAIN was revoked
}

// MarshalJSON implements json.Marshaler.
func (g Grant) MarshalJSON() ([]byte, error) {
	stored := storedGrant{grantFields: grantFields(g)}
	if g.ImpliesMaintain() {
		stored.NoMaintain = g.Privileges&Maintain == 0
		stored.Privileges &^= Maintain
	}
	return json.Marshal(stored)
}

// UnmarshalJSON implements json.Unmarshaler.
func (g *Grant) UnmarshalJSON(data []byte) error {
	var stored storedGrant
	err := json.Unmarshal(data, &stored)
	if *g = Grant(stored.grantFields); g.ImpliesMaintain() && !stored.NoMaintain {
		g.Privileges |= Maintain
	}
	return err
}
