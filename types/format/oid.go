package format

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"datapunk/internal/budget"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// IsReg reports whether t is an OID alias type, such as regclass.
func IsReg(t *types.Type) bool {
	switch t.OID {
	case types.OIDRegproc, types.OIDRegprocedure, types.OIDRegoper, types.OIDRegoperator, types.OIDRegclass,
		types.OIDRegtype, types.OIDRegnamespace, types.OIDRegrole, types.OIDRegcollation, types.OIDRegconfig,
		types.OIDRegdictionary:
		return true
	}
	return false
}

// parseOID parses the identifier types that are stored as int64, such as oid, xid and tid. done is false for other types.
func parseOID(ctx *Context, t *types.Type, text string) (n int64, done bool, err error) {
	switch t.OID {
	case types.OIDOid:
		n, err = parseOIDAt(ctx.Level, text)
	case types.OIDXid, types.OIDCid, types.OIDXid8:
		n, err = parseXID(ctx.Level, t, text)
	case types.OIDTid:
		n, err = parseTid(text)
	case types.OIDPgLSN:
		n, err = parseLSN(text)
	default:
		if !IsReg(t) {
			return 0, false, nil
		}
		n, err = parseReg(ctx, t, text)
	}
	return n, true, err
}

// ParseOID reads an oid, which may be written as a negative number.
func ParseOID(text string) (int64, error) {
	s := trimSpace(text)
	n, rest, over := longPrefix(s)
	if strings.HasPrefix(s, "0x") || strings.HasPrefix(s, "0X") {
		if hex, err := strconv.ParseUint(s[2:], 16, 32); err == nil {
			return int64(hex), nil
		}
	}
	switch {
	case !over && (rest != "" || s == ""):
		return 0, syntax("oid", text)
	case over || n > 1<<32-1 || n < -1<<31:
		return 0, pgerr.Newf(pgerr.NumericValueOutOfRange, "value \"%s\" is out of range for type oid", text)
	}
	return int64(uint32(n)), nil
}

// parseOIDAt is ParseOID at a compatibility level.
func parseOIDAt(level compat.Level, text string) (int64, error) {
	if !compat.OctalOIDInput.In(level) {
		return ParseOID(text)
	}
	n, err := prefixUint(text)
	if errors.Is(err, strconv.ErrSyntax) {
		return 0, syntax("oid", text)
	} else if err != nil || int64(n) > math.MaxUint32 || int64(n) < math.MinInt32 {
		return 0, pgerr.Newf(pgerr.NumericValueOutOfRange, "value \"%s\" is out of range for type oid", text)
	}
	return int64(uint32(n)), nil
}

// longPrefix parses a leading decimal number as C's strtoul does. If there is none, n is 0 and rest is the whole text. over
// reports an overflow of 64 bits.
func longPrefix(text string) (n int64, rest string, over bool) {
	s := trimLeft(text)
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	end, u := 0, uint64(0)
	for ; end < len(s) && s[end] >= '0' && s[end] <= '9'; end++ {
		digit := uint64(s[end] - '0')
		over = over || u > (math.MaxUint64-digit)/10
		u = u*10 + digit
	}
	if end == 0 {
		return 0, text, false
	}
	if negative {
		u = -u
	}
	return int64(u), s[end:], over
}

func isDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

// prefixUint reads the number at the head of a text as C's strtoul does. The error is strconv's if the text is not just that number.
func prefixUint(s string) (uint64, error) {
	s = trimSpace(s)
	negative := strings.HasPrefix(s, "-")
	if negative || strings.HasPrefix(s, "+") {
		s = s[1:]
	}
	base := 10
	if len(s) > 1 && s[0] == '0' {
		base = 8
		if s[1] == 'x' || s[1] == 'X' {
			base, s = 16, s[2:]
		}
	}
	end := 0
	for end < len(s) {
		d, err := strconv.ParseUint(s[end:end+1], 16, 8)
		if err != nil || int(d) >= base {
			break
		}
		end++
	}
	n, err := strconv.ParseUint(s[:end], base, 64)
	if err == nil && end < len(s) {
		err = strconv.ErrSyntax
	}
	if negative {
		n = -n
	}
	return n, err
}

// parseXID reads an xid, xid8 or cid.
func parseXID(level compat.Level, t *types.Type, text string) (int64, error) {
	u, err := prefixUint(text)
	n := int64(u)
	if t.OID != types.OIDXid8 {
		if err == nil && (n < math.MinInt32 || n > math.MaxUint32) {
			err = strconv.ErrRange
		}
		n = int64(uint32(n))
	}
	switch {
	case err == nil || !compat.StrictXIDInput.In(level):
		return n, nil
	case errors.Is(err, strconv.ErrRange):
		err = pgerr.Newf(pgerr.NumericValueOutOfRange, "value \"%s\" is out of range for type %s", text, t.Name)
	default:
		err = syntax(t.Name, text)
	}
	return 0, compat.StrictXIDInput.Hint(pgerr.Of(err), level)
}

