package authenticate

import (
	"context"

	"datapunk/ext"
	"datapunk/server/auth/hba"
)

// signOn implements ext.SignOn for a rule of pg_hba.conf.
type signOn struct {
	node  *Node
	rules *hba.Rules
	rule  *hba.Rule
}

func offersSignOn(r *hba.Rule) bool { return r != nil && r.OAuth != nil && r.OAuth.ClientID != "" }

// SignOn returns the single sign-on of the first rule that offers one, or nil. rules may be nil.
func (n *Node) SignOn(rules *hba.Rules) ext.SignOn {
	if rules != nil {
		for _, r := range rules.List {
			if offersSignOn(r) {
				return signOn{n, rules, r}
			}
		}
	}
	return nil
}

// SignOnFailed logs the cause, and returns the error for the browser.
func (n *Node) SignOnFailed(cause error) error {
	n.Count("oauth", false)
	n.Logf("single sign-on failed: %.500q", cause)
	return Refused("single sign-on failed").WithHint("Try again. The server log has the cause.")
}

func (s signOn) Begin(ctx context.Context, redirect string) (url, verifier string, err error) {
	if url, verifier, err = s.node.validator(s.rule.OAuth).Begin(ctx, redirect); err != nil {
		err = s.node.SignOnFailed(err)
	}
	return url, verifier, err
}

func (s signOn) Finish(ctx context.Context, redirect, verifier, state, code string) (ext.Credentials, error) {
	tokens, identity, err := s.node.validator(s.rule.OAuth).Finish(ctx, redirect, verifier, state, code)
	if err != nil {
		return ext.Credentials{}, s.node.SignOnFailed(err)
	}
	c := ext.Credentials{User: s.rules.DefaultRole(s.rule, identity.User), IDToken: tokens.Token}
	if len(identity.Roles) > 0 {
		c.User = identity.Roles[0]
	}
	return c, nil
}
