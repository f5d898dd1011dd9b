// Package fileio implements datapunk import and export for data files: the local files and terminal output around feature/connect/clientcopy.
package fileio

import (
	"flag"
	"strings"
)

// ParseFlags parses flags before, between and after the operands, which it returns. A Boolean flag may be followed by true or false.
func ParseFlags(flags *flag.FlagSet, args []string) (operands []string, err error) {
	for {
		if err := flags.Parse(args); err != nil {
			return nil, err
		}
		rest := flags.Args()
		if len(rest) == 0 {
			return operands, nil
		}
		before := len(args) - len(rest) - 1
		if before < 0 || rest[0] != "true" && rest[0] != "false" || flags.Set(strings.TrimLeft(args[before], "-"), rest[0]) != nil {
			operands = append(operands, rest[0])
		}
		args = rest[1:]
	}
}
