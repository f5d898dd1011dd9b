package ext

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"datapunk/internal/omitted"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// suffix is that of control files.
const suffix = ".control"

// Path are the directories in which extensions are looked for, in their order (extension_control_path).
type Path []directory

// directory is one of them.
type directory interface {
	read(name string) ([]byte, error)
	list() []string
}

// folder is one of the file system.
type folder string

func (f folder) read(name string) ([]byte, error) { return os.ReadFile(filepath.Join(string(f), name)) }

func (f folder) list() []string {
	entries, _ := os.ReadDir(string(f)) // one that cannot be read has no extensions
	return sliceutil.Map(entries, os.DirEntry.Name)
}

// ParsePath reads a list of directories, with colons between them. $system stands for what is built in.
// Files may be in a directory itself or, as in PostgreSQL, in its subdirectory "extension".
func ParsePath(text string) Path {
	var p Path
	for _, name := range filepath.SplitList(text) {
		switch name {
		case "":
		case "$system":
			p = append(p, builtIn{})
		default:
			p = append(p, folder(name), folder(filepath.Join(name, "extension")))
		}
	}
	return p
}

// Find reads the control file of an extension; the first directory that has one counts.
func (p Path) Find(name string) (*Control, error) {
	for _, d := range p {
		if text, err := d.read(name + suffix); err == nil {
			c := &Control{Name: name, Relocatable: false, Superuser: true, directory: d}
			return c, c.parse(name+suffix, string(text))
		} else if !os.IsNotExist(err) {
			return nil, pgerr.Newf(pgerr.UndefinedFile, "could not open extension control file \"%s\": %v", name+suffix, reason(err))
		}
	}
	return nil, Missing(name)
}

func reason(err error) error {
	if e, ok := err.(*fs.PathError); ok {
		return e.Err
	}
	return err
}

// Missing is the error for an extension that cannot be installed.
func Missing(name string) error {
	err := pgerr.Newf(pgerr.FeatureNotSupported, "extension \"%s\" is not available", name)
	if tag := omitted.Tag(name); tag != "" {
		return err.WithHint("This binary was built with the tag %s.", tag)
	}
	return err.WithHint("The extension must first be installed on the system where PostgreSQL is running.")
}

// All lists the extensions of all directories whose control files can be read, by name.
func (p Path) All() []*Control {
	seen := map[string]bool{}
	var list []*Control
	for _, d := range p {
		for _, file := range d.list() {
			name, control := strings.CutSuffix(file, suffix)
			if !control || strings.Contains(name, "--") || seen[name] {
				continue
			}
			seen[name] = true
			if c, err := (Path{d}).Find(name); err == nil {
				list = append(list, c)
			}
		}
	}
	slices.SortFunc(list, func(a, b *Control) int { return strings.Compare(a.Name, b.Name) })
	return list
}
