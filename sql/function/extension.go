package function

import (
	_ "embed"
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/types"
)

//go:embed facts/extension.tsv
var extensionFacts string

// ExtensionFunc describes a function that an extension creates. Source names its kernel.
type ExtensionFunc struct {
	Name        string
	Set, Strict bool
	Volatility  byte
	Parallel    byte
	Return      types.OID
	Args        []types.OID // includes output parameters if Modes is set
	Modes       string      // as in pg_proc.proargmodes, or ""
	Names       []string    // or nil
	Source      string
}

// ExtensionFunctions returns the functions of an extension in creation order.
func ExtensionFunctions(extension string) []ExtensionFunc {
	var list []ExtensionFunc
	for _, f := range types.Facts(extensionFacts) {
		if f[0] != extension {
			continue
		}
		a := ExtensionFunc{Name: f[1], Set: f[2] == "t", Volatility: f[3][0], Strict: f[4] == "t", Parallel: f[5][0], Return: types.FactOID(f[6]), Source: f[11]}
		args := f[7]
		if f[8] != `\N` {
			args, a.Modes = f[8], strings.ReplaceAll(f[9], " ", "")
		}
		a.Args = sliceutil.Map(strings.Fields(args), types.FactOID)
		if f[10] != `\N` {
			a.Names = strings.Split(f[10], " ")
		}
		list = append(list, a)
	}
	return list
}
