package serverlog

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"
)

// Syslog configures logging to syslog, from the syslog_* settings.
type Syslog struct {
	To       io.Writer // takes one message with each Write
	Facility int       // 0 for local0
	Ident    string
	Numbered bool // syslog_sequence_numbers
	Split    bool // syslog_split_messages
}

const (
	local0 = 16
	// longestPart keeps a message with its header within the 1024 bytes that every logger takes.
	longestPart = 900
)

// level returns the syslog level of a severity (PostgreSQL manual, table 20.2).
func level(severity string) int {
	switch severity {
	case "PANIC":
		return 2
	case "FATAL":
		return 3
	case "ERROR":
		return 4
	case "WARNING", "NOTICE":
		return 5
	case "LOG", "INFO":
		return 6
	}
	return 7
}

// send sends the text of a line, which is what stderr gets.
func (s *Syslog) send(text string, l *Line, c *Client, now time.Time) {
	c.lines[toSyslog]++
	parts := []string{strings.TrimSuffix(text, "\n")}
	if s.Split {
		parts = split(text)
	}
	for i, part := range parts {
		number := ""
		switch {
		case s.Numbered && s.Split:
			number = fmt.Sprintf("[%d-%d] ", c.lines[toSyslog], i+1)
		case s.Numbered:
			number = fmt.Sprintf("[%d] ", c.lines[toSyslog])
		case s.Split:
			number = fmt.Sprintf("[%d] ", i+1)
		}
		fmt.Fprintf(s.To, "<%d>%s %s[%d]: %s%s", (local0+s.Facility)*8+level(severity(l.Error)), now.Format(time.Stamp), s.Ident, c.PID, number, part)
	}
}

// split cuts a text into its lines, and long ones into parts: before a space if there is one, and never within a character.
func split(text string) (parts []string) {
	for line := range strings.SplitSeq(text, "\n") {
		for line != "" {
			n := len(line)
			if n > longestPart {
				for n = longestPart; n > longestPart-utf8.UTFMax && !utf8.RuneStart(line[n]); n-- {
				}
				if space := strings.LastIndexAny(line[:n+1], " \t"); space > 0 {
					n = space
				}
			}
			parts, line = append(parts, line[:n]), line[n:]
		}
	}
	return parts
}
