package system

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// providesLanguage has the names of the extensions that provide a procedural language.
var providesLanguage = map[string]bool{}

// DefineLanguage declares that an extension provides an untrusted procedural language. The language has the name and the OID of the
// extension, and exists where that is installed (decision 056). It is for init functions.
func DefineLanguage(extension string) { providesLanguage[extension] = true }

// FindLanguage returns the OID of a language, or 0.
func FindLanguage(s catalog.Snapshot, name string) types.OID {
	if providesLanguage[name] {
		if e := s.Find(desc.Lookup{Class: desc.ClassExtension, Name: name}); e != nil {
			return e.ID().OID
		}
	}
	return Named(desc.ClassLanguage, name)
}

// addLanguages adds the languages of extensions to pg_language.
func addLanguages(r *Rows, s *Source) {
	const noFunction = types.OID(0)
	for o := range s.All(desc.ClassExtension) {
		if e := o.(*desc.Extension); providesLanguage[e.Name] {
			r.Add(e.OID, e.Name, e.Owner, true, false, noFunction, noFunction, noFunction, nil)
		}
	}
}
