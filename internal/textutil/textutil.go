// Package textutil has helpers for building text.
package textutil

import (
	"encoding/json"
	"strings"

	"datapunk/internal/sliceutil"
)

// When returns text if a condition holds, and otherwise "".
func When(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// Join formats the elements of a list, and puts a separator between them.
func Join[T any](list []T, separator string, format func(T) string) string {
	return strings.Join(sliceutil.Map(list, format), separator)
}

// Commas is Join with a comma and a space.
func Commas[T any](list []T, format func(T) string) string { return Join(list, ", ", format) }

// JSON encodes a value with which json.Marshal cannot fail, such as one of strings, integers and valid JSON.
func JSON(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// Array returns the input text of a text[].
func Array(list []string) string {
	return "{" + Join(list, ",", func(s string) string { return `"` + arrayEscapes.Replace(s) + `"` }) + "}"
}

// LowerASCII converts only the letters A to Z. Unlike strings.ToLower, it keeps byte offsets.
func LowerASCII(text string) string {
	b := []byte(text)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}

// Clause returns a keyword followed by a list, or "" if the list is empty.
func Clause(keyword string, list []string, separator string) string {
	return When(len(list) > 0, keyword+strings.Join(list, separator))
}
