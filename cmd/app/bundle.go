package app

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"unicode/utf8"
)

// maxBundleBytes is the server's limit.
const maxBundleBytes = 32 << 20

// bundle collects the files of a function, by their paths in the project's root.
type bundle struct {
	root  fs.FS
	files map[string]any // as datapunk.deploy_function takes them
	size  int64
}

// relativePath matches what imports, import maps and new URL(…, import.meta.url) have.
var relativePath = regexp.MustCompile("[\"'`](\\.\\.?/[^\"'`\\s?#]*)")

// isSkipped keeps secrets, such as .env, out of a bundle.
func isSkipped(name string) bool {
	return strings.Contains("/"+name, "/.") && name != "." || strings.HasSuffix(name, ".env")
}

// addFolder leaves out installed packages.
func (b *bundle) addFolder(folder string) error {
	return fs.WalkDir(b.root, folder, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (isSkipped(name) || d.Name() == "node_modules" && name != folder):
			return fs.SkipDir
		case d.IsDir() || isSkipped(name):
			return nil
		}
		return b.addFile(name)
	})
}

// addFile also adds the files that it names by relative paths.
func (b *bundle) addFile(name string) error {
	if b.files[name] != nil {
		return nil
	}
	info, err := fs.Stat(b.root, name)
	if err != nil {
		return err
	} else if info.IsDir() { // by a symbolic link
		return b.addFolder(name)
	} else if b.size += info.Size(); b.size > maxBundleBytes {
		return fmt.Errorf("with %s, its files exceed %d MB", name, maxBundleBytes>>20)
	}
	data, err := fs.ReadFile(b.root, name)
	if err != nil {
		return err
	}
	if !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 {
		b.files[name] = map[string][]byte{"base64": data}
		return nil
	}
	b.files[name] = string(data)
	for _, match := range relativePath.FindAllSubmatch(data, -1) {
		if err := b.addNamed(name, string(match[1])); err != nil {
			return err
		}
	}
	return nil
}

// addNamed ignores a text that only looks like a path. Only an import map names whole folders.
func (b *bundle) addNamed(from, relative string) error {
	name := path.Join(path.Dir(from), relative)
	switch info, err := fs.Stat(b.root, name); {
	case os.IsPermission(err):
		return err
	case err != nil || isSkipped(name):
		return nil
	case !info.IsDir():
		return b.addFile(name)
	case strings.HasPrefix(path.Ext(from), ".json") && strings.HasSuffix(relative, "/"):
		return b.addFolder(name)
	}
	return nil
}
