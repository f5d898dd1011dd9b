//go:build wasip1

// Plugin is an example of a WebAssembly plugin. plugin.sql declares its functions, and make plugin builds and tests it.
package main

import (
	"math/bits"
	"strings"
	"unicode"

	"datapunk/ext/wasm/guest"
)

func main() {}

// hamming takes and returns numbers, which need no encoding.
//
//go:wasmexport hamming
func hamming(a, b int64) int32 { return int32(bits.OnesCount64(uint64(a ^ b))) }

func split(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// slug is a scalar function.
//
//go:wasmexport slug
func slug() {
	var title string
	guest.Args(&title)
	guest.Emit(strings.Join(split(title), "-"))
}

// words is a table function.
//
//go:wasmexport words
func words() {
	var text string
	guest.Args(&text)
	for i, word := range split(text) {
		guest.Emit(map[string]any{"n": i + 1, "word": word})
	}
}

// countWords needs a grant for the file's directory.
//
//go:wasmexport count_words
func countWords() {
	var path string
	guest.Args(&path)
	text, err := guest.ReadFile(path)
	guest.Check(err)
	guest.Emit(len(split(string(text))))
}

// linkStatus needs a grant for the URL's host.
//
//go:wasmexport link_status
func linkStatus() {
	var url string
	guest.Args(&url)
	response, err := guest.HTTP(guest.Request{Method: "HEAD", URL: url})
	guest.Check(err)
	guest.Emit(response.Status)
}
