package backup

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"datapunk/server/config"
)

var (
	// namingSetting is a setting whose value is a file that a node reads.
	namingSetting = regexp.MustCompile(`^(hba|ident|ssl_\w+)_file$`)
	// namingWord is a file of names in the rules of who may connect.
	namingWord = regexp.MustCompile(`(?:^|[\s,])@([^\s,]+)`)
)

// beside gathers paths within a data directory.
type beside struct {
	data           string
	files, folders []string
}

// configuration lists the files beside the store that a backup has too: settings, rules of who may connect, certificates, what
// these name within the directory, and dictionaries. folders are those that settings include. A mistake in a file is no
// reason to have no backup, so nothing is checked.
func configuration(data string) (files, folders []string) {
	b := beside{}
	b.data, _ = filepath.Abs(data)
	for _, folder := range []string{".", "conf.d"} {
		b.folder(folder, ".conf", ".crt", ".key", ".pem")
	}
	b.folder("tsearch_data")
	return b.files, b.folders
}

// folder adds the files with some endings, or all.
func (b *beside) folder(path string, endings ...string) {
	entries, _ := os.ReadDir(filepath.Join(b.data, path))
	for _, e := range entries {
		if endings == nil || slices.Contains(endings, filepath.Ext(e.Name())) {
			b.file(filepath.Join(path, e.Name()), filepath.Ext(e.Name()) == ".conf")
		}
	}
}

// place is the path of a name that counts from a folder.
func (b *beside) place(from, name string) string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(b.data, from, name)
	}
	path, _ := filepath.Rel(b.data, name)
	return path
}

// file adds one, and with follow those that it names.
func (b *beside) file(path string, follow bool) {
	if !filepath.IsLocal(path) || slices.Contains(b.files, path) {
		return
	}
	if info, err := os.Stat(filepath.Join(b.data, path)); err != nil || !info.Mode().IsRegular() {
		return // such as an editor's lock, which is a link to nothing
	}
	if b.files = append(b.files, path); !follow {
		return
	}
	text, _ := os.ReadFile(filepath.Join(b.data, path)) // who copies it tells of an error
	from := filepath.Dir(path)
	for line := range strings.Lines(string(text)) {
		if setting, value, ok := config.ParseLine(line); ok {
			b.named(from, strings.ToLower(setting), value)
			continue
		}
		line, _, _ = strings.Cut(line, "#")
		for _, m := range namingWord.FindAllStringSubmatch(line, -1) {
			b.file(b.place(from, m[1]), true)
		}
	}
}

// named adds what a setting names in a file of a folder.
func (b *beside) named(from, setting, name string) {
	switch path := b.place(from, name); setting {
	case "include", "include_if_exists":
		b.file(path, true)
	case "include_dir":
		if info, err := os.Stat(filepath.Join(b.data, path)); err == nil && info.IsDir() && filepath.IsLocal(path) {
			b.folders = append(b.folders, path)
			b.folder(path, ".conf")
		}
	default:
		if namingSetting.MatchString(setting) {
			b.file(b.place(".", name), true)
		}
	}
}
