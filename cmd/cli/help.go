package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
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

func pathOf(cmd *cobra.Command) string { return strings.TrimPrefix(cmd.CommandPath(), "datapunk ") }

func flagSetsOf(cmd *cobra.Command) []*flag.FlagSet {
	for _, c := range subcommands() {
		if c.name == pathOf(cmd) {
			return flagSets(c.run)
		}
	}
	return nil
}

// repeatedLetter matches how pflag shows a flag that has only a letter.
var repeatedLetter = regexp.MustCompile(`(?m)^(  -\w), --\w `)

func helpOf(cmd *cobra.Command) string {
	text := cmd.UsageString()
	if cmd.Short != "" {
		text = strings.ToUpper(cmd.Short[:1]) + cmd.Short[1:] + ".\n\n" + text
	}
	for _, flags := range flagSetsOf(cmd) {
		if list := describeFlags(flags).FlagUsagesWrapped(80); list != "" {
			text += "\nFlags" + strings.TrimPrefix(flags.Name(), pathOf(cmd)) + ":\n" + repeatedLetter.ReplaceAllString(list, "$1      ")
		}
	}
	return text
}

// valueName is the name of a flag's argument in the help, or "" if it takes none.
type valueName string

func (valueName) String() string   { return "" }
func (valueName) Set(string) error { return nil }
func (v valueName) Type() string   { return string(v) }

// describeFlags converts flags for the help and for completion. A letter joins the first long flag that has the same description.
func describeFlags(flags *flag.FlagSet) *pflag.FlagSet {
	letters, hasLong := map[string]string{}, map[string]bool{}
	flags.VisitAll(func(f *flag.Flag) {
		if len(f.Name) == 1 {
			letters[f.Usage] = f.Name
		} else {
			hasLong[f.Usage] = true
		}
	})
	set := pflag.NewFlagSet(flags.Name(), pflag.ContinueOnError)
	flags.VisitAll(func(f *flag.Flag) {
		if len(f.Name) == 1 && hasLong[f.Usage] {
			return
		}
		value, usage := flag.UnquoteUsage(f)
		if !slices.Contains([]string{"", "false", "0", "0s"}, f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		set.VarP(valueName(strings.ToUpper(value)), f.Name, letters[f.Usage], usage)
		delete(letters, f.Usage)
	})
	return set
}
