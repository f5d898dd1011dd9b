package files

import "datapunk/ingest/format"

// Version is what a remote store says about a file's content without sending it. The zero value says nothing.
type Version struct {
	ETag     string `json:"etag,omitempty"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified,omitempty"` // in milliseconds since 1970
}

// VersionedStore is a Store that can tell whether a file has changed without downloading it.
type VersionedStore interface {
	// ListVersions is List with the versions that the listing shows, by name.
	ListVersions(pattern string) ([]string, map[string]Version, error)
	// OpenChanged is Open, but returns no file if it still has a known version.
	OpenChanged(name string, known Version) (*format.File, Version, error)
}

// Versioned returns a store as a VersionedStore. One that is none knows no versions.
func Versioned(store Store) VersionedStore {
	if v, ok := store.(VersionedStore); ok {
		return v
	}
	return unversioned{store}
}

type unversioned struct{ Store }

func (u unversioned) ListVersions(pattern string) ([]string, map[string]Version, error) {
	names, err := u.List(pattern)
	return names, nil, err
}

func (u unversioned) OpenChanged(name string, _ Version) (*format.File, Version, error) {
	f, err := u.Open(name)
	return f, Version{}, err
}
