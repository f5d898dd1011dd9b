// Package wire parses InfluxDB's line protocol and Prometheus' remote write 1.0. Decision 028 says why no library does.
package wire

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Label is a label or a tag.
type Label struct{ Name, Value string }

// SeriesID identifies a set of labels. Tables store it, so its computation must not change (docs/format/telemetry.md).
type SeriesID = [16]byte

// identify sorts and validates labels, and returns their hash.
func identify(labels []Label) (SeriesID, error) {
	slices.SortFunc(labels, func(a, b Label) int { return strings.Compare(a.Name, b.Name) })
	text := make([]byte, 0, 512)
	for i, l := range labels {
		if l.Name == "" || i > 0 && l.Name == labels[i-1].Name {
			return SeriesID{}, fmt.Errorf("the name %.70q is empty or repeated", l.Name)
		} else if !isText(l.Name) || !isText(l.Value) {
			return SeriesID{}, errNotText
		}
		text = append(append(append(append(text, l.Name...), 0), l.Value...), 0)
	}
	sum := sha256.Sum256(text)
	return SeriesID(sum[:16]), nil
}

var errNotText = errors.New("text must be UTF-8 without null characters")

func isText(s string) bool { return utf8.ValidString(s) && strings.IndexByte(s, 0) < 0 }
