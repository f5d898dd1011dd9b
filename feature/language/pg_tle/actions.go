package pg_tle

import (
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// installExtension takes a version, description, script, required extensions and schema.
func installExtension(e *stored, args ext.Row) error {
	if _, err := ext.ParsePath(e.s.Setting("extension_control_path")).Find(e.name); err == nil || ext.Bundled(e.name) {
		return pgerr.Newf(pgerr.DuplicateObject, "the server already has an extension %q", e.name)
	}
	c := &ext.Control{Default: args.Text(0), Comment: args.Text(1), Schema: args.Text(4)}
	required, err := e.s.System("SELECT unnest($1::text[])", args[3])
	if err != nil {
		return err
	}
	for _, row := range required {
		if err := checkName("extension", row.Text(0)); err != nil {
			return err
		}
		c.Requires = append(c.Requires, row.Text(0))
	}
	c.Requires = sliceutil.AppendUnique(c.Requires, "pg_tle")
	if err := e.addScript(args[:1], args.Text(2)); err != nil {
		return err
	}
	return e.writeControl(c)
}

// installScript takes one or two versions and a script.
func installScript(e *stored, args ext.Row) error {
	if _, err := e.control(); err != nil {
		return err
	}
	last := len(args) - 1
	return e.addScript(args[:last], args.Text(last))
}

func (e *stored) addScript(versions ext.Row, text string) error {
	file, err := e.scriptName(versions)
	if err != nil {
		return err
	}
	if slices.Contains(e.files, file) {
		return pgerr.Newf(pgerr.DuplicateObject, "script %q of extension %q is already installed", file, e.name)
	}
	return e.write(file, text)
}

func setDefaultVersion(e *stored, args ext.Row) error {
	c, err := e.control()
	if err != nil {
		return err
	}
	c.Default = args.Text(0)
	if _, err := c.Installation(c.Default); err != nil {
		return err
	}
	return e.writeControl(c)
}

func uninstallExtension(e *stored, _ ext.Row) error {
	if _, err := e.control(); pgerr.Is(err, pgerr.NoDataFound) { // a damaged control file can be removed
		return err
	}
	return e.remove(e.files...)
}

// uninstallVersion removes the scripts that lead to or from a version.
func uninstallVersion(e *stored, args ext.Row) error {
	version := args.Text(0)
	switch c, err := e.control(); {
	case err != nil:
		return err
	case !slices.Contains(c.Versions(), version):
		return pgerr.Newf(pgerr.NoDataFound, "version %q of extension %q is not installed", version, e.name)
	case len(c.Versions()) == 1:
		return e.remove(e.files...)
	case version == c.Default:
		return pgerr.Newf(pgerr.ObjectInUse, "cannot uninstall the default version of extension %q", e.name).WithHint("Use pgtle.set_default_version first.")
	}
	return e.remove(slices.DeleteFunc(e.files, func(file string) bool {
		return !slices.Contains(strings.Split(strings.TrimSuffix(file, ".sql"), "--")[1:], version)
	})...)
}

func uninstallUpdatePath(e *stored, args ext.Row) error {
	file, err := e.scriptName(args)
	if err != nil {
		return err
	}
	if !slices.Contains(e.files, file) {
		return pgerr.Newf(pgerr.NoDataFound, "script %q of extension %q is not installed", file, e.name)
	}
	return e.remove(file)
}