func parseTid(text string) (int64, error) {
	// Text before and after the numbers is ignored.
	var numbers []string
	for i := 0; i < len(text) && text[i] != ')' && len(numbers) < 2; i++ {
		if text[i] == ',' || text[i] == '(' && numbers == nil {
			numbers = append(numbers, text[i+1:])
		}
	}
	if len(numbers) < 2 {
		return 0, syntax("tid", text)
	}
	block, behind, over := longPrefix(numbers[0])
	offset, end, wide := longPrefix(numbers[1])
	// A negative block number wraps around.
	if over || wide || !strings.HasPrefix(behind, ",") || !strings.HasPrefix(end, ")") ||
		block < math.MinInt32 || block > math.MaxUint32 || offset < 0 || offset > math.MaxUint16 {
		return 0, syntax("tid", text)
	}
	return int64(uint32(block))<<16 | offset, nil
}

func parseLSN(text string) (int64, error) {
	high, low, ok := strings.Cut(text, "/")
	if !ok || len(high) > 8 || len(low) > 8 {
		return 0, syntax("pg_lsn", text)
	}
	h, err1 := strconv.ParseUint(high, 16, 32)
	l, err2 := strconv.ParseUint(low, 16, 32)
	if err1 != nil || err2 != nil {
		return 0, syntax("pg_lsn", text)
	}
	return int64(h<<32 | l), nil
}

func parseReg(ctx *Context, t *types.Type, text string) (int64, error) {
	operator := (t.OID == types.OIDRegoper || t.OID == types.OIDRegoperator) && compat.SoftRegInput.In(ctx.Level)
	if text == "-" && !operator || text == "0" && t.OID != types.OIDRegclass {
		return 0, nil
	}
	if isDigits(text) {
		return parseOIDAt(ctx.Level, text)
	}
	if ctx.Names != nil {
		oid, err := ctx.Names.RegIn(t.Name, text)
		return int64(oid), err
	}
	if t.OID == types.OIDRegtype {
		if found := namedType(text); found != nil {
			return int64(found.OID), nil
		}
		return 0, pgerr.Newf(pgerr.UndefinedObject, "type \"%s\" does not exist", text)
	}
	return 0, pgerr.Unsupported("a name as %s here", t.Name)
}

// namedType finds a type of PostgreSQL's own by the name that TypeName gives.
func namedType(text string) *types.Type {
	text = strings.ToLower(trimSpace(text))
	if elem, ok := strings.CutSuffix(text, "[]"); ok {
		if t := namedType(elem); t != nil {
			return types.Builtin(t.Array)
		}
		return nil
	}
	text = strings.TrimPrefix(text, "pg_catalog.")
	if t := types.BuiltinNamed(strings.Trim(text, `"`)); t != nil && text != "char" {
		return t
	}
	switch text {
	case "int":
		return types.Int4
	case "decimal":
		return types.NumericType
	case "char":
		return types.BPChar
	case "float":
		return types.Float8
	}
	for oid, name := range sqlNames {
		if name == text {
			return types.Builtin(oid)
		}
	}
	return nil
}

// appendOID appends the text of an identifier type that is stored as int64.
func appendOID(dst []byte, ctx *Context, t *types.Type, n int64) []byte {
	switch t.OID {
	case types.OIDTid:
		dst = strconv.AppendInt(append(dst, '('), n>>16, 10)
		return append(strconv.AppendInt(append(dst, ','), n&0xffff, 10), ')')
	case types.OIDPgLSN:
		return fmt.Appendf(dst, "%X/%X", uint32(n>>32), uint32(n))
	case types.OIDXid8:
		return strconv.AppendUint(dst, uint64(n), 10)
	}
	if IsReg(t) {
		if n == 0 {
			if t.OID == types.OIDRegoper || t.OID == types.OIDRegoperator {
				return append(dst, '0')
			}
			return append(dst, '-')
		}
		if ctx.Names != nil {
			if text, ok := ctx.Names.RegOut(t.Name, types.OID(n)); ok {
				return append(dst, text...)
			}
		} else if t.OID == types.OIDRegtype {
			if found := types.Builtin(types.OID(n)); found != nil {
				return append(dst, TypeName(found, -1)...)
			}
		}
	}
	return strconv.AppendUint(dst, uint64(uint32(n)), 10)
}

// parseVector reads an int2vector or oidvector: numbers between blanks.
func parseVector(level compat.Level, t *types.Type, text string, out *vector.Vector, i int) error {
	const expansion = 16
	if err := budget.Check(expansion * int64(len(text))); err != nil {
		return err
	}
	fields := strings.Fields(text)
	elems := vector.New(t.Elem, len(fields))
	for k, f := range fields {
		if t.OID == types.OIDInt2Vector {
			n, err := ParseInt(f, 16, "smallint")
			if err != nil {
				return err
			}
			vector.Of[int16](elems)[k] = int16(n)
			continue
		}
		n, err := parseOIDAt(level, f)
		if err != nil {
			return err
		}
		vector.Of[int64](elems)[k] = n
	}
	out.SetBytes(i, array.Append(nil, t.Elem.OID, []array.Dim{{Length: int32(len(fields))}}, elems, vector.Sequence(nil, len(fields))))
	return nil
}
