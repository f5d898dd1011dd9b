package branch

import (
	"regexp"
	"strings"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// splitArguments returns the elements of a variadic argument, which may be null.
func splitArguments(s ext.Session, value any) (words []string, err error) {
	if value == nil {
		return nil, nil
	}
	v := vector.New(arguments[0].Type, 1)
	if err := ext.SetValue(s.Env().Format, v, 0, value); err != nil {
		return nil, err
	}
	a, err := array.Decode(v.Bytes(0), v.Type.Elem)
	if err != nil {
		return nil, err
	}
	for i := range a.N {
		if a.Elems.Null(i) {
			return nil, pgerr.New(pgerr.NullValueNotAllowed, "arguments must not be null")
		}
		words = append(words, a.Elems.String(i))
	}
	return words, nil
}

// option is a command-line option. short may be 0.
type option struct {
	long       string
	short      byte
	takesValue bool
}

// commandLine is the result of parseOptions.
type commandLine struct {
	values   map[string]string // by long name
	operands []string
}

func (c commandLine) has(long string) bool {
	_, ok := c.values[long]
	return ok
}

// parseOptions parses arguments as getopt_long does. An option that is not listed is reported as unsupported.
func parseOptions(command string, words []string, options ...option) (commandLine, error) {
	c := commandLine{values: map[string]string{}}
	// set records the option that matches, with an attached value or else the next word.
	set := func(written, attached string, hasValue bool, matches func(option) bool) (tookValue bool, err error) {
		for _, o := range options {
			switch {
			case !matches(o):
				continue
			case !o.takesValue:
				attached = ""
			case !hasValue && len(words) == 0:
				return false, errInvalid("option %s of %s requires a value", written, command)
			case !hasValue:
				attached, words = words[0], words[1:]
			}
			c.values[o.long] = attached
			return o.takesValue, nil
		}
		return false, pgerr.Unsupported("option %s of %s", written, command)
	}
	for len(words) > 0 {
		word := words[0]
		switch words = words[1:]; {
		case word == "--":
			c.operands, words = append(c.operands, words...), nil
		case strings.HasPrefix(word, "--"):
			name, value, hasValue := strings.Cut(word[2:], "=")
			if _, err := set(word, value, hasValue, func(o option) bool { return o.long == name && (o.takesValue || !hasValue) }); err != nil {
				return c, err
			}
		case len(word) > 1 && word[0] == '-':
			for i, done := 1, false; i < len(word) && !done; i++ {
				var err error
				written := strings.ToValidUTF8("-"+word[i:i+1], "?")
				if done, err = set(written, word[i+1:], i+1 < len(word), func(o option) bool { return o.short == word[i] && o.short != 0 }); err != nil {
					return c, err
				}
			}
		default:
			c.operands = append(c.operands, word)
		}
	}
	return c, nil
}

var (
	validName   = regexp.MustCompile(`^[\pL\pN_][\pL\pN_./+#-]*$`)
	hashPattern = regexp.MustCompile(`^[0-9a-v]{32}$`)
)

// checkName refuses a name for a branch or tag that could be read as another revision.
func checkName(kind, name string) error {
	switch upper := strings.ToUpper(name); {
	case !validName.MatchString(name), strings.Contains(name, ".."), hashPattern.MatchString(name), len(name) > 63,
		upper == "HEAD", upper == "MERGE_HEAD", upper == "WORKING", upper == "STAGED", name == catalog.MainBranch:
		return pgerr.Newf(pgerr.InvalidName, "invalid %s name \"%s\"", kind, name).
			WithHint("Use letters, digits and _ . / + # -, and none of main, HEAD, WORKING and STAGED.")
	}
	return nil
}
