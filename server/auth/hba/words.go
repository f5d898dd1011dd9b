package hba

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/regex"
)

// word is a name or a keyword. A quoted word is never a keyword.
type word struct {
	text    string
	quoted  bool
	pattern *regex.Regexp // see compile
}

// compile makes a word that starts with a slash a regular expression.
func (w *word) compile() (err error) {
	if pattern, is := strings.CutPrefix(w.text, "/"); is {
		if w.pattern, err = regex.Compile(pattern, regex.Advanced); err != nil {
			return fmt.Errorf("invalid regular expression \"%s\": %s", pattern, pgerr.Of(err).Message)
		}
	}
	return nil
}

// matches reports whether a name equals the word or matches its pattern.
func (w word) matches(name string) bool {
	_, found := w.find(name)
	return found
}

// find is matches that also returns the text of the pattern's first group.
func (w word) find(name string) (group string, found bool) {
	if w.pattern == nil {
		return "", w.text == name
	}
	spans := make([]int, 4)
	if found, err := w.pattern.Matcher(nil).Find(name, 0, spans); err != nil || !found {
		return "", false
	}
	if w.pattern.Groups() > 0 && spans[2] >= 0 {
		group = name[spans[2]:spans[3]]
	}
	return group, true
}

// is reports whether a word is a keyword.
func (w word) is(keyword string) bool { return !w.quoted && w.text == keyword }

// line is the fields of a line, each of them a list of words.
type line struct {
	number  int
	text    string
	fields  [][]word
	file    string
	problem error // of an include directive
}

// lines reads a file. A trailing backslash continues a line.
func lines(path string) (list []line, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		if of, ok := errors.AsType[*os.PathError](err); ok {
			err = of.Err
		}
		return nil, fmt.Errorf("could not open file \"%s\": %w", path, err)
	}
	number, first, whole := 0, 0, ""
	for part := range strings.Lines(string(text)) {
		number++
		if whole == "" {
			first = number
		}
		part = strings.TrimRight(part, "\r\n")
		if before, more := strings.CutSuffix(part, "\\"); more {
			whole += before
			continue
		}
		if fields := split(whole + part); len(fields) > 0 {
			list = append(list, line{number: first, text: whole + part, fields: fields})
		}
		whole = ""
	}
	if fields := split(whole); len(fields) > 0 {
		list = append(list, line{number: first, text: whole, fields: fields})
	}
	return list, nil
}

// split splits a line into fields at blanks, and each field into words at commas.
func split(text string) (fields [][]word) {
	for {
		text = strings.TrimLeft(text, " \t\f\v")
		if text == "" || text[0] == '#' {
			return fields
		}
		var list []word
		for more := true; more; {
			var w word
			w, text = next(text)
			list = append(list, w)
			if text, more = strings.CutPrefix(text, ","); more {
				text = strings.TrimLeft(text, " \t\f\v")
				more = text != "" && text[0] != '#'
			}
		}
		fields = append(fields, list)
	}
}

// next takes the first word off a text.
func next(text string) (w word, rest string) {
	var b strings.Builder
	inside := false
	i := 0
	for ; i < len(text); i++ {
		c := text[i]
		if !inside && strings.IndexByte(" \t\f\v,#", c) >= 0 {
			break
		}
		switch {
		case c != '"':
			b.WriteByte(c)
		case inside && i+1 < len(text) && text[i+1] == '"':
			b.WriteByte('"')
			i++
		default:
			inside = !inside
			w.quoted = true
		}
	}
	w.text = b.String()
	return w, text[i:]
}

// mostNested limits the nesting of included files.
const mostNested = 10

// named replaces words like @FILE by the names in that file.
func named(list []word, from string, depth int) (out []word, err error) {
	for _, w := range list {
		file, is := strings.CutPrefix(w.text, "@")
		if !is || w.quoted || file == "" {
			if err := w.compile(); err != nil {
				return nil, err
			}
			out = append(out, w)
			continue
		}
		if depth == mostNested {
			return nil, fmt.Errorf("could not open file \"%s\": maximum nesting depth exceeded", file)
		}
		if !filepath.IsAbs(file) {
			file = filepath.Join(filepath.Dir(from), file)
		}
		content, err := lines(file)
		if err != nil {
			return nil, err
		}
		for _, l := range content {
			for _, f := range l.fields {
				more, err := named(f, file, depth+1)
				if err != nil {
					return nil, err
				}
				out = append(out, more...)
			}
		}
	}
	return out, nil
}
