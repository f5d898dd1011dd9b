package session

import (
	"embed"
	"slices"

	"datapunk/ext"
	"datapunk/server/extension/hooks"
	"datapunk/server/session/hinting"
)

// libraryLoaded reports whether an extension is active without CREATE EXTENSION.
func (s *Session) libraryLoaded(name string) bool {
	switch e := ext.Find(name); {
	case name == hinting.Extension:
		return s.hinting.Loaded || hooks.Preloaded(s, name) || s.installed(name)
	case e != nil && e.NeedsLoad:
		return slices.Contains(s.extensions().libraries, name) || hooks.Preloaded(s, name)
	default:
		return e != nil && (e.Files == embed.FS{} || e.Audit != nil)
	}
}

// addLibrary records a LOAD.
func (s *Session) addLibrary(name string) {
	if x := s.extensions(); x != &noExtensions && !slices.Contains(x.libraries, name) {
		x.libraries = append(x.libraries, name)
	}
	s.hinting.Loaded = s.hinting.Loaded || name == hinting.Extension
	s.vars.Invalidate()
}
