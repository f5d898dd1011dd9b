package xml

import (
	"cmp"
	"strings"

	"golang.org/x/text/encoding/ianaindex"
)

// Declaration has the contents of an XML declaration, <?xml …?>.
type Declaration struct {
	Version, Encoding string
	Standalone        Standalone
	Length            int // of the declaration, 0 without one
}

// Standalone is whether a document needs no declarations from elsewhere.
type Standalone uint8

// The values of standalone.
const (
	Unsaid Standalone = iota
	Yes
	No
)

// ReadDeclaration parses the XML declaration of a text. problem describes any error in it.
func ReadDeclaration(text string) (d Declaration, problem string) {
	rest, ok := strings.CutPrefix(text, "<?xml")
	if !ok || rest != "" && continuesDeclared(rest) {
		return d, ""
	}
	spaces := func() bool {
		before := len(rest)
		rest = strings.TrimLeft(rest, blanks)
		return len(rest) < before
	}
	quoted := func() (string, bool) {
		spaces()
		if !strings.HasPrefix(rest, "=") {
			return "", false
		}
		rest = rest[1:]
		if spaces(); rest == "" || rest[0] != '"' && rest[0] != '\'' {
			return "", false
		}
		value, after, ok := strings.Cut(rest[1:], rest[:1])
		if ok {
			rest = after
		}
		return value, ok
	}
	const required = "Space required."
	if !spaces() {
		return d, required
	}
	if rest, ok = strings.CutPrefix(rest, "version"); ok {
		d.Version, ok = quoted()
	}
	if !ok {
		return d, "Malformed declaration: missing version."
	}
	blank := spaces()
	if after, ok := strings.CutPrefix(rest, "encoding"); ok {
		if !blank {
			return d, required
		}
		rest = after
		if d.Encoding, ok = quoted(); !ok {
			return d, "Missing encoding in text declaration."
		}
		blank = spaces()
	}
	if after, ok := strings.CutPrefix(rest, "standalone"); ok {
		if !blank {
			return d, required
		}
		rest = after
		switch value, ok := quoted(); {
		case ok && value == "yes":
			d.Standalone = Yes
		case ok && value == "no":
			d.Standalone = No
		default:
			return d, "standalone accepts only 'yes' or 'no'."
		}
		spaces()
	}
	if rest, ok = strings.CutPrefix(rest, "?>"); !ok {
		return d, "Parsing XML declaration: '?>' expected."
	}
	d.Length = len(text) - len(rest)
	for i := range d.Length {
		if text[i] > 127 {
			return d, "Invalid character value."
		}
	}
	return d, ""
}

// continuesDeclared reports whether <?xml is only the start of a processing instruction's name.
func continuesDeclared(rest string) bool {
	const latin = 0x100 // PostgreSQL takes all beyond for parts of names
	for _, r := range rest {
		return r >= latin || oldContinues(r)
	}
	return false
}

// AppendDeclaration writes a declaration where one is needed: for a version that is not 1.0, an encoding, or standalone.
func AppendDeclaration(dst []byte, d Declaration) []byte {
	if (d.Version == "" || d.Version == "1.0") && d.Encoding == "" && d.Standalone == Unsaid {
		return dst
	}
	d.Version = cmp.Or(d.Version, "1.0")
	dst = append(append(append(dst, `<?xml version="`...), d.Version...), '"')
	if d.Encoding != "" {
		dst = append(append(append(dst, ` encoding="`...), d.Encoding...), '"')
	}
	switch d.Standalone {
	case Yes:
		dst = append(dst, ` standalone="yes"`...)
	case No:
		dst = append(dst, ` standalone="no"`...)
	}
	return append(dst, "?>"...)
}

// AppendText writes a value as a client gets it: without its encoding, which is the client's.
func AppendText(dst []byte, value string) []byte {
	d, problem := ReadDeclaration(value)
	if problem != "" {
		return append(dst, value...)
	}
	rest, before := value[d.Length:], len(dst)
	d.Encoding = ""
	if dst = AppendDeclaration(dst, d); len(dst) == before {
		rest = strings.TrimPrefix(rest, "\n")
	}
	return append(dst, rest...)
}

