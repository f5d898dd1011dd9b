package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
)

// helpRequest is the error with which a subcommand answers --help. It has a flag set for each form of the command.
type helpRequest struct{ sets []*flag.FlagSet }

func (helpRequest) Error() string { return flag.ErrHelp.Error() }

func newFlags(name string) *flag.FlagSet {
	flags := flag.NewFlagSet(name, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	return flags
}

func parseFlags(flags *flag.FlagSet, args []string) error { return flagError(flags, flags.Parse(args)) }

// flagError converts the result of parsing.
func flagError(flags *flag.FlagSet, err error) error {
	if errors.Is(err, flag.ErrHelp) {
		return helpRequest{[]*flag.FlagSet{flags}}
	} else if err != nil {
		return fmt.Errorf("%w\n  See datapunk help %s", err, strings.Fields(flags.Name())[0])
	}
	return nil
}

func flagSets(run func([]string) error) []*flag.FlagSet {
	request, _ := errors.AsType[helpRequest](run([]string{"--help"}))
	return request.sets
}

// findSubcommand returns the command with the longest name that the arguments begin with, and the other arguments.
func findSubcommand(args []string) (subcommand, []string, error) {
	for _, c := range slices.Backward(subcommands()) {
		if words := strings.Fields(c.name); len(args) >= len(words) && slices.Equal(args[:len(words)], words) {
			return c, args[len(words):], nil
		}
	}
	return subcommand{}, nil, usageError{fmt.Errorf("unknown command %q\n\n%s", args[0], overview())}
}

// children returns the commands directly below one, or below "", with the last words of their names.
func children(parent string) (list []subcommand) {
	for _, c := range subcommands() {
		if name, ok := strings.CutPrefix(c.name, strings.TrimLeft(parent+" ", " ")); ok && !strings.Contains(name, " ") {
			c.name = name
			list = append(list, c)
		}
	}
	return list
}

func commandList(parent string) (text string) {
	for _, c := range children(parent) {
		text += fmt.Sprintf("  %-11s %s\n", c.name, c.summary)
	}
	return text
}

func overview() string {
	return "usage: datapunk COMMAND [flags]\n\n" + commandList("") + "\nExample:\n  datapunk sql --data ./db"
}

func help(args []string) error {
	if err := parseFlags(newFlags("help"), args); err != nil {
		return err
	} else if len(args) == 0 {
		_, err := fmt.Println(overview())
		return err
	}
	c, _, err := findSubcommand(args)
	if err == nil {
		_, err = fmt.Print(c.help())
	}
	return err
}

func (c subcommand) help() string {
	usage := strings.TrimSpace(c.name+" "+c.operands) + " [flags]"
	if strings.HasPrefix(c.operands, "-- ") {
		usage = c.name + " [flags] " + c.operands
	}
	text := fmt.Sprintf("usage: datapunk %s\n\n%s%s.\n", usage, strings.ToUpper(c.summary[:1]), c.summary[1:])
	if list := commandList(c.name); list != "" {
		text += "\nCommands:\n" + list
	}
	text += "\nExamples:\n"
	for _, example := range c.examples {
		text += "  datapunk " + strings.TrimSpace(c.name+" "+example) + "\n"
	}
	for _, flags := range flagSets(c.run) {
		for i, o := range optionsOf(flags) {
			if i == 0 {
				text += "\nFlags" + strings.TrimPrefix(flags.Name(), c.name) + ":\n"
			}
			text += o.help()
		}
	}
	return text
}

// option is a flag with its aliases, which are the flags that have the same description.
type option struct {
	names                 []string // with dashes
	value, usage, initial string   // value names the argument, if there is one
}

func optionsOf(flags *flag.FlagSet) (list []option) {
	flags.VisitAll(func(f *flag.Flag) {
		value, usage := flag.UnquoteUsage(f)
		i := slices.IndexFunc(list, func(o option) bool { return o.usage == usage })
		if i < 0 {
			i, list = len(list), append(list, option{nil, strings.ToUpper(value), usage, f.DefValue})
		}
		if len(f.Name) == 1 {
			list[i].names = slices.Insert(list[i].names, 0, "-"+f.Name)
		} else {
			list[i].names = append(list[i].names, "--"+f.Name)
		}
	})
	slices.SortStableFunc(list, func(a, b option) int { return strings.Compare(a.longName(), b.longName()) })
	return list
}

func (o option) longName() string { return strings.TrimLeft(o.names[min(1, len(o.names)-1)], "-") }

func (o option) help() string {
	const indent, lineWidth = 28, 80
	if !slices.Contains([]string{"", "false", "0", "0s"}, o.initial) {
		o.usage += " (default " + o.initial + ")"
	}
	text, line := "", "  "+strings.TrimSpace(strings.Join(o.names, ", ")+" "+o.value)
	for i, word := range strings.Fields(o.usage) {
		if i == 0 && len(line) >= indent || len(line)+len(word) >= lineWidth {
			text, line = text+line+"\n", ""
		}
		line = fmt.Sprintf("%-*s %s", indent, line, word)
	}
	return text + line + "\n"
}
