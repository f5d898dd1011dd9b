package xml

import "unicode/utf8"

// blanks are the spaces of XML.
const blanks = " \t\n\r"

func isBlank(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }

// isChar reports whether r is a legal XML character.
func isChar(r rune) bool {
	return r >= 0x20 && r <= 0xd7ff || r == '\t' || r == '\n' || r == '\r' || r >= 0xe000 && r <= 0xfffd || r >= 0x10000 && r <= utf8.MaxRune
}

// startsName and continuesName are the characters of names (XML 1.0, fifth edition), but for the colon.
func startsName(r rune) bool {
	if r < utf8.RuneSelf {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r == '_'
	}
	return r >= 0xc0 && r <= 0x2ff && r != 0xd7 && r != 0xf7 || r >= 0x370 && r <= 0x1fff && r != 0x37e ||
		r >= 0x200c && r <= 0x200d || r >= 0x2070 && r <= 0x218f || r >= 0x2c00 && r <= 0x2fef ||
		r >= 0x3001 && r <= 0xd7ff || r >= 0xf900 && r <= 0xfdcf || r >= 0xfdf0 && r <= 0xfffd || r >= 0x10000 && r <= 0xeffff
}

func continuesName(r rune) bool {
	return startsName(r) || r >= '0' && r <= '9' || r == '-' || r == '.' || r == 0xb7 || r >= 0x300 && r <= 0x36f || r >= 0x203f && r <= 0x2040
}

// nameLength returns the length in bytes of the name without colons (NCName) at the start of a text.
func nameLength(text string) int {
	r, n := utf8.DecodeRuneInString(text)
	if !startsName(r) || r == utf8.RuneError && n <= 1 {
		return 0
	}
	return n + tokenLength(text[n:], false)
}

// tokenLength returns the length in bytes of the leading name characters.
func tokenLength(text string, colons bool) int {
	return lengthOf(text, func(r rune) bool { return continuesName(r) || r == ':' && colons })
}

// lengthOf returns the length in bytes of the leading characters that satisfy fn.
func lengthOf(text string, fn func(rune) bool) int {
	at := 0
	for at < len(text) {
		r, n := utf8.DecodeRuneInString(text[at:])
		if !fn(r) || r == utf8.RuneError && n <= 1 {
			break
		}
		at += n
	}
	return at
}
