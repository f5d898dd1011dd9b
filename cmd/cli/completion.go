package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

func completion(args []string) error {
	flags := newFlags("completion")
	if err := parseFlags(flags, args); err != nil {
		return err
	}
	script := map[string]func() string{"bash": bashCompletion, "zsh": zshCompletion, "fish": fishCompletion}[flags.Arg(0)]
	if script == nil || flags.NArg() > 1 {
		return usageError{errors.New("usage: datapunk completion bash|zsh|fish")}
	}
	_, err := fmt.Print(script())
	return err
}

type suggestion struct{ word, description string }

// completionRule says what may follow a command. Without operands, file names do.
type completionRule struct {
	prefix          string // the command's words, each followed by a space
	flags, operands []suggestion
}

// completionRules returns the rules with the longer prefixes first.
func completionRules() (rules []completionRule) {
	names := func(parent string) (list []suggestion) {
		for _, c := range children(parent) {
			list = append(list, suggestion{c.name, c.summary})
		}
		return list
	}
	help := suggestion{"--help", "show flags and examples"}
	for _, c := range slices.Backward(subcommands()) {
		r := completionRule{c.name + " ", []suggestion{help}, names(c.name)}
		switch c.name {
		case "help":
			r.operands = names("")
		case "completion":
			for name := range strings.SplitSeq(c.operands, "|") {
				r.operands = append(r.operands, suggestion{name, "script for " + name})
			}
		}
		for _, flags := range flagSets(c.run) {
			for _, o := range optionsOf(flags) {
				for _, name := range o.names {
					if !slices.ContainsFunc(r.flags, func(s suggestion) bool { return s.word == name }) {
						r.flags = append(r.flags, suggestion{name, o.usage})
					}
				}
			}
		}
		rules = append(rules, r)
	}
	return append(rules, completionRule{"", []suggestion{help}, names("")})
}

// completionCases formats each rule's prefix, flags and operands. A separator adds the descriptions.
func completionCases(format, separator string) (text string) {
	quote := strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`) // the same in all three shells
	list := func(suggestions []suggestion) (words string) {
		for _, s := range suggestions {
			if separator != "" {
				s.word += separator + s.description
			}
			words += " '" + quote.Replace(s.word) + "'"
		}
		return words
	}
	for _, r := range completionRules() {
		text += fmt.Sprintf(format, r.prefix, list(r.flags), list(r.operands))
	}
	return text
}

const bourneCase = "\t'%s'*) flags=(%s ); operands=(%s ) ;;\n"

func bashCompletion() string {
	return `_datapunk() {
	local IFS=$' \n' word=${COMP_WORDS[COMP_CWORD]} flags operands
	case "${COMP_WORDS[*]:1:COMP_CWORD-1} " in
` + completionCases(bourneCase, "") + `	esac
	[[ $word == -* ]] && operands=("${flags[@]}")
	COMPREPLY=($(compgen -W "${operands[*]}" -- "$word"))
}
complete -o default -F _datapunk datapunk
`
}

func zshCompletion() string {
	return `#compdef datapunk
_datapunk() {
	local -a flags operands
	case "${words[2,CURRENT-1]} " in
` + completionCases(bourneCase, ":") + `	esac
	if compset -P '-*='; then _files
	elif [[ $PREFIX == -* ]]; then _describe flag flags
	elif (( $#operands )); then _describe command operands
	else _files
	fi
}
if [[ $funcstack[1] == _datapunk ]]; then _datapunk; else compdef _datapunk datapunk; fi
`
}

func fishCompletion() string {
	return `function __datapunk_complete
	set -l words (commandline -opc)
	set -l flags
	set -l operands
	switch "$words[2..] "
` + completionCases("\tcase '%s*'\n\t\tset flags%s\n\t\tset operands%s\n", "\t") + `	end
	string match -q -- '-*' (commandline -ct); and set operands $flags
	set -q operands[1]; and printf '%s\n' $operands
end
complete -c datapunk -n '__datapunk_complete >/dev/null' -f -a '(__datapunk_complete)'
`
}
