package extscript

import (
	"cmp"
	"io/fs"
	"regexp"
	"strings"
	"sync"

	"datapunk/ext"
	"datapunk/sql/readonly"
	"datapunk/sql/readonly/declare"
)

func init() {
	readonly.InLibrary = func(library string) readonly.Declarations {
		if read := libraries()[libraryName(library)]; read != nil {
			return read()
		}
		return nil
	}
}

func libraryName(file string) string {
	return strings.TrimSuffix(strings.TrimPrefix(file, "$libdir/"), ".so")
}

// libraries parses the scripts of an extension when a read-only session first uses its library.
var libraries = sync.OnceValue(func() map[string]func() readonly.Declarations {
	all := map[string]func() readonly.Declarations{}
	for _, e := range ext.All() {
		all[cmp.Or(e.Library, e.Name)] = sync.OnceValue(func() readonly.Declarations { return declarations(e) })
	}
	return all
})

var placeholder = regexp.MustCompile(`@(extowner|extschema(:[^@]+)?)@`)

// declarations returns the functions that an extension's scripts and migrations create on its own library.
func declarations(e *ext.Extension) readonly.Declarations {
	all, library := readonly.Declarations{}, cmp.Or(e.Library, e.Name)
	add := func(text string) {
		for _, f := range declare.NativeFunctions(placeholder.ReplaceAllString(echo.ReplaceAllString(text, ""), "x")) {
			if f.Library == "MODULE_PATHNAME" || libraryName(f.Library) == library {
				f.Library = library
				all[f.Source] = append(all[f.Source], f)
			}
		}
	}
	names, _ := fs.Glob(e.Files, "*.sql")
	for _, name := range names {
		if text, _ := e.Files.ReadFile(name); e.Expand != nil {
			add(e.Expand(string(text)))
		} else {
			add(string(text))
		}
	}
	for _, migration := range e.Migrations {
		add(migration)
	}
	return all
}
