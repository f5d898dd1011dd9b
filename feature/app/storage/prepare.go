// Package storage keeps the files of applications, at /storage/v1.
package storage

import (
	_ "embed"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

//go:embed schema.sql
var schema string

// Prepare creates what is missing of the schema storage.
func Prepare(s ext.Session) error { return api.RunScript(s, schema) }
