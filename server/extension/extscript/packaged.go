package extscript

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// The operating system's packages for PostgreSQL, such as pgTAP, can be used if they need no C library. They are looked for last.

const packagesSetting = "datapunk.extension_packages"

func init() {
	ext.Register(ext.Extension{Name: "extscript", Settings: []ext.Setting{{Name: packagesSetting, Kind: "string", Context: "superuser",
		Default: "/usr/share/postgresql/*:/usr/share/postgresql*:/usr/pgsql-*/share:/usr/share/pgsql:/usr/local/share/postgresql*:/opt/homebrew/share/postgresql*",
		About:   "Patterns of the directories in which the system's packages install extensions for PostgreSQL. Those in plain SQL can be created."}}})
}

// packages returns the directories of packagesSetting, and of each pattern the newest version's first.
func (in *Installer) packages() (path ext.Path) {
	for _, pattern := range filepath.SplitList(in.env.Setting(packagesSetting)) {
		directories, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
		slices.SortStableFunc(directories, func(a, b string) int { return majorVersion(b) - majorVersion(a) })
		for _, directory := range directories {
			if info, err := os.Stat(directory); err == nil && info.IsDir() {
				path = append(path, ext.ParsePath(directory)...)
			}
		}
	}
	return path
}

var lastVersion = regexp.MustCompile(`(\d+)[.\d]*\D*$`)

// majorVersion returns 0 for a directory without a number.
func majorVersion(directory string) (version int) {
	if match := lastVersion.FindStringSubmatch(directory); match != nil {
		version, _ = strconv.Atoi(match[1])
	}
	return version
}

// libraryUse matches what needs a library. The control file does not tell: pgTAP's names one that does not exist.
var libraryUse = regexp.MustCompile(`(?i)'(MODULE_PATHNAME|\$libdir/)|\bLANGUAGE\s+['"]?C\b`)

// isPlainSQL reports whether the default version can be installed without a library.
func isPlainSQL(c *ext.Control) bool {
	steps, err := c.Installation(c.Default)
	from := ""
	for _, to := range steps {
		script, err := c.Script(from, to)
		if from = to; err != nil || libraryUse.MatchString(script) {
			return false
		}
	}
	return err == nil
}

// findPackaged returns ext.Missing unless a package has the extension.
func (in *Installer) findPackaged(name string) (*ext.Control, error) {
	if ext.Bundled(name) || strings.ContainsAny(name, `/\`) {
		return nil, ext.Missing(name)
	}
	c, err := in.packages().Find(name)
	if err == nil && !isPlainSQL(c) {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "extension \"%s\" is not available", name).
			WithDetail("The system's package needs a C library, which cannot be loaded.")
	}
	return c, err
}

// offered returns the extensions of the control path, and then those of packages that can be installed.
func (in *Installer) offered() []*ext.Control {
	list := in.controlPath().All()
	has := func(name string) bool {
		return ext.Bundled(name) || slices.ContainsFunc(list, func(c *ext.Control) bool { return c.Name == name })
	}
	for _, c := range in.packages().All() {
		if !has(c.Name) && isPlainSQL(c) {
			list = append(list, c)
		}
	}
	return list
}
