package files

import (
	"net/url"
	"path"
	"strings"
)

// Detect returns the name of a file's format, for which there is a function read_NAME.
func Detect(_ Store, name string) (string, error) {
	for _, word := range strings.Split(path.Base(name), ".")[1:] {
		if Reader("read_"+word) != nil {
			return word, nil
		}
	}
	return "csv", nil
}

// Redacted returns a file's name without the secrets that a URL may have in its user information and query.
func Redacted(name string) string {
	if u, err := url.Parse(name); err == nil && u.Host != "" {
		return u.Scheme + "://" + u.Host + u.Path
	}
	return name
}
