package api

import (
	"crypto/sha256"
	"encoding/json"
	"net/http"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
)

// Identity is an authenticated client.
type Identity struct {
	Role ext.Name
	// Claims is the JSON object of request.jwt.claims. It always has the role.
	Claims string
	// Anonymous is set for the anonymous role, which gets 401 where others get 403.
	Anonymous bool

	key    key
	tokens [2]*claims // of the API key and the bearer token
}

// Authenticate checks an API key and a bearer token. Either may be empty, and either may be a JSON Web Token, as clients of Supabase
// send them. A token's role overrides the key's. The errors are of type *Error.
func (e *Endpoint) Authenticate(apiKey, bearer string) (Identity, error) {
	return e.Reauthenticate(Identity{}, apiKey, bearer)
}

// Reauthenticate is Authenticate for a long-lived connection. It does not verify the signatures of an earlier result again while the
// keys are the same.
func (e *Endpoint) Reauthenticate(earlier Identity, apiKey, bearer string) (Identity, error) {
	var id Identity
	var token *claims
	role := e.Config.anonymous
	for i, credential := range slices.Compact([]string{apiKey, bearer}) {
		var err error
		if IsKey(credential) {
			id.key, err = e.findKey(credential)
			role, token = id.key.role, nil
		} else if credential != "" {
			token, err = e.Config.verifier.verifyAgain(credential, earlier.tokens[i], e.Host.Now())
			id.tokens[i] = token
		}
		if err != nil {
			return id, err
		}
	}
	if e.Config.RequireKey && id.key.name == "" {
		return id, unauthorized("PGRST302", "No API key found in request")
	}
	account := e.Catalog.Role(role)
	if token != nil && token.role != "" {
		account, _ = e.Catalog.Find(desc.Lookup{Class: desc.ClassRole, Name: token.role}).(*desc.Role)
		if account == nil || !slices.Contains(e.Config.tokenRoles, account.OID) {
			return id, forbiddenRole(token.role, "Tokens may name the jwt_roles of datapunk.configure_api.")
		}
	}
	switch {
	case account == nil:
		return id, unauthorized("PGRST302", "Anonymous access is disabled")
	case account.Superuser:
		return id, forbiddenRole(account.Name, "The data API cannot act as a superuser.")
	}
	id.Role, id.Anonymous, id.Claims = ext.Name{OID: account.OID, Name: account.Name}, account.OID == e.Config.anonymous, token.withRole(account.Name)
	return id, nil
}

// Claims returns those of a valid token, whatever role it names.
func (e *Endpoint) Claims(token string) (string, error) {
	c, err := e.Config.verifier.verify(token, e.Host.Now())
	if err != nil {
		return "", err
	}
	return c.text, nil
}

func (e *Endpoint) findKey(text string) (key, error) {
	switch k, found := e.lookUpKey(sha256.Sum256([]byte(text))); {
	case !found || e.Catalog.Role(k.role) == nil:
		return key{}, unauthorized("PGRST301", "Invalid API key")
	case !k.expires.IsZero() && !e.Host.Now().Before(k.expires):
		return key{}, unauthorized("PGRST303", "API key expired")
	default:
		return k, nil
	}
}

func forbiddenRole(name, hint string) error {
	return &Error{Status: http.StatusForbidden, Code: "42501", Message: `permission denied to set role "` + name + `"`, Hint: hint}
}

// withRole returns the claims, which may be nil, as a JSON object that names the role.
func (c *claims) withRole(name string) string {
	if c != nil && c.role != "" {
		return c.text
	}
	quoted := AppendJSONString(nil, name)
	if c == nil {
		return `{"role":` + string(quoted) + "}"
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal([]byte(c.text), &members) // parseClaims has accepted it
	members["role"] = quoted
	text, _ := json.Marshal(members)
	return string(text)
}
