package app

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/cmd/shell"
	"datapunk/ingest/format/bom"
)

// script is a migration or a seed.
type script struct {
	path string
	// key identifies it in the history: a migration's version, or a seed's path in the project.
	key string
	// name is the rest of a migration's file name.
	name       string
	seed       bool
	hash       string // SHA-256 of the file
	statements []shell.Statement
}

var migrationName = regexp.MustCompile(`^([0-9]+)(?:[_-](.*?))?\.(?i:sql)$`)

// readMigrations returns the migrations of a folder in the order of their versions. It refuses an SQL file that it would have to skip.
func readMigrations(folder string) (list []*script, err error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		path := filepath.Join(folder, e.Name())
		parts := migrationName.FindStringSubmatch(e.Name())
		switch nested, _ := fs.Glob(os.DirFS(path), "*.sql"); {
		case strings.HasPrefix(e.Name(), "."), e.Name() == "seed.sql":
		case len(nested) > 0:
			return nil, fmt.Errorf("%s has SQL files, but migrations must be directly in %s", path, folder)
		case strings.HasSuffix(strings.ToLower(e.Name()), ".down.sql"):
		case parts != nil:
			list = append(list, &script{path: path, key: parts[1], name: parts[2]})
		case strings.EqualFold(filepath.Ext(e.Name()), ".sql"):
			return nil, fmt.Errorf("%s has no version: name it like 20270101120000_%s", path, e.Name())
		}
	}
	slices.SortStableFunc(list, compareVersions)
	for i, s := range list {
		if i > 0 && list[i-1].key == s.key {
			return nil, fmt.Errorf("%s and %s have the same version", list[i-1].path, s.path)
		}
		if err := s.read(); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// compareVersions orders counters by value, so that 2 precedes 10. Dates and timestamps are compared as text, since projects mix them.
func compareVersions(a, b *script) int {
	const dateLength = len("20270101")
	pad := func(version string) string { return strings.Repeat("0", max(0, dateLength-len(version))) + version }
	return cmp.Compare(pad(a.key), pad(b.key))
}

// readSeeds returns the files that match patterns below a folder. Only the usual seed.sql may be missing.
func readSeeds(folder string, patterns []string) (list []*script, err error) {
	for _, pattern := range patterns {
		names, err := fs.Glob(os.DirFS(folder), filepath.ToSlash(filepath.Clean(pattern)))
		if err != nil || len(names) == 0 && filepath.Clean(pattern) != "seed.sql" {
			return nil, fmt.Errorf("no seed file in %s matches %q", folder, pattern)
		}
		for _, name := range names {
			s := &script{path: filepath.Join(folder, name), key: "supabase/" + name, seed: true}
			if slices.ContainsFunc(list, func(other *script) bool { return other.key == s.key }) {
				continue
			}
			if err := s.read(); err != nil {
				return nil, err
			}
			list = append(list, s)
		}
	}
	return list, nil
}

// downSection matches the comments with which dbmate, goose and sql-migrate begin the statements that undo a migration.
var downSection = regexp.MustCompile(`(?im)^--[ \t]*(migrate:down|\+goose down|\+migrate down)\b`)

func (s *script) read() error {
	data, text, err := readText(s.path)
	if err != nil {
		return err
	}
	s.hash = fmt.Sprintf("%x", sha256.Sum256(data))
	if s.statements, err = shell.Split(text); err != nil {
		return fmt.Errorf("%s:%w", s.path, err)
	}
	if at := downSection.FindStringIndex(text); at != nil {
		if line := 1 + strings.Count(text[:at[0]], "\n"); slices.ContainsFunc(s.statements, func(s shell.Statement) bool { return s.Line > line }) {
			return fmt.Errorf("%s:%d: a section that undoes the migration would run too: move it to a file ending in .down.sql", s.path, line)
		}
	}
	return nil
}

// readText returns a file, and its text without a byte order mark.
func readText(path string) (data []byte, text string, err error) {
	if data, err = os.ReadFile(path); err != nil {
		return nil, "", err
	}
	decoded := bom.Decode(data)
	if !utf8.Valid(decoded) || slices.Contains(decoded, 0) {
		return nil, "", errors.New(path + " is not text in UTF-8, or in UTF-16 with a byte order mark")
	}
	return data, string(decoded), nil
}

// texts returns the SQL of the first statements.
func (s *script) texts(count int) []string {
	list := make([]string, count)
	for i := range list {
		list[i] = s.statements[i].SQL
	}
	return list
}
