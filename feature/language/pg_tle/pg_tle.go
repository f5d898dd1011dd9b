// Package pg_tle stores extensions in the database, with the interface of pg_tle (docs/guide/pg_tle.md).
//
// Each control file and script is a function in the schema pgtle. CREATE EXTENSION reads them through ext.StoredPath.
package pg_tle

import (
	"embed"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "pg_tle", Files: files, Functions: function.Table{
		"install_extension":               change(4, installExtension),
		"install_extension_version_sql":   change(3, installScript),
		"install_update_path":             change(4, installScript),
		"set_default_version":             change(2, setDefaultVersion),
		"uninstall_extension":             change(1, uninstallExtension),
		"uninstall_extension_if_exists":   changeIfExists(1, uninstallExtension),
		"uninstall_version":               change(2, uninstallVersion),
		"uninstall_update_path":           change(3, uninstallUpdatePath),
		"uninstall_update_path_if_exists": changeIfExists(3, uninstallUpdatePath),
		"available_extensions":            available(func(c *ext.Control) []string { return []string{c.Default} }),
		"available_extension_versions":    available(installableVersions),
		"unsupported": function.Row(func(c *function.Call, _ []*vector.Vector, _ int, _ *vector.Vector) error {
			return pgerr.Unsupported("pgtle.%s", c.Func.Name)
		}),
	}})
}

// action changes a stored extension. args are those after its name.
type action func(e *stored, args ext.Row) error

// change makes a function of an action whose first required arguments must not be null.
func change(required int, act action) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) { return true, apply(s, args, required, act) })
}

func changeIfExists(required int, act action) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		err := apply(s, args, required, act)
		if pgerr.Is(err, pgerr.NoDataFound) {
			return false, nil
		}
		return true, err
	})
}

func installableVersions(c *ext.Control) []string {
	return sliceutil.Filter(c.Versions(), c.Installable)
}

func available(versions func(*ext.Control) []string) function.Impl {
	return ext.SetFunction(func(s ext.Session, _ ext.Row) (rows []ext.Row, err error) {
		snapshot, err := s.Catalog()
		if err != nil {
			return nil, err
		}
		for _, c := range ext.StoredPath(snapshot).All() {
			requires := sliceutil.Map(c.Requires, strconv.Quote)
			for _, version := range versions(c) {
				rows = append(rows, ext.Row{c.Name, version, c.Superuser, c.Trusted, c.Relocatable, ext.NullIf(c.Schema, ""),
					"{" + strings.Join(requires, ",") + "}", c.Comment})
			}
		}
		return rows, nil
	})
}
