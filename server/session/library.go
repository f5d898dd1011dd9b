package session

import (
	"embed"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/knob"
	"datapunk/server/explaincmd"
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
	switch name {
	case hintPlan:
		return s.hearsHints()
	case explaincmd.AutoExplain:
		return s.log.autoExplainLoaded || s.preloaded(name)
	}
	e := ext.Find(name)
	return e != nil && (e.Files == embed.FS{} || e.Audit != nil)
}
