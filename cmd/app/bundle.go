package app

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"datapunk/ingest/format/bom"
)

// maxBundleBytes is the server's limit.
const maxBundleBytes = 32 << 20

// openTree is like os.DirFS, but a path may begin with "../", as the imports of a monorepo do.
type openTree string

func (t openTree) Open(name string) (fs.File, error) { return os.Open(filepath.Join(string(t), name)) }

// bundle collects the files of a function, by their paths relative to the project's root.
type bundle struct {
	root  openTree
	files map[string]any // as datapunk.deploy_function takes them
	size  int64
}

// relativePath matches what imports, import maps and new URL(…, import.meta.url) have.
var relativePath = regexp.MustCompile("[\"'`](\\.\\.?/[^\"'`\\s?#]*)")

var (
	// hidden keeps secrets, such as .env, out of a bundle.
	hidden    = regexp.MustCompile(`(^|/)\.([^./]|\.[^/])|\.env$`)
	isSkipped = hidden.MatchString
	// module matches the only files that are taken from outside the project's root, unless an import map names their folder.
	module = regexp.MustCompile(`\.([cm]?[jt]s|[jt]sx|wasm)$`)
)

// underCommonFolder returns the files by paths without "../", and the function that has renamed them.
func (b *bundle) underCommonFolder() (map[string]any, func(string) string) {
	common, files := string(b.root), map[string]any{}
	for name := range b.files {
		if folder := filepath.Join(string(b.root), strings.Repeat("../", strings.Count(name, "../"))); len(folder) < len(common) {
			common = folder
		}
	}
	rename := func(name string) string {
		name, _ = filepath.Rel(common, filepath.Join(string(b.root), name)) // both are absolute
		return filepath.ToSlash(name)
	}
	for name, content := range b.files {
		files[rename(name)] = content
	}
	return files, rename
}

// addFolder leaves out installed packages.
func (b *bundle) addFolder(folder string) error {
	return fs.WalkDir(b.root, folder, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case isSkipped(name) || d.Name() == "node_modules" && name != folder:
			if d.IsDir() {
				return fs.SkipDir
			}
			return nil
		case d.IsDir() || d.Type() == fs.ModeSymlink && b.isAncestor(name):
			return nil
		}
		return b.addFile(name)
	})
}

// isAncestor reports whether a symbolic link leads to a folder on its own path, which would be walked without end.
func (b *bundle) isAncestor(link string) bool {
	target, _ := fs.Stat(b.root, link) // addFile reports the error
	for folder := filepath.Join(string(b.root), link); folder != filepath.Dir(folder); {
		folder = filepath.Dir(folder)
		if info, err := os.Stat(folder); err == nil && os.SameFile(info, target) {
			return true
		}
	}
	return false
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
	if strings.HasPrefix(path.Ext(name), ".json") { // Deno refuses a deno.json with a byte order mark
		data = bom.Decode(data)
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
	case !info.IsDir() && (fs.ValidPath(name) || module.MatchString(name)):
		return b.addFile(name)
	case info.IsDir() && strings.HasPrefix(path.Ext(from), ".json") && strings.HasSuffix(relative, "/") && path.Base(name) != "..":
		return b.addFolder(name)
	}
	return nil
}
