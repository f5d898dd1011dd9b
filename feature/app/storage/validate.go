package storage

import (
	"encoding/json"
	"mime"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

const (
	maxNameBytes     = 1024
	maxBucketLength  = 100
	maxHeaderBytes   = 255
	maxMetadataBytes = 64 << 10
)

var uuidPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(?i)[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`) })

func isUUID(text string) bool { return uuidPattern().MatchString(text) }

// validText reports whether a text can be compared with names.
func validText(text string) bool {
	return len(text) <= maxNameBytes && utf8.ValidString(text) && !strings.ContainsRune(text, 0)
}

// validName refuses names that would mean another path in a URL or a file system, or be displayed as another name.
// storage.list_entries needs unicode.MaxRune as an upper bound.
func validName(name string) bool {
	return validText(name) &&
		!strings.ContainsFunc(name, func(c rune) bool {
			return c == '\\' || c == unicode.MaxRune || unicode.In(c, unicode.Cc, unicode.Bidi_Control)
		}) &&
		!slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return part == "" || part == "." || part == ".." })
}

func validBucketName(name string) bool {
	return validName(name) && !strings.ContainsAny(name, "/?#%") && utf8.RuneCountInString(name) <= maxBucketLength && name == strings.TrimSpace(name)
}

// validHeader reports whether a user's text can be the value of a response header.
func validHeader(value string) bool {
	return len(value) <= maxHeaderBytes && !strings.ContainsFunc(value, func(c rune) bool { return c < ' ' || c > '~' })
}

// baseType returns a MIME type in lower case and without parameters, or "" if it is invalid. MediaRecorder writes codecs=vp8,opus without
// quotes. A browser takes the last type of a list, so no slash may follow a comma.
func baseType(mimetype string) string {
	first, others, _ := strings.Cut(mimetype, ",")
	base, _, err := mime.ParseMediaType(first)
	if err != nil && err != mime.ErrInvalidMediaParameter || !validHeader(mimetype) || !strings.Contains(base, "/") || strings.Contains(others, "/") {
		return ""
	}
	return base
}

func validMetadata(text string) bool {
	return len(text) <= maxMetadataBytes && utf8.ValidString(text) && json.Valid([]byte(text)) && strings.HasPrefix(strings.TrimSpace(text), "{")
}
