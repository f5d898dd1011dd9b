package text

import (
	"unsafe"

	"datapunk/internal/ctype"
	"datapunk/sql/function"
	"datapunk/types/collate"
)

// caseConversions adds the functions that change the case of letters by the rules of their collation.
func caseConversions(t function.Table) {
	t["lower"], t["upper"] = convertCase("lower", ctype.Rules.Lower), convertCase("upper", ctype.Rules.Upper)
	t["initcap"], t["casefold(text)"] = convertCase("initcap", ctype.Rules.Title), convertCase("casefold", ctype.Rules.Fold)
}

// withASCIIPath returns a faster equivalent of a conversion, whose result is only valid until its next call. Only titles and the
// Turkic I change ASCII otherwise than by the case bit of all letters.
func withASCIIPath(convert func(string) string) func(string) string {
	var first uint64
	switch convert("Ii") {
	case "ii":
		first = 'A'
	case "II":
		first = 'a'
	default:
		return convert
	}
	var buffer []byte
	return func(s string) string {
		if len(s) > maxReusedBuffer || !isASCII(s) {
			return convert(s)
		}
		buffer = flipCase(buffer, s, first)
		return unsafe.String(unsafe.SliceData(buffer), len(buffer))
	}
}

func convertCase(name string, conversion func(ctype.Rules) func(string) string) function.Impl {
	impl := function.Map1C(func(c *function.Call, s string) (string, error) {
		convert, ok := c.State.(func(string) string)
		if !ok {
			rules := c.Env.CaseRules(c.Collation)
			if name == "casefold" && rules.Kind == ctype.Libc && collate.Bytewise(uint32(c.Collation)) {
				rules.Kind = ctype.Builtin // C.utf8 stands for pg_c_utf8 at level 15
			}
			convert = withASCIIPath(conversion(rules))
			c.State = convert
		}
		return convert(s), nil
	})
	impl.CanRaise, impl.Collated = false, name+"() function"
	return impl
}
