// Package postgis is the extension postgis: an independent implementation of the SQL interface of PostGIS 3.3.
//
// Each function is declared once, with its signature and its kernel (declare.go). The declarations run on first use, and generate
// the CREATE FUNCTION statements of the script. Algorithms are in subpackages that know nothing of SQL.
package postgis

import (
	"embed"
	"strings"
	"sync"

	"datapunk/ext"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

// version is that of PostGIS whose interface the extension has.
const version = "3.3.2"

func init() {
	declared := sync.OnceValue(declareAll)
	registerIndexClasses()
	ext.Register(ext.Extension{Name: "postgis", Library: "postgis-3", Files: files, Types: forms,
		Symbol: func(name string) *function.Impl { return declared().symbols[name] },
		Expand: func(script string) string {
			l := declared()
			return strings.NewReplacer("@types@", l.typeScript, "@functions@", l.functions.String()+l.others.String()).Replace(script)
		}})
}

func declareAll() *library {
	l := &library{symbols: map[string]*function.Impl{}}
	l.baseTypes()
	l.typeScript = l.functions.String()
	l.functions.Reset()
	for _, group := range []func(){l.casts, l.typmodFunctions, l.boxFunctions, l.inputFormats, l.outputFormats, l.constructors, l.accessors,
		l.dumps, l.coercions, l.planar, l.geographyFunctions, l.referenceSystems, l.operators, l.indexClasses, l.versions} {
		group()
	}
	return l
}

// versions declares the functions by which clients detect features. Those of libraries that PostGIS links return null.
func (l *library) versions() {
	constant := func(value any) kernel { return func(*call) (any, error) { return value, nil } }
	l.fn("postgis_version() text", constant("3.3 USE_GEOS=1 USE_PROJ=1 USE_STATS=1"))
	l.fn("postgis_lib_version|postgis_scripts_installed|postgis_scripts_released() text", constant(version))
	l.fn("postgis_full_version() text", constant(`POSTGIS="`+version+` Datapunk" [EXTENSION] PGSQL="150"`))
	l.fn("postgis_geos_version|postgis_proj_version() text", constant(nil))
}
