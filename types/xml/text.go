package xml

import (
	"strings"
	"unicode/utf8"
)

// characters reads text up to the next markup or reference.
func (p *parser) characters() {
	from, i := p.at, p.at
	for i < len(p.text) {
		c := p.text[i]
		if c == '<' || c == '&' {
			break
		}
		if c == ']' && strings.HasPrefix(p.text[i:], "]]>") {
			p.faultAt(i, "Sequence ']]>' not allowed in content")
			p.at = i + 1
			return
		}
		if c == '\r' || c >= utf8.RuneSelf || c < ' ' && !isBlank(c) {
			p.addText(p.text[from:i])
			p.at = i
			if c == '\r' && p.peek(1) == '\n' {
				i++
				from, p.at = i, i
				continue
			}
			p.wide()
			return
		}
		i++
	}
	p.addText(p.text[from:i])
	p.at = i
}

// wide continues with text that has non-ASCII characters.
func (p *parser) wide() {
	from := p.at
	for p.at < len(p.text) {
		c, size := p.next()
		switch {
		case c == '<' || c == '&':
			p.addText(p.text[from:p.at])
			return
		case c == ']' && p.has("]]>"):
			p.fault("Sequence ']]>' not allowed in content")
		case c == '\r':
			p.addText(p.text[from:p.at])
			if p.peek(1) == '\n' {
				p.at++
			} else {
				p.addText("\n")
			}
			if from = p.at; p.text[p.at] == '\r' {
				from++
			}
		case !isChar(c):
			p.addText(p.text[from:p.at])
			p.fault("PCDATA invalid Char value %d", c)
			p.at += size
			return
		}
		p.at += size
	}
	p.addText(p.text[from:p.at])
}

// lines normalizes line endings as XML requires.
func lines(text string) string {
	if strings.IndexByte(text, '\r') < 0 {
		return text
	}
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// clip truncates a text for an error message.
func clip(text string) string {
	const most = 50
	if len(text) <= most {
		return text
	}
	n := most
	for n > 0 && !utf8.RuneStart(text[n]) {
		n--
	}
	return text[:n]
}

// until finds where a part ends, and the first character before that is none of XML.
func (p *parser) until(end string) (length int, ended bool, bad rune) {
	rest := p.text[p.at:]
	n := strings.Index(rest, end)
	if ended = n >= 0; ended {
		rest = rest[:n]
	}
	for i, c := range rest {
		if !isChar(c) {
			return i, false, c
		}
	}
	return len(rest), ended, 0
}

// comment reads <!--…-->.
func (p *parser) comment() {
	p.at += 4
	from := p.at
	for !p.halted() {
		n, ended, bad := p.until("--")
		p.at += n
		switch {
		case bad != 0:
			p.fault("xmlParseComment: invalid xmlChar value %d", bad)
			return
		case !ended:
			p.fault("Comment not terminated%s", unfinished(p.text[from:]))
			return
		case p.has("-->"):
			text := p.text[from:p.at]
			p.at += 3
			p.add(&Node{Kind: Comment, Value: lines(text)})
			return
		case p.at == from:
			p.fault("Double hyphen within comment")
		default:
			p.fault("Double hyphen within comment: <!--%s", clip(p.text[from:p.at]))
		}
		p.at += 2
	}
}

// unfinished returns the part of an unterminated comment that an error quotes: its text without the last characters, if that is
// not ASCII.
func unfinished(text string) string {
	const held = 2
	wide := strings.IndexFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
	if wide < 0 || utf8.RuneCountInString(text[wide:]) <= held {
		return ""
	}
	for range held {
		_, n := utf8.DecodeLastRuneInString(text)
		text = text[:len(text)-n]
	}
	return " \n<!--" + clip(text)
}

// cdata reads <![CDATA[…]]>.
func (p *parser) cdata() {
	p.at += len("<![CDATA[")
	from := p.at
	n, ended, _ := p.until("]]>")
	p.at += n
	if !ended {
		p.fault("%s", strings.TrimRight("CData section not finished\n"+clip(p.text[from:max(from, p.at-2)]), "\n"))
		return
	}
	p.at += 3
	p.add(&Node{Kind: CDATA, Value: lines(p.text[from : from+n])})
}

// instruction reads <?target …?>.
func (p *parser) instruction() {
	p.at += 2
	target := p.name()
	switch {
	case target == "":
		p.fault("xmlParsePI : no target name")
		return
	case target == "xml":
		p.fault("XML declaration allowed only at the start of the document")
	case strings.EqualFold(target, "xml"):
		p.fault("Invalid PI name")
	case len(target) > 3 && strings.EqualFold(target[:3], "xml") && target != "xml-stylesheet" && target != "xml-model":
		p.warning("xmlParsePITarget: invalid name prefix 'xml'")
	}
	if strings.Contains(target, ":") {
		p.unbound("colons are forbidden from PI names '%s'", target)
	}
	if p.has("?>") {
		p.at += 2
		p.add(&Node{Kind: Instruction, Name: target})
		return
	}
	if !p.skipBlanks() {
		p.fault("ParsePI: PI %s space expected", target)
	}
	from := p.at
	n, ended, _ := p.until("?>")
	if p.at += n; !ended {
		p.fault("ParsePI: PI %s never end ...", target)
		return
	}
	p.at += 2
	p.add(&Node{Kind: Instruction, Name: target, Value: lines(p.text[from : from+n]), Spaced: true})
}
