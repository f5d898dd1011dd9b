package session

import (
	"embed"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/knob"
	"datapunk/types/format"
)

func libraryName(file string) string {
	return strings.TrimSuffix(strings.TrimPrefix(file, "$libdir/"), ".so")
}

// preloaded reports whether a preload setting names a library.
func (s *Session) preloaded(library string) bool {
	files := slices.Concat(format.SplitNames(knob.SharedPreloadLibraries.In(s)), format.SplitNames(knob.SessionPreloadLibraries.In(s)))
	return slices.ContainsFunc(files, func(file string) bool { return libraryName(file) == library })
}

// libraryLoaded reports whether an extension is active without CREATE EXTENSION.
func (s *Session) libraryLoaded(name string) bool {
	switch e := ext.Find(name); {
	case name == hintPlan:
		return s.hearsHints()
	case e != nil && e.NeedsLoad:
		return slices.Contains(s.extensions().libraries, name) || s.preloaded(name)
	default:
		return e != nil && (e.Files == embed.FS{} || e.Audit != nil)
	}
}

// addLibrary records a LOAD.
func (s *Session) addLibrary(name string) {
	if x := s.extensions(); x != &noExtensions && !slices.Contains(x.libraries, name) {
		x.libraries = append(x.libraries, name)
	}
	s.vars.Invalidate()
}
