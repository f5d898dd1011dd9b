package shell

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// command is a backslash command.
type command struct {
	names  string // with its aliases
	syntax string // of the arguments. It also determines their number: [optional], and ... for any.
	help   string
	run    func(*Shell, call) error
	traits traits
}

type traits int

const (
	wholeLine    traits = 1 << iota // the rest of the line is one argument
	pipes                           // an argument may be |COMMAND
	freeText                        // a final semicolon is part of the argument
	modifiers                       // the name may end in S and +
	ownArguments                    // it reads them itself
	whenSkipped                     // it is also called in an inactive branch of \if
)

// call is a use of a command.
type call struct {
	name            string
	args            []string
	system, verbose bool // S and +
}

func (c call) arg(i int) string {
	if i < len(c.args) {
		return c.args[i]
	}
	return ""
}

func commands() []command {
	return []command{
		{"d", "[PATTERN]", "describe relations, or list them", (*Shell).describe, modifiers},
		{"dt dv dm", "[PATTERN]", "list tables, views, materialized views", (*Shell).listRelations, modifiers},
		{"di ds dE", "[PATTERN]", "list indexes, sequences, foreign tables", (*Shell).listRelations, modifiers},
		{"df", "[PATTERN]", "list functions", functionList.run, modifiers},
		{"dn", "[PATTERN]", "list schemas", schemaList.run, modifiers},
		{"du dg", "[PATTERN]", "list roles", roleList.run, modifiers},
		{"dx", "[PATTERN]", "list extensions", (*Shell).listExtensions, modifiers},
		{"dp z", "[PATTERN]", "list privileges and policies", privilegeList.run, modifiers},
		{"dT", "[PATTERN]", "list types", typeList.run, modifiers},
		{"l list", "[PATTERN]", "list databases", databaseList.run, modifiers},
		{"sf", "FUNCTION", "show a function's definition", (*Shell).showFunction, wholeLine},
		{"sv", "VIEW", "show a view's definition", (*Shell).showView, wholeLine},
		{"g gx", "[FILE]", `run the current or last statement; \gx expands`, (*Shell).runBuffer, pipes},
		{"gset", "[PREFIX]", "run it, and store its row in variables", (*Shell).storeResult, 0},
		{"gexec", "", "run it, and then each value as a statement", (*Shell).runResult, 0},
		{"watch", "[SECONDS] [c=COUNT]", "run it repeatedly", (*Shell).watch, 0},
		{"e edit", "[FILE]", "edit it, or a file, in $EDITOR", (*Shell).edit, 0},
		{"p print", "", "show it", (*Shell).printBuffer, 0},
		{"r reset", "", "discard the unfinished statement", (*Shell).resetBuffer, 0},
		{"i include", "FILE", "run a file", (*Shell).include, 0},
		{"ir include_relative", "FILE", "run a file, relative to the current script", (*Shell).include, 0},
		{"o out", "[FILE]", "send results to a file or |COMMAND", func(s *Shell, c call) error { return s.redirect(c.arg(0)) }, pipes},
		{"copy", "...", "COPY with a file of this machine", (*Shell).copy, wholeLine | whenSkipped},
		{"echo qecho warn", "...", `print to standard output, to \o, to standard error`, (*Shell).echo, freeText},
		{"set", "[NAME VALUE...]", "set a variable, or list all", (*Shell).set, freeText},
		{"unset", "NAME", "remove a variable", (*Shell).unset, 0},
		{"if elif else endif", "...", "run lines conditionally", (*Shell).conditional, ownArguments | whenSkipped},
		{"pset", "[OPTION] [VALUE]", "set a print option, or list all", (*Shell).pset, freeText},
		{"x", "[on|off|auto]", "print one line per column", psetShorthand("expanded"), 0},
		{"t", "[on|off]", "print rows only", psetShorthand("tuples_only"), 0},
		{"a", "", "switch between aligned and unaligned", (*Shell).toggleAligned, 0},
		{"timing", "[on|off]", "show how long statements take", (*Shell).setTiming, 0},
		{"c connect", "[DATABASE USER...]", "connect again; also takes a URL", (*Shell).reconnect, 0},
		{"conninfo", "", "show the connection", (*Shell).connectionInfo, 0},
		{"encoding", "[NAME]", "show or set the client encoding", (*Shell).encoding, 0},
		{"password", "[ROLE]", "change a password", (*Shell).changePassword, 0},
		{"restrict unrestrict", "KEY", "forbid and allow backslash commands, in dumps", (*Shell).restrict, 0},
		{"!", "[COMMAND]", "run a system command", (*Shell).runSystem, wholeLine | freeText},
		{"h help", "[COMMAND]", "show the syntax of an SQL command, or list them; * shows all", (*Shell).sqlHelp, wholeLine},
		{"?", "", "show this list", (*Shell).help, 0},
		{"q quit", "", "quit", func(*Shell, call) error { return errQuit }, 0},
	}
}

