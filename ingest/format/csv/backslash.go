package csv

import "bytes"

// MySQL, Hive and Python can write a backslash before a delimiter or line end instead of quoting the value.

const (
	backslashOption = "backslash_escapes"
	backslashHint   = "If a backslash escapes the delimiter after it, use " + backslashOption + " => true."
)

// isEscaped reports whether a backslash escapes b[at], in a text that begins at from.
func (d *dialect) isEscaped(b []byte, from, at int) bool {
	return d.backslashes && (at-from-len(bytes.TrimRight(b[from:at], `\`)))%2 == 1
}

// removeBackslashes unescapes an unquoted value in place. A backslash before an ordinary character is kept.
func (d *dialect) removeBackslashes(text []byte) []byte {
	return removeEscapes(text, '\\', d.delim, d.quote, '\r', '\n')
}

// removeEscapes removes, in place, each escape character that precedes another one or a special character.
func removeEscapes(text []byte, escape byte, special ...byte) []byte {
	out := text[:0]
	for i := 0; i < len(text); i++ {
		if text[i] == escape && i+1 < len(text) && (text[i+1] == escape || bytes.IndexByte(special, text[i+1]) >= 0) {
			i++
		}
		out = append(out, text[i])
	}
	return out
}

// sniffBackslashes enables backslash escapes if the records of a sample have the same width only with them.
func (d *dialect) sniffBackslashes(sample []byte, all bool) {
	try := *d
	try.backslashes = true
	d.backslashes = bytes.Contains(sample, []byte{'\\', d.delim}) && !d.isRectangular(sample, all) && try.isRectangular(sample, all)
}

func (d *dialect) isRectangular(sample []byte, all bool) bool {
	width := 0
	for r := range d.records(sample) {
		if width != 0 && len(r.values) != width {
			return false
		}
		width = len(r.values)
	}
	return d.wellQuoted(sample, all)
}

// inspectBackslashes reports a record that is split differently with and without backslash escapes, unless the user has decided.
func (o *opener) inspectBackslashes(r record, at int64) {
	if o.request.Options[backslashOption] != "" {
		return
	}
	for i, v := range r.values {
		switch {
		case v.quoting != bare:
		case o.backslashes && bytes.IndexByte(v.text, o.delim) >= 0:
			o.notice(at, "a backslash before a delimiter is read as an escape", "If it is not one, use "+backslashOption+" => false.")
		case !o.backslashes && i < len(r.values)-1 && bytes.HasSuffix(v.text, []byte{'\\'}):
			o.notice(at, "a backslash before a delimiter is read as the last character of its value", backslashHint)
		}
	}
}
