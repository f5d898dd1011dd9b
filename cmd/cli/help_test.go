package cli

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

func flagNames(c subcommand) (names []string) {
	for _, flags := range flagSets(c.run) {
		flags.VisitAll(func(f *flag.Flag) { names = append(names, "--"[:min(len(f.Name), 2)]+f.Name) })
	}
	return names
}

func TestHelp(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range subcommands() {
		for _, line := range []string{c.name + " --help", "help " + c.name} {
			out, err := exec.Command(os.Args[0], strings.Fields(line)...).Output()
			for _, part := range append(flagNames(c), "Usage:\n  datapunk "+c.name, "Examples:\n  datapunk "+c.name) {
				if err != nil || !strings.Contains(string(out), part) {
					t.Errorf("%s: %v, or no %q in %s", line, err, part, out)
				}
			}
		}
		for _, name := range regexp.MustCompile(` --?\w[\w-]*`).FindAllString(" "+strings.Join(c.examples, " "), -1) {
			if !slices.Contains(flagNames(c), name[1:]) {
				t.Errorf("an example of %s has the unknown flag%s", c.name, name)
			}
		}
	}
}

func TestCompletion(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	wanted := map[string][]string{"completion z": {"zsh"}, "help imp": {"import"}, "sql -Atc x --cs": {"--csv"}}
	for _, c := range subcommands() {
		wanted[c.name[:len(c.name)-1]] = []string{c.name[strings.LastIndex(c.name, " ")+1:]}
		wanted[c.name+" -"] = append(flagNames(c), "--help")
	}
	for line, words := range wanted {
		out, err := exec.Command(os.Args[0], strings.Fields("__completeNoDesc "+line)...).Output() // as the scripts ask
		for _, word := range words {
			if err != nil || !slices.Contains(strings.Fields(string(out)), word) {
				t.Errorf("%s: %v, or %s is not among %s", line, err, word, out)
			}
		}
	}
}

func TestExitStatusOfUsage(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for line, want := range map[string]int{"nothing": 2, "help nothing": 2, "app": 2, "app nothing": 2, "completion csh": 2, "run": 2,
		"start --nothing": 1, "help": 0, "sql -h": 0, "start -data x -help": 0, "completion bash": 0, "completion zsh": 0, "completion fish": 0} {
		run := exec.Command(os.Args[0], strings.Fields(line)...)
		if out, _ := run.CombinedOutput(); run.ProcessState.ExitCode() != want || len(out) == 0 {
			t.Errorf("%s: status %d, %s", line, run.ProcessState.ExitCode(), out)
		}
	}
}
