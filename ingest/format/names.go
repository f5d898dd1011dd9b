package format

import (
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
)

const (
	// MaxColumns bounds the columns of a file.
	MaxColumns = 100_000
	// maxName is the length of PostgreSQL's identifiers, in bytes.
	maxName = 63
)

// Names returns the names of columns.
func Names(columns []Column) []string {
	names := make([]string, len(columns))
	for i := range columns {
		names[i] = columns[i].Name
	}
	return names
}

// identifier appends a suffix to a name, which it truncates as far as necessary.
func identifier(name, suffix string) string {
	n := min(len(name), maxName-len(suffix))
	for n > 0 && n < len(name) && !utf8.RuneStart(name[n]) {
		n--
	}
	return name[:n] + suffix
}

// hashed tells long names apart that begin alike. It does not depend on their order, which may differ between files.
func hashed(name string) string {
	return identifier(name, fmt.Sprintf("_%08x", crc32.ChecksumIEEE([]byte(name))))
}

// UniqueNames turns the names in a file into distinct SQL identifiers. An empty name becomes columnN, a long one is truncated as the
// parser truncates it, and a repeated one gets a number.
func UniqueNames(names []string) []string {
	alike := map[string]int{}
	for _, name := range names {
		alike[identifier(name, "")]++
	}
	out, uses := make([]string, len(names)), make(map[string]int, len(names))
	for i, name := range names {
		base := identifier(name, "")
		if name == "" {
			base = "column" + strconv.Itoa(i)
		} else if base != name && alike[base] > 1 {
			base = hashed(name)
		}
		for name = base; uses[name] > 0; uses[base]++ {
			name = identifier(base, "_"+strconv.Itoa(uses[base]))
		}
		out[i], uses[name] = name, 1
	}
	return out
}

// Match returns for each wanted name its index in names, or -1. Exact matches go first, then those that differ in case.
// No index is returned twice.
func Match(names, wanted []string) []int {
	places, taken := make([]int, len(wanted)), make([]bool, len(names))
	for k := range places {
		places[k] = -1
	}
	for _, fold := range []func(string) string{func(s string) string { return s }, strings.ToLower} {
		free := map[string]int{}
		for i := len(names) - 1; i >= 0; i-- {
			if !taken[i] {
				free[fold(names[i])] = i
			}
		}
		for k, name := range wanted {
			i, ok := free[fold(identifier(name, ""))]
			if !ok && len(name) > maxName {
				i, ok = free[fold(hashed(name))]
			}
			if ok && places[k] < 0 && !taken[i] {
				places[k], taken[i] = i, true
			}
		}
	}
	return places
}

// Find is Match for one name.
func Find(names []string, name string) int { return Match(names, []string{name})[0] }

// Resolve calls found with each wanted column and its index among the names of a file. A missing one is an error, unless r is Partial.
func (r *Request) Resolve(f *File, names []string, wanted []Column, found func(c Column, i int)) error {
	for k, i := range Match(names, Names(wanted)) {
		if i >= 0 {
			found(wanted[k], i)
		} else if !r.Partial {
			return f.Missing(wanted[k].Name, names)
		}
	}
	return nil
}

// TooWide is the error for a file with more than MaxColumns columns.
func (f *File) TooWide() error {
	return f.Errorf(pgerr.TooManyColumns, "it has more than %d columns", MaxColumns)
}

// Missing is the error for a column that the file does not have.
func (f *File) Missing(name string, names []string) *pgerr.Error {
	const many = 20
	more := ""
	if len(names) > many {
		names, more = names[:many], ", …"
	}
	return f.Errorf(pgerr.UndefinedColumn, "there is no column \"%s\"", name).WithHint("It has %s.", strings.Join(names, ", ")+more)
}
