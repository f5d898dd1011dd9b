package shell

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"datapunk/internal/sqlscan"
)

var errUnterminated = errors.New("unterminated quoted argument")

// restOfLine consumes the line, except for its line break.
func (in *source) restOfLine() string {
	line, rest := cutAny(in.rest, "\r\n")
	in.rest = rest
	return strings.Trim(line, spaces)
}

// readArguments consumes a command's arguments, up to the end of the line or the next backslash. Commands in backquotes only
// run if evaluate is set. If pipes is set, an argument that starts with | takes the rest of the line.
func (s *Shell) readArguments(evaluate, pipes bool) (args []string, _ error) {
	for in := s.input; ; {
		switch in.rest = strings.TrimLeft(in.rest, " \t\f\v"); {
		case in.rest == "" || in.rest[0] == '\\' || sqlscan.IsSpace(in.rest[0]):
			in.rest = strings.TrimPrefix(in.rest, `\\`)
			return args, nil
		case pipes && in.rest[0] == '|':
			return append(args, in.restOfLine()), nil
		}
		var arg strings.Builder
		for in.rest != "" && in.rest[0] != '\\' && !sqlscan.IsSpace(in.rest[0]) {
			part, rest, err := s.argumentPart(in.rest, evaluate)
			if err != nil {
				return nil, err
			}
			arg.WriteString(part)
			in.rest = rest
		}
		args = append(args, arg.String())
	}
}

// argumentPart reads one byte, quotation or variable. Double quotes stay, since patterns and names need them.
func (s *Shell) argumentPart(text string, evaluate bool) (part, rest string, err error) {
	switch text[0] {
	case '\'':
		return unquote(text[1:])
	case '"', '`':
		inner, rest, closed := strings.Cut(text[1:], text[:1])
		if !closed {
			return "", "", errUnterminated
		} else if text[0] == '"' || !evaluate {
			return text[:len(inner)+2], rest, nil
		}
		part, err = s.commandOutput(inner)
		return part, rest, err
	case ':':
		if _, value, length := reference(text, s.variables); length > 0 {
			return value, text[length:], nil
		}
	}
	return text[:1], text[1:], nil
}

// unquote reads up to the closing single quote, and resolves C escapes.
func unquote(text string) (value, rest string, _ error) {
	var b []byte
	for text != "" {
		switch {
		case strings.HasPrefix(text, "''"):
			b, text = append(b, '\''), text[2:]
		case text[0] == '\'':
			return string(b), text[1:], nil
		case text[0] == '\\' && len(text) > 1:
			if r, wide, tail, err := strconv.UnquoteChar(text, '\''); err == nil && !wide && r != 0 {
				b, text = append(b, byte(r)), tail
			} else {
				b, text = append(b, text[1]), text[2:]
			}
		default:
			b, text = append(b, text[0]), text[1:]
		}
	}
	return "", "", errUnterminated
}

// commandOutput runs a command in backquotes. There :'name' is quoted for the system's shell.
func (s *Shell) commandOutput(text string) (string, error) {
	var line, out strings.Builder
	for text != "" {
		name, value, length := reference(text, s.variables)
		if length == 0 {
			value = text[:1]
		} else if text[1] == '\'' || text[1] == '"' {
			value = "'" + strings.ReplaceAll(s.variables[name], "'", `'\''`) + "'"
		}
		line.WriteString(value)
		text = text[cmp.Or(length, 1):]
	}
	program := systemCommand(line.String())
	program.Stdout = &out
	if err := program.Run(); err != nil {
		return "", fmt.Errorf("%s: %w", &line, err)
	}
	return strings.TrimSuffix(out.String(), "\n"), nil
}

// eachCharacter calls fn for the characters of a name, without its double quotes.
func eachCharacter(name string, fn func(r rune, quoted bool)) {
	quoted, previous := false, rune(0)
	for _, r := range name {
		if r == '"' {
			quoted = !quoted
		}
		if r != '"' || quoted && previous == '"' {
			fn(r, quoted)
		}
		previous = r
	}
}

func foldCase(r rune, quoted bool) rune {
	if !quoted && r >= 'A' && r <= 'Z' {
		return r | 0x20
	}
	return r
}

// identifier reads a name as SQL does.
func identifier(text string) (name string) {
	eachCharacter(text, func(r rune, quoted bool) { name += string(foldCase(r, quoted)) })
	return name
}

// withoutQuotes is identifier without case folding.
func withoutQuotes(text string) (name string) {
	eachCharacter(text, func(r rune, _ bool) { name += string(r) })
	return name
}
