package shell

import (
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
)

// action is the argument of one -c or -f.
type action struct {
	text   string
	isFile bool
}

// options are the flags that do not merely set a variable or a print option.
type options struct {
	actions                                    []action
	database, host, port, user, outputFile     string
	singleTransaction, noPassword, askPassword bool
	noEditor, noStartupFile                    bool
}

// Flags defines the shell's flags, under psql's names.
func (s *Shell) Flags(flags *flag.FlagSet) {
	value := func(names, usage string, set func(string) error) {
		for name := range strings.FieldsSeq(names) {
			flags.Func(name, usage, set)
		}
	}
	text := func(names, usage string, into *string) {
		value(names, usage, func(v string) error { *into = v; return nil })
	}
	boolean := func(names, usage string, into *bool) {
		for name := range strings.FieldsSeq(names) {
			flags.BoolVar(into, name, false, usage)
		}
	}
	shorthand := func(names, usage, other, argument string) {
		for name := range strings.FieldsSeq(names) {
			flags.BoolFunc(name, usage, func(v string) error {
				if on, err := strconv.ParseBool(v); !on {
					return err
				}
				return flags.Set(other, argument)
			})
		}
	}
	add := func(isFile bool) func(string) error {
		return func(v string) error { s.actions = append(s.actions, action{v, isFile}); return nil }
	}
	value("c command", "run this `SQL` or backslash command; may be repeated", add(false))
	value("f file", "run this `file`, or - for standard input; may be repeated", add(true))
	boolean("1 single-transaction", "run everything in one transaction, and roll back at the first error", &s.singleTransaction)
	value("v set", "set a variable (`name=value`), such as ON_ERROR_STOP=on", assignment(s.setVariable))
	text("d dbname url", "`database`: a name, URL or connection string", &s.database)
	text("h host", "`host` or socket directory", &s.host)
	text("p port", "`port` of the server", &s.port)
	text("U username", "`role` to connect as", &s.user)
	boolean("w no-password", "never ask for a password", &s.noPassword)
	boolean("W password", "ask for a password before connecting", &s.askPassword)
	boolean("n no-readline", "read lines without editing, history and completion", &s.noEditor)
	boolean("X no-rc", "do not read ~/.datapunkrc", &s.noStartupFile)
	text("o output", "write results to this `file`", &s.outputFile)
	value("P pset", "set a print option (`name=value`), as \\pset does", assignment(s.style.set))
	value("format", "output `format`: "+strings.Join(Formats, ", "), func(v string) error { return s.style.set("format", v) })
	text("F field-separator", "`text` between unaligned fields (default |)", &s.style.fieldSeparator)
	shorthand("t tuples-only", "print rows only, without header and row count", "pset", "tuples_only=on")
	shorthand("csv", "print CSV", "format", "csv")
	shorthand("json", "print each result as a JSON array of objects", "format", "json")
	shorthand("A no-align", "print unaligned rows", "format", "unaligned")
	shorthand("x expanded", "print one line per column", "pset", "expanded=on")
	shorthand("q quiet", "omit command tags and confirmations", "set", "QUIET=on")
	shorthand("e echo-queries", "print each statement before running it", "set", "ECHO=queries")
	shorthand("a echo-all", "print each line of a script", "set", "ECHO=all")
	shorthand("l list", "list the databases", "command", `\l`)
}

func assignment(set func(name, value string) error) func(string) error {
	return func(text string) error {
		name, value, ok := strings.Cut(text, "=")
		if !ok {
			return errors.New("expected NAME=VALUE")
		}
		return set(name, value)
	}
}

// Parse reads a command line as psql does: flags may follow the operands, and single letters may be combined, as in -Atc.
func (s *Shell) Parse(flags *flag.FlagSet, args []string) error {
	if len(args) == 1 && args[0] == "-h" { // without a host it asks for help
		args = []string{"--help"}
	}
	var operands []string
	for args = separateFlags(flags, args); len(args) > 0; {
		if err := flags.Parse(args); err != nil {
			return err
		}
		if args = flags.Args(); len(args) > 0 {
			operands, args = append(operands, args[0]), args[1:]
		}
	}
	for _, into := range []*string{&s.database, &s.user} {
		if *into == "" && len(operands) > 0 {
			*into, operands = operands[0], operands[1:]
		}
	}
	if len(operands) > 0 {
		return fmt.Errorf("unexpected argument %q: give SQL with -c, and a file with -f", operands[0])
	}
	return nil
}

// NamesServer reports whether the command line says where the server is.
func (s *Shell) NamesServer() bool { return s.host+s.port != "" || isConnectionString(s.database) }

// separateFlags rewrites -AtUapp as -A -t -U=app.
func separateFlags(flags *flag.FlagSet, args []string) (out []string) {
	takesValue := func(name string) bool {
		f := flags.Lookup(name)
		if f == nil {
			return false
		}
		_, isBool := f.Value.(interface{ IsBoolFlag() bool })
		return !isBool
	}
	isValue := false
	for _, arg := range args {
		if isValue || !strings.HasPrefix(arg, "-") {
			out, isValue = append(out, arg), false
			continue
		}
		if name, _, _ := strings.Cut(arg[1:], "="); flags.Lookup(name) == nil && name != "help" {
			for len(arg) > 2 && flags.Lookup(arg[1:2]) != nil {
				if takesValue(arg[1:2]) {
					arg = arg[:2] + "=" + arg[2:]
					break
				}
				out, arg = append(out, arg[:2]), "-"+arg[2:]
			}
		}
		out, isValue = append(out, arg), takesValue(strings.TrimLeft(arg, "-"))
	}
	return out
}
