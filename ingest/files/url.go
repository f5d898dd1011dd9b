package files

import (
	"io"
	"strings"

	"datapunk/internal/pgerr"
)

// Scheme returns http, https or s3 if a name is such a URL, and otherwise "".
func Scheme(name string) string {
	scheme, _, found := strings.Cut(name, "://")
	if scheme = strings.ToLower(scheme); found && (scheme == "http" || scheme == "https" || scheme == "s3") {
		return scheme
	}
	return ""
}

// Redacted returns a file's name without the secrets that a URL may have in its user information and query.
func Redacted(name string) string {
	scheme, rest, found := strings.Cut(name, "://")
	if !found || strings.Contains(scheme, "/") {
		return name
	}
	if i := strings.IndexAny(rest, "?#"); i >= 0 && scheme != "s3" {
		rest = rest[:i]
	}
	authority, _, _ := strings.Cut(rest, "/")
	return scheme + "://" + rest[strings.LastIndexByte(authority, '@')+1:]
}

// Upload is an object that is being written. It appears, or replaces an older one, only when Commit succeeds.
type Upload interface {
	io.Writer
	Commit() error
	// Close discards the data unless they were committed.
	Close()
}

// Create starts to write an s3:// object through a store, such as that of ext.Session.Files.
func Create(store Store, name string) (Upload, error) {
	if creator, ok := store.(interface{ Create(string) (Upload, error) }); ok && Scheme(name) == "s3" {
		return creator.Create(name)
	}
	return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot write to \"%s\"", Redacted(name)).WithHint("Of all URLs, only s3:// can be written.")
}
