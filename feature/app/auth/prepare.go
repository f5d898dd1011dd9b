package auth

import (
	_ "embed"
	"encoding/hex"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

//go:embed schema.sql
var schema string

// Prepare creates what is missing of the schema auth and of the service's configuration. siteURL is the application's address, and apiURL
// the one at which browsers reach the API, without /auth/v1. An empty one keeps its value, or gets the default.
func Prepare(s ext.Session, siteURL, apiURL string) error {
	if err := api.RunScript(s, schema); err != nil {
		return err
	}
	if err := api.EnsureSigningKey(s); err != nil {
		return err
	}
	if _, err := repairRestored(s); err != nil {
		return err
	}
	if err := s.Install(extension); err != nil {
		return err
	}
	if err := setRepaired(s, true); err != nil {
		return err
	}
	key := make([]byte, 32)
	s.Env().Random.Bytes(key)
	// The alias makes the logs hide the parameter.
	if _, err := s.System("INSERT INTO datapunk_auth.options AS create_secret VALUES ('key', 'null', $1) ON CONFLICT DO NOTHING", hex.EncodeToString(key)); err != nil {
		return err
	}
	reconfigureAtEnd(s)
	args := make(ext.Row, len(optionParameters))
	args[0], args[1] = ext.NullIf(siteURL, ""), ext.NullIf(apiURL, "")
	return configure(s, args)
}
