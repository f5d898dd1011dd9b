package parser

import (
	"math/big"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
)

// ConstText is a constant or a word as text, "" for anything else.
func ConstText(n *pg.Node) string {
	c := n.GetAConst()
	if c == nil {
		if s := n.GetString_(); s != nil {
			return s.Sval
		}
		if i := n.GetInteger(); i != nil {
			return strconv.Itoa(int(i.Ival))
		}
		return ""
	}
	switch v := c.Val.(type) {
	case *pg.A_Const_Ival:
		return strconv.Itoa(int(v.Ival.GetIval()))
	case *pg.A_Const_Fval:
		return DecimalText(v.Fval)
	case *pg.A_Const_Sval:
		return v.Sval.Sval
	case *pg.A_Const_Boolval:
		if v.Boolval.Boolval {
			return "true"
		}
		return "false"
	}
	return ""
}

// OptionOn reads an option that is on or off, and on by itself.
func OptionOn(d *pg.DefElem) (bool, error) {
	if b := d.Arg.GetBoolean(); b != nil { // of the old forms without parentheses
		return b.Boolval, nil
	}
	switch strings.ToLower(ConstText(d.Arg)) {
	case "true", "on", "1":
		return true, nil
	case "false", "off", "0":
		return false, nil
	}
	if d.Arg == nil {
		return true, nil
	}
	return false, pgerr.Newf(pgerr.SyntaxError, "%s requires a Boolean value", d.Defname)
}

// maxLiteralBits exceeds the size of the largest numeric.
const maxLiteralBits = 1 << 19

// DecimalText returns a numeric literal in decimal and without underscores. The grammar converts only those that fit in 32 bits.
func DecimalText(literal *pg.Float) string {
	text := strings.ReplaceAll(literal.GetFval(), "_", "")
	if strings.ContainsAny(text, "xXoObB") && len(text) <= maxLiteralBits {
		if n, ok := new(big.Int).SetString(text, 0); ok {
			return n.String()
		}
	}
	return text
}