// Concat concatenates XML values, and merges their declarations.
func Concat(values []string) string {
	var whole Declaration
	standalone, version := Yes, true
	var b strings.Builder
	for i, v := range values {
		d, _ := ReadDeclaration(v)
		if d.Standalone == No && standalone == Yes {
			standalone = No
		} else if d.Standalone == Unsaid {
			standalone = Unsaid
		}
		if i == 0 {
			whole.Version = d.Version
		}
		version = version && d.Version != "" && d.Version == whole.Version
		b.WriteString(v[d.Length:])
	}
	if whole.Standalone = standalone; !version {
		whole.Version = ""
	}
	return string(AppendDeclaration(nil, whole)) + b.String()
}

// declaration parses a document's XML declaration. The text is UTF-8, whatever that declares.
func (p *parser) declaration() {
	p.at += len("<?xml")
	p.skipBlanks()
	version := ""
	if p.has("version") {
		version, _ = p.declared("version", func(s string) int {
			switch {
			case s == "" || !digit(s[0]):
				return 0
			case len(s) == 1 || s[1] != '.':
				return 1
			}
			return len(s) - len(strings.TrimLeft(s[2:], "0123456789"))
		})
	}
	switch {
	case !strings.Contains(version, "."):
		p.fault("Malformed declaration expecting version")
	case version != "1.0" && strings.HasPrefix(version, "1."):
		p.warning("Unsupported version '%s'", version)
	case version != "1.0":
		p.fault("Unsupported version '%s'", version)
	}
	if !p.skipBlanks() && !p.has("?>") {
		p.fault("Blank needed here")
	}
	if p.has("encoding") {
		name, closed := p.declared("encoding", func(s string) int {
			if s == "" || !letter(s[0]) {
				p.fault("Invalid XML encoding name")
				return 0
			}
			n := strings.IndexFunc(s, func(r rune) bool {
				return r > 127 || !letter(byte(r)) && !digit(byte(r)) && !strings.ContainsRune("._-", r)
			})
			if n < 0 {
				return len(s)
			}
			return n
		})
		if _, err := ianaindex.IANA.Encoding(name); err != nil && closed && name != "" && !strings.EqualFold(name, "utf8") {
			p.fault("Unsupported encoding %s", name)
			p.stopped = true
			return
		}
		p.skipBlanks()
	}
	if p.has("standalone") {
		value, _ := p.declared("standalone", func(s string) int {
			for _, word := range []string{"yes", "no"} {
				if strings.HasPrefix(s, word) {
					return len(word)
				}
			}
			p.fault("standalone accepts only 'yes' or 'no'")
			return 0
		})
		p.dtd.standalone = value == "yes"
		p.skipBlanks()
	}
	if p.has("?>") {
		p.at += 2
		return
	}
	p.fault("parsing XML declaration: '?>' expected")
	if n := strings.IndexByte(p.text[p.at:], '>'); n >= 0 {
		p.uncounted += strings.Count(p.text[p.at:p.at+n], "\n")
		p.at += n + 1
	} else {
		p.at = len(p.text)
	}
}

// declared parses ="…" after a word, and reports whether the quote is closed. length returns the length of the value at the
// start of a text.
func (p *parser) declared(word string, length func(string) int) (value string, closed bool) {
	p.at += len(word)
	p.skipBlanks()
	if p.peek(0) != '=' {
		p.fault("expected '='")
		return "", false
	}
	p.at++
	p.skipBlanks()
	quote := p.peek(0)
	if quote != '"' && quote != '\'' {
		p.fault("String not started expecting ' or \"")
		return "", false
	}
	p.at++
	n := length(p.text[p.at:])
	value = p.text[p.at : p.at+n]
	if p.at += n; p.peek(0) != quote {
		p.fault("String not closed expecting \" or '")
		return value, false
	}
	p.at++
	return value, true
}
