// Package auth signs the users of applications in, at /auth/v1.
package auth

import (
	_ "embed"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

//go:embed schema.sql
var schema string

// Prepare creates what is missing of the schema auth and of the service's configuration. siteURL is the application's address, and apiURL
// the one at which browsers reach the API, without /auth/v1. An empty one keeps its value, or gets the default.
func Prepare(s ext.Session, siteURL, apiURL string) error { return api.RunScript(s, schema) }
