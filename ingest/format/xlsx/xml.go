package xlsx

import (
	"bufio"
	"bytes"
	"html"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"

	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
)

// maxToken bounds a tag, a text and a row. Excel allows 32,767 characters in a cell.
const maxToken = 16 << 20

// scanner reads XML tag by tag, and fails by decode.Must. Unlike encoding/xml it bounds tokens and does not allocate for each.
type scanner struct {
	in     *bufio.Reader
	memory budget.Growth
	depth  int

	text        []byte // before the tag, with its entities
	tag         []byte // after its <
	name        []byte // without a prefix
	open, close bool   // both for an empty element
}

// until appends the input up to and including a delimiter, and reports whether there was one.
func (s *scanner) until(dst *[]byte, delimiter byte) bool {
	for {
		piece, err := s.in.ReadSlice(delimiter)
		if *dst = append(*dst, piece...); len(*dst) > maxToken {
			decode.Failf("an XML token is longer than %d MB", maxToken>>20)
		}
		if err == nil || err == io.EOF {
			return err == nil
		}
		if err != bufio.ErrBufferFull {
			decode.Must(err)
		}
	}
}

// next moves to the next tag, and reports false at the end of the document.
func (s *scanner) next() bool {
	for s.text = s.text[:0]; s.until(&s.text, '<'); {
		s.text = s.text[:len(s.text)-1]
		s.readTag()
		decode.Must(s.memory.Add(len(s.text) + len(s.tag)))
		if data, ok := bytes.CutPrefix(s.tag, []byte("![CDATA[")); ok {
			s.text = append(s.text, html.EscapeString(strings.TrimSuffix(string(data), "]]>"))...)
		} else if s.tag[0] != '!' && s.tag[0] != '?' {
			s.parseName()
			return true
		}
	}
	if s.depth != 0 {
		decode.Failf("its XML ends too early")
	}
	return false
}

func (s *scanner) readTag() {
	s.tag = s.tag[:0]
	for quote, seen := byte(0), 0; s.until(&s.tag, '>'); seen = len(s.tag) {
		if s.tag[0] == '!' {
			if end := s.tag[1]; end == '-' && !bytes.HasSuffix(s.tag, []byte("-->")) || end == '[' && !bytes.HasSuffix(s.tag, []byte("]]>")) {
				continue
			}
			return
		}
		for _, c := range s.tag[seen:] {
			if c == quote || quote == 0 && (c == '"' || c == '\'') {
				quote ^= c
			}
		}
		if quote == 0 {
			return
		}
	}
	decode.Failf("its XML ends too early")
}

func (s *scanner) parseName() {
	s.open = s.tag[0] != '/'
	s.close = !s.open || bytes.HasSuffix(s.tag, []byte("/>"))
	start := 0
	if !s.open {
		start, s.depth = 1, s.depth-1
	} else if !s.close {
		s.depth++
	}
	end := start
	for ; s.tag[end] > ' ' && s.tag[end] != '>' && s.tag[end] != '/'; end++ {
		if s.tag[end] == ':' {
			start = end + 1
		}
	}
	s.name = s.tag[start:end]
}

func (s *scanner) starts(name string) bool { return s.open && string(s.name) == name }
func (s *scanner) ends(name string) bool   { return s.close && string(s.name) == name }

// within moves to the next tag unless the current one ends an element.
func (s *scanner) within(name string) bool { return !s.ends(name) && s.next() }

// attribute returns the value of an attribute with any prefix, or "".
func (s *scanner) attribute(name string) string {
	for rest := s.tag; ; {
		key, after, found := bytes.Cut(rest, []byte("="))
		if after = bytes.TrimSpace(after); !found || len(after) == 0 {
			return ""
		}
		var value []byte
		value, rest, _ = bytes.Cut(after[1:], after[:1])
		key = bytes.TrimRight(key, " \t\r\n")
		if at := len(key) - len(name); at > 0 && string(key[at:]) == name && (key[at-1] <= ' ' || key[at-1] == ':') {
			return html.UnescapeString(string(value))
		}
	}
}

// number returns an integer attribute, or 0.
func (s *scanner) number(name string) (n int) {
	if text := s.attribute(name); text != "" {
		n, _ = strconv.Atoi(text)
	}
	return n
}

// content returns the text of the element that has just started.
func (s *scanner) content() string {
	if s.close || !s.next() {
		return ""
	}
	text := html.UnescapeString(strings.ReplaceAll(string(s.text), "\r\n", "\n"))
	if !strings.Contains(text, "_x") {
		return text
	}
	return escapes.ReplaceAllStringFunc(text, func(run string) string {
		var units []uint16
		for ; run != ""; run = run[len("_x0000_"):] {
			unit, _ := strconv.ParseUint(run[2:6], 16, 16)
			units = append(units, uint16(unit))
		}
		return string(utf16.Decode(units))
	})
}

// escapes stand for characters that XML does not allow.
var escapes = regexp.MustCompile(`(_x[0-9A-Fa-f]{4}_)+`)

// richText joins the runs of a string element, without its phonetic hints.
func (s *scanner) richText(element string) string {
	var text strings.Builder
	for phonetic := false; s.within(element); {
		if string(s.name) == "rPh" {
			phonetic = !s.close
		} else if s.starts("t") && !phonetic {
			text.WriteString(s.content())
		}
		if text.Len() > maxToken {
			decode.Failf("a cell is longer than %d MB", maxToken>>20)
		}
	}
	return text.String()
}