func findCommand(word string) (command, call, bool) {
	for _, cmd := range commands() {
		name := word
		if cmd.traits&modifiers != 0 {
			name = strings.TrimRight(word, "S+")
		}
		if suffix := word[len(name):]; slices.Contains(strings.Fields(cmd.names), name) {
			return cmd, call{name: name, system: strings.Contains(suffix, "S"), verbose: strings.Contains(suffix, "+")}, true
		}
	}
	return command{}, call{}, false
}

func (cmd command) accepts(count int) bool {
	most := len(strings.Fields(cmd.syntax))
	return strings.Contains(cmd.syntax, "...") || count <= most && count >= most-strings.Count(cmd.syntax, "[")
}

// runCommand runs the command at which the splitter has stopped. An error discards the rest of the line.
func (s *Shell) runCommand() (err error) {
	in := s.input
	defer func() {
		if err != nil {
			in.restOfLine()
		}
	}()
	var word string
	word, in.rest = cutAny(in.rest, spaces+`\`)
	cmd, c, found := findCommand(strings.TrimRight(word, ";"))
	switch {
	case s.restrictKey != "" && c.name != "unrestrict":
		return errors.New(`backslash commands are restricted; only \unrestrict is allowed`)
	case !found:
		return fmt.Errorf("invalid command \\%s\nTry \\? for the list of commands", word)
	case cmd.traits&wholeLine != 0:
		if line := in.restOfLine(); line != "" {
			c.args = []string{line}
		}
	case cmd.traits&ownArguments == 0:
		c.args, err = s.readArguments(in.active(), cmd.traits&pipes != 0)
	}
	if err != nil || !in.active() && cmd.traits&whenSkipped == 0 {
		return err
	}
	if last := len(c.args) - 1; last >= 0 && cmd.traits&freeText == 0 {
		if c.args[last] = strings.TrimRight(c.args[last], ";"); c.args[last] == "" {
			c.args = c.args[:last]
		}
	}
	if !cmd.accepts(len(c.args)) {
		return fmt.Errorf(`usage: \%s %s`, c.name, cmd.syntax)
	}
	return cmd.run(s, c)
}

func (s *Shell) help(call) error {
	text := "Statements end with a semicolon. Tab completes, and Ctrl-R searches the history.\nLists take S for system objects and + for details, as in \\dtS+ pg_c*.\n\n"
	for _, cmd := range commands() {
		usage := `\` + strings.ReplaceAll(cmd.names, " ", ` \`) + " " + cmd.syntax
		if len(usage) > 28 {
			usage += "\n" + blanks(28)
		}
		text += fmt.Sprintf("%-28s %s\n", usage, cmd.help)
	}
	return s.printText(text)
}

func (s *Shell) printText(text string) error {
	return s.paged(func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

func (s *Shell) echo(c call) error {
	end := "\n"
	if c.arg(0) == "-n" {
		c.args, end = c.args[1:], ""
	}
	_, err := io.WriteString(map[string]io.Writer{"echo": s.stdout, "qecho": s.out, "warn": s.stderr}[c.name], strings.Join(c.args, " ")+end)
	return err
}

func (s *Shell) setTiming(c call) error {
	on, err := parseBool(cmp.Or(c.arg(0), onOff(!s.timing)))
	if err == nil {
		s.timing = on
		s.confirm("Timing is %s.", onOff(on))
	}
	return err
}

func (s *Shell) restrict(c call) error {
	switch {
	case c.name == "restrict":
		s.restrictKey = c.arg(0)
	case c.arg(0) != s.restrictKey:
		return errors.New(`\unrestrict: wrong key`)
	default:
		s.restrictKey = ""
	}
	return nil
}

func (s *Shell) runSystem(c call) error {
	program := systemCommand(cmp.Or(c.arg(0), `exec "${SHELL:-sh}"`))
	program.Stdin = os.Stdin
	return program.Run()
}
