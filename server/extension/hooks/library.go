package hooks

import (
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/session/hinting"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/types/format"
)

func libraryName(file string) string {
	return strings.TrimSuffix(strings.TrimPrefix(file, "$libdir/"), ".so")
}

// Preloaded reports whether a preload setting names a library.
func Preloaded(s setting.Source, library string) bool {
	files := slices.Concat(format.SplitNames(setting.SharedPreloadLibraries.In(s)), format.SplitNames(setting.SessionPreloadLibraries.In(s)))
	return slices.ContainsFunc(files, func(file string) bool { return libraryName(file) == library })
}

// Load is LOAD, which does nothing for the libraries of extensions that are built in: there are no others.
func Load(env *Env, file string) error {
	name := libraryName(file)
	_, known := env.Builtins.Symbol(file, "")
	switch {
	case !env.Superuser() && !strings.HasPrefix(file, "$libdir/plugins/"):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "access to library \"%s\" is not allowed", file)
	case name == hinting.Extension, ext.Find(name) != nil && ext.Find(name).NeedsLoad:
		env.AddLibrary(name)
		return nil
	case known, name == "plpgsql":
		return nil
	}
	if err := ddlbind.LibraryName(file); err != nil {
		return err
	}
	return pgerr.Newf(pgerr.UndefinedFile, "could not access file \"%s\": No such file or directory", file)
}
