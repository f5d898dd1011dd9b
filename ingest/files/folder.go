package files

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// belowFolder completes a folder to a pattern.
const belowFolder = "**/[!._]*"

var hiddenFolder = regexp.MustCompile(`(^|/)(\.[^/]*|_[^/=]*)/`) // _key=value is a partition

// IsFolder reports whether a source stands for all files below it.
func IsFolder(source string) bool {
	return strings.HasSuffix(source, "/") && (Scheme(source) == "" || Scheme(source) == "s3")
}

// FolderPattern returns the pattern for a folder, and a function that reports whether one of its matches is in a hidden folder.
func FolderPattern(folder string) (pattern string, hidden func(name string) bool) {
	depth := strings.Count(path.Clean(folder)+"/", "/")
	if path.Clean(folder) == "." {
		depth = 0
	} else if path.Clean(folder) == "/" {
		depth = 1
	}
	return folder + belowFolder, func(name string) bool {
		parts := strings.SplitN(path.Clean(name), "/", depth+1)
		return hiddenFolder.MatchString(parts[len(parts)-1])
	}
}

// List is Store.List, but a name that ends in a slash stands for all files below it, except files and folders whose names begin with
// a dot or an underscore.
func List(store Store, source string) ([]string, error) {
	if !IsFolder(source) {
		return store.List(source)
	}
	pattern, hidden := FolderPattern(source)
	names, err := store.List(pattern)
	return slices.DeleteFunc(names, hidden), err
}
