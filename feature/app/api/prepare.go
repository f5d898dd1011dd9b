package api

import (
	"net/http"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types/safesql"
)

// RunScript runs the constant statements with which a service prepares a database. Unlike an extension's script it creates ordinary
// objects, so that pg_dump includes the triggers and policies that users add to them. The search path is pg_catalog.
func RunScript(s ext.Session, script string) error {
	block := safesql.Format(`DECLARE level text := current_setting('client_min_messages');
		BEGIN SET LOCAL client_min_messages = warning; EXECUTE %s; PERFORM set_config('client_min_messages', level, true); END`, safesql.Literal(script))
	return s.As(s.User().OID, func() error {
		_, err := s.Run(ext.Query{SQL: safesql.Format("DO %s", safesql.Literal(block.String())).String()})
		return err
	})
}

// Require fails unless the database has the extension of a service.
func (e *Endpoint) Require(extension string) error {
	if e.Catalog.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return NotPrepared("extension " + extension)
	}
	return nil
}

// NotPrepared returns the error of a service that lacks an object.
func NotPrepared(object string) *Error {
	return Errorf(http.StatusNotFound, "55000", "%s does not exist: run datapunk app init to prepare the database", object)
}
