package catalog

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// WrapperOf returns a foreign server and its foreign-data wrapper.
func WrapperOf(s Snapshot, oid types.OID) (*desc.ForeignServer, *desc.ForeignWrapper) {
	server := s.Get(desc.ClassForeignServer, oid).(*desc.ForeignServer)
	return server, s.Get(desc.ClassForeignWrapper, server.Wrapper).(*desc.ForeignWrapper)
}

// Unreachable returns an error for a foreign table whose wrapper has no handler, and nil for all other relations.
func Unreachable(s Snapshot, r *desc.Relation) error {
	if r.Source == nil {
		return nil
	}
	if _, w := WrapperOf(s, r.Source.Server); w.Handler == 0 {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "foreign-data wrapper \"%s\" has no handler", w.Name)
	}
	return nil
}

// Unwritable returns the error for an action such as "insert into" on a foreign table, and nil for all other relations.
func Unwritable(s Snapshot, r *desc.Relation, action string) error {
	if err := Unreachable(s, r); err != nil || r.Source == nil {
		return err
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot %s foreign table \"%s\"", action, r.Name)
}
