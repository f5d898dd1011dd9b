package hooks

import (
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/server/hinting"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/function"
	"datapunk/types/format"
)

// Loader is what the functions of this file need of a session.
type Loader interface {
	Superuser() bool
	Setting(name string) string
	Builtins() *function.Registry
	AddLibrary(name string)
}

func libraryName(file string) string {
	return strings.TrimSuffix(strings.TrimPrefix(file, "$libdir/"), ".so")
}

// Preloaded reports whether a preload setting names a library.
func Preloaded(s knob.Source, library string) bool {
	files := slices.Concat(format.SplitNames(knob.SharedPreloadLibraries.In(s)), format.SplitNames(knob.SessionPreloadLibraries.In(s)))
	return slices.ContainsFunc(files, func(file string) bool { return libraryName(file) == library })
}

// Load is LOAD, which does nothing for the libraries of extensions that are built in: there are no others.
func Load(s Loader, file string) error {
	name := libraryName(file)
	_, known := s.Builtins().Symbol(file, "")
	switch {
	case !s.Superuser() && !strings.HasPrefix(file, "$libdir/plugins/"):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "access to library \"%s\" is not allowed", file)
	case name == hinting.Extension, ext.Find(name) != nil && ext.Find(name).NeedsLoad:
		s.AddLibrary(name)
		return nil
	case known, name == "plpgsql":
		return nil
	}
	if err := ddlbind.LibraryName(file); err != nil {
		return err
	}
	return pgerr.Newf(pgerr.UndefinedFile, "could not access file \"%s\": No such file or directory", file)
}
