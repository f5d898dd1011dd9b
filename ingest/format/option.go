package format

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// Options are what a query says about a file, by name.
type Options map[string]string

// Check refuses options that are not among those known, and names the nearest.
func (o Options) Check(what string, known []string) error {
	names := make([]string, 0, len(o))
	names = slices.AppendSeq(names, maps.Keys(o))
	slices.Sort(names)
	for _, name := range names {
		if !slices.Contains(known, name) {
			known = slices.Sorted(slices.Values(known))
			return pgerr.Newf(pgerr.SyntaxError, "option \"%s\" of %s not recognized", name, what).WithHint("Its options are %s.", strings.Join(known, ", "))
		}
	}
	return nil
}

// Bool reads a truth value.
func (o Options) Bool(name string, otherwise bool) (bool, error) {
	text, ok := o[name]
	if !ok {
		return otherwise, nil
	}
	switch strings.ToLower(text) {
	case "t", "true", "on", "yes", "1":
		return true, nil
	case "f", "false", "off", "no", "0":
		return false, nil
	}
	return false, pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" requires a Boolean value", name)
}

// Int reads a number from a lowest one on.
func (o Options) Int(name string, otherwise, lowest int) (int, error) {
	text, ok := o[name]
	if !ok {
		return otherwise, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < lowest {
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" requires a number from %d on", name, lowest)
	}
	return n, nil
}

// Byte reads a character of one byte, under any of several names. With "" there is none: 0.
func (o Options) Byte(otherwise byte, names ...string) (byte, error) {
	for _, name := range names {
		text, ok := o[name]
		switch {
		case !ok:
			continue
		case text == `\t`:
			return '\t', nil
		case text == "":
			return 0, nil
		case len(text) != 1 || text == "\n" || text == "\r":
			return 0, pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" requires a single one-byte character", name)
		}
		return text[0], nil
	}
	return otherwise, nil
}
