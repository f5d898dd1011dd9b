package hba

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
)

// expandedLines reads a file, and replaces include, include_if_exists and include_dir with the lines that they name.
// parents are the files that include it.
func expandedLines(path string, parents ...string) (list []line, err error) {
	if path = filepath.Clean(path); len(parents) > mostNested || slices.Contains(parents, path) {
		return nil, fmt.Errorf("could not open file \"%s\": maximum nesting depth exceeded", path)
	}
	own, err := lines(path)
	for _, l := range own {
		l.file = path
		if len(l.fields) != 2 || !slices.Contains([]string{"include", "include_if_exists", "include_dir"}, l.fields[0][0].text) {
			list = append(list, l)
			continue
		}
		var files []string
		files, l.problem = includedFiles(l)
		for _, file := range files {
			more, err := expandedLines(file, append(parents, path)...)
			list, l.problem = append(list, more...), errors.Join(l.problem, err)
		}
		if l.problem != nil {
			list = append(list, l)
		}
	}
	return list, err
}

// includedFiles returns the files that a directive names, in the order of their names.
func includedFiles(l line) (files []string, err error) {
	directive, path := l.fields[0][0].text, l.fields[1][0].text
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(l.file), path)
	}
	if directive != "include_dir" {
		if _, err := os.Stat(path); directive == "include_if_exists" && errors.Is(err, os.ErrNotExist) {
			return nil, nil
		}
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fmt.Errorf("could not open directory \"%s\": %w", path, errors.Unwrap(err))
	}
	for _, e := range entries {
		if name := e.Name(); !e.IsDir() && name[0] != '.' && strings.HasSuffix(name, ".conf") {
			files = append(files, filepath.Join(path, name))
		}
	}
	return files, nil
}

// Sources returns the file that each entry of a configuration file comes from, or nil if it cannot be read.
func Sources(path string) []string {
	list, _ := expandedLines(path)
	return sliceutil.Map(list, func(l line) string { return l.file })
}
