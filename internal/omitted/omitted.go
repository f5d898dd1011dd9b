// Package omitted records which bundled extensions the build tags have left out of this binary (decision 065).
package omitted

import "slices"

var (
	tags        []string
	byExtension = map[string]string{}
)

// Register records a tag, and the names under which CREATE EXTENSION knows what it leaves out. It is for init functions.
func Register(tag string, extensions ...string) {
	tags = append(tags, tag)
	for _, name := range extensions {
		byExtension[name] = tag
	}
}

// Any reports whether something is left out.
func Any() bool { return len(tags) > 0 }

// Tags returns the tags of this binary.
func Tags() []string { return slices.Clone(tags) }

// Tag returns the tag that has left out an extension, or "".
func Tag(extension string) string { return byExtension[extension] }
