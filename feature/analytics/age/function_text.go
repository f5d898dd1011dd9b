package age

import (
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/regex"
	"datapunk/sql/function"
)

func textOf(name string, v any) string {
	supported(agtype.Is[string](v), name, v)
	return v.(string)
}

func (l *library) texts() {
	transform := func(name string, f func(string) string) {
		l.fixed(name, 1, func(a []any) any { return f(textOf(name, a[0])) })
	}
	transform("toUpper", strings.ToUpper)
	transform("toLower", strings.ToLower)
	transform("trim", func(s string) string { return strings.Trim(s, " ") })
	transform("lTrim", func(s string) string { return strings.TrimLeft(s, " ") })
	transform("rTrim", func(s string) string { return strings.TrimRight(s, " ") })
	l.textEnd("left", func(s []rune, n int) []rune { return s[:n] })
	l.textEnd("right", func(s []rune, n int) []rune { return s[len(s)-n:] })
	l.lenient("age_substring"+variadic, substring)
	l.fixed("replace", 3, func(a []any) any {
		s, old, with := textOf("replace", a[0]), textOf("replace", a[1]), textOf("replace", a[2])
		if old == "" {
			return s
		}
		raise.If(budget.Check(int64(len(s) + strings.Count(s, old)*len(with))))
		return strings.ReplaceAll(s, old, with)
	})
	l.declare("age_split"+variadic, withNulls, withCall(split))
	match := func(name string, test func(s, part string) bool) {
		l.pure("agtype_string_match_"+name+"(agtype, agtype)", func(a []any) any {
			if !agtype.Is[string](a[0]) || !agtype.Is[string](a[1]) {
				return nil
			}
			return test(a[0].(string), a[1].(string))
		})
	}
	match("starts_with", strings.HasPrefix)
	match("ends_with", strings.HasSuffix)
	match("contains", strings.Contains)
	l.declare("age_eq_tilde(agtype, agtype)", strict, withCall(func(c *function.Call, a []any) any {
		const message = "agtype string values expected"
		if slices.Contains(a, nil) {
			return nil
		}
		return raise.Must(matcher(c, argument[string](a[1], message)).Match(argument[string](a[0], message)))
	}))
	l.script.WriteString("CREATE OPERATOR =~ (LEFTARG = agtype, RIGHTARG = agtype, FUNCTION = age_eq_tilde);\n")
}

// textEnd adds left or right.
func (l *library) textEnd(name string, cut func(s []rune, n int) []rune) {
	l.lenient("age_"+name+variadic, func(a []any) any {
		if arity(name, a, 2, 2); a[0] == nil {
			return nil
		} else if a[1] == nil {
			raise.Invalid("%s() length parameter cannot be null", name)
		}
		s := []rune(textOf(name, a[0]))
		return string(cut(s, min(len(s), characterCount(name, a[1], "length", "length"))))
	})
}

// characterCount checks a length or an offset. The two nouns name it in the errors.
func characterCount(name string, v any, tooLarge, negative string) int {
	n, ok := v.(int64)
	if supported(ok, name, v); n != int64(int32(n)) {
		raise.Invalid("%s() %s value is out of INT range", name, tooLarge)
	} else if n < 0 {
		raise.Invalid("%s() negative values are not supported for %s", name, negative)
	}
	return int(n)
}

func substring(args []any) any {
	if arity("substring", args, 2, 3); args[0] == nil {
		return nil
	} else if slices.Contains(args, nil) {
		raise.Invalid("substring() offset or length cannot be null")
	}
	s := []rune(textOf("substring", args[0]))
	count := func(v any) int { return min(len(s), characterCount("substring", v, "parameter", "offset or length")) }
	if s = s[count(args[1]):]; len(args) == 3 {
		s = s[:count(args[2])]
	}
	return string(s)
}

// matcher compiles a regular expression, and keeps the last one of a call site.
func matcher(c *function.Call, pattern string) *regex.Matcher {
	type compiled struct {
		pattern string
		matcher *regex.Matcher
	}
	last, ok := c.State.(compiled)
	if !ok || last.pattern != pattern {
		pattern = strings.Clone(pattern)
		last = compiled{pattern, raise.Must(regex.Compile(pattern, regex.Advanced)).Matcher(c.Env.Interrupt)}
		c.State = last
	}
	return last.matcher
}

// split takes a regular expression, as AGE's does.
func split(c *function.Call, args []any) any {
	if arity("split", args, 2, 2); slices.Contains(args, nil) {
		return nil
	}
	s, m := textOf("split", args[0]), matcher(c, textOf("split", args[1]))
	agtype.Reserve(4 * len(s))
	var parts agtype.List
	start, span := 0, make([]int, 2*m.Regexp().Groups()+2)
	for found := raise.Must(m.Find(s, 0, span)); found && span[0] < len(s); {
		from := span[1]
		if from > start {
			parts, start = append(parts, s[start:span[0]]), from
		}
		if from == span[0] {
			_, width := utf8.DecodeRuneInString(s[from:])
			from += width
		}
		found = raise.Must(m.Next(from, span))
	}
	return append(parts, s[start:])
}
