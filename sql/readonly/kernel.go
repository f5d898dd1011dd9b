package readonly

import (
	"slices"
	"sync"

	"datapunk/sql/function"
)

// Declarations are the functions that the authors of kernels have declared, by symbol. They need only Name, Library and Volatility.
type Declarations map[string][]*function.Func

// InLibrary returns what the scripts of a library's extension declare. Package extscript sets it during initialization.
var InLibrary = func(library string) Declarations { return nil }

// internal has the declarations of the kernels that belong to no library.
var internal = sync.OnceValue(func() Declarations {
	all := Declarations{}
	facts, _ := function.New() // only kernels can make it fail
	for _, f := range facts.Funcs() {
		all[f.Source] = append(all[f.Source], &function.Func{Name: f.Name, Volatility: f.Volatility})
	}
	for _, a := range function.ExtensionFunctions("uuid-ossp") {
		all[a.Source] = append(all[a.Source], &function.Func{Name: a.Name, Volatility: function.Volatility(a.Volatility)})
	}
	return all
})

// kernelHarmless judges a native function of a database by the original declarations of its kernel, since its owner can choose any
// name and volatility. A kernel without a declaration is refused.
func kernelHarmless(f *function.Func) bool {
	var originals []*function.Func
	if f.Library != "" {
		originals = InLibrary(f.Library)[f.Source]
	} else if originals = internal()[f.Source]; originals == nil && f.Language == languageC {
		originals = InLibrary("pgcrypto")[f.Source] // earlier releases installed it without a script
	}
	// A kernel that serves several functions tells them apart by name.
	named := slices.ContainsFunc(originals, func(o *function.Func) bool { return o.Name == f.Name })
	return originals != nil && !slices.ContainsFunc(originals, func(o *function.Func) bool {
		return (!named || o.Name == f.Name) && !declaredHarmless(o)
	})
}
