package shell

import (
	"fmt"
	"strings"
)

// Statement is a part of a script.
type Statement struct {
	// SQL has no final semicolon.
	SQL string
	// Line is where it begins, from 1.
	Line int
	// Keyword is its first token, in lower case.
	Keyword string
	// CopyData has the lines that follow COPY FROM STDIN. It is nil for other statements.
	CopyData *string
}

// Split divides a script into statements. It refuses the shell's commands, except for those with which pg_dump encloses its output.
// An error begins with a line number and a colon.
func Split(script string) (list []Statement, err error) {
	var p splitter
	var number, start int
	take := func() *statement {
		t := p.take()
		if t.pending() {
			list = append(list, Statement{SQL: strings.TrimSuffix(t.sql(), ";"), Line: start, Keyword: t.first})
		}
		return t
	}
	for script != "" {
		end := strings.IndexByte(script, '\n') + 1
		if end == 0 {
			end = len(script)
		}
		p.feed(script[:end])
		script, number = script[end:], number+1
		for event := endOfStatement; event != endOfLine; {
			if len(p.text) == 0 {
				start = number
			}
			switch event = p.next(nil, false); event {
			case backslashCommand:
				if name, _ := cutAny(p.rest, spaces); name != "restrict" && name != "unrestrict" {
					return nil, fmt.Errorf(`%d: \%s is a command of psql, not SQL`, number, name)
				}
				p.rest = ""
			case endOfStatement:
				if take().copiesIn {
					data, rest := cutCopyData(script)
					number += strings.Count(script[:len(script)-len(rest)], "\n")
					list[len(list)-1].CopyData, script = &data, rest
				}
			}
		}
	}
	take()
	return list, nil
}

// cutCopyData splits a script at the line that ends the data of COPY.
func cutCopyData(script string) (data, rest string) {
	at := 0
	for line := range strings.Lines(script) {
		if strings.TrimRight(line, "\r\n") == `\.` {
			return script[:at], script[at+len(line):]
		}
		at += len(line)
	}
	return script, ""
}
