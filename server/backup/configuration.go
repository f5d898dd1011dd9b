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
	// namingSetting matches the settings whose value is a file that the node reads.
	namingSetting = regexp.MustCompile(`^(hba|ident|ssl_\w+)_file$`)
	// namingWord matches an @file reference in pg_hba.conf.
	namingWord = regexp.MustCompile(`(?:^|[\s,])@([^\s,]+)`)
)

// configFiles collects the paths of configuration files within a data directory.
type configFiles struct {
	data           string
	files, folders []string
}

// configuration lists the files that a backup includes besides the store: settings, authentication rules, certificates, the
// files within the directory that these reference, and dictionaries. folders are the directories that settings include. Nothing
// is validated, since a mistake in a file must not prevent a backup.
func configuration(data string) (files, folders []string) {
	b := configFiles{}
	b.data, _ = filepath.Abs(data)
	for _, folder := range []string{".", "conf.d"} {
		b.folder(folder, ".conf", ".crt", ".key", ".pem")
	}
	b.folder("tsearch_data")
	return b.files, b.folders
}

// folder adds a folder's files with the given suffixes, or all of them if none is given.
func (b *configFiles) folder(path string, endings ...string) {
	entries, _ := os.ReadDir(filepath.Join(b.data, path))
	for _, e := range entries {
		if endings == nil || slices.Contains(endings, filepath.Ext(e.Name())) {
			b.file(filepath.Join(path, e.Name()), filepath.Ext(e.Name()) == ".conf")
		}
	}
}

// place resolves a name against a folder, and returns its path relative to the data directory.
func (b *configFiles) place(from, name string) string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(b.data, from, name)
	}
	path, _ := filepath.Rel(b.data, name)
	return path
}

// file adds a file and, if follow is set, the files that it references.
func (b *configFiles) file(path string, follow bool) {
	if !filepath.IsLocal(path) || slices.Contains(b.files, path) {
		return
	}
	if info, err := os.Stat(filepath.Join(b.data, path)); err != nil || !info.Mode().IsRegular() {
		return // such as an editor's lock file, which is a dangling link
	}
	if b.files = append(b.files, path); !follow {
		return
	}
	text, _ := os.ReadFile(filepath.Join(b.data, path)) // copying the file reports any error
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

// named adds the file or folder that a setting references. from is the folder of the file that has the setting.
func (b *configFiles) named(from, setting, name string) {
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
