package logical

import "datapunk/catalog/desc"

type (
	// ChangeParts makes, changes or drops a rule or a policy of a relation.
	ChangeParts struct {
		What    string         // the tag: CREATE RULE, DROP POLICY
		Bound   *desc.Relation // as it was when the statement was bound
		Change  func(*desc.Relation) error
		Missing string // describes the object that IF EXISTS skipped
	}

	// SwitchRule is ENABLE and DISABLE RULE.
	SwitchRule struct {
		Name    string
		Enabled byte // as in desc.Rule
	}

	// SetSecurity is ENABLE, DISABLE, FORCE or NO FORCE ROW LEVEL SECURITY. A nil field leaves its flag unchanged.
	SetSecurity struct{ Secured, Forced *bool }
)

// Tag implements Utility.
func (c *ChangeParts) Tag() string { return c.What }

func (*SwitchRule) action()  {}
func (*SetSecurity) action() {}
