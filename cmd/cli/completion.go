package cli

import (
	"errors"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var shells = []string{"bash", "zsh", "fish"}

func completion(args []string) error {
	flags := newFlags("completion")
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	switch root := commandTree(); {
	case flags.NArg() > 1:
	case flags.Arg(0) == "bash":
		return root.GenBashCompletionV2(os.Stdout, true)
	case flags.Arg(0) == "zsh":
		return root.GenZshCompletion(os.Stdout)
	case flags.Arg(0) == "fish":
		return root.GenFishCompletion(os.Stdout, true)
	}
	return usageError{errors.New("usage: datapunk completion bash|zsh|fish")}
}

// declareFlags tells cobra the flags of a command and of those below it, for completion.
func declareFlags(cmd *cobra.Command) {
	cmd.Flag("help").Hidden = false
	for _, flags := range flagSetsOf(cmd) {
		cmd.Flags().AddFlagSet(describeFlags(flags))
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "" {
			f.NoOptDefVal = "true" // which the help would show
		}
	})
	for _, child := range cmd.Commands() {
		declareFlags(child)
	}
}
