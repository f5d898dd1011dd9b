package shell

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/types/safesql"
)

// reference resolves a leading :name, :'name', :"name" or :{?name}. length is 0 if there is none, or the variable is not set.
func reference(text string, variables map[string]string) (name, value string, length int) {
	for _, form := range [][2]string{{":'", "'"}, {`:"`, `"`}, {":{?", "}"}, {":", ""}} {
		rest, ok := strings.CutPrefix(text, form[0])
		if name = rest[:wordLength(rest, "")]; !ok || name == "" || !strings.HasPrefix(rest[len(name):], form[1]) {
			continue
		}
		switch value, ok = variables[name]; {
		case form[1] == "}":
			value = strings.ToUpper(strconv.FormatBool(ok))
		case !ok:
			continue
		case form[1] == "'":
			value = literal(value)
		case form[1] == `"`:
			value = safesql.Ident(value).String()
		}
		return name, value, len(form[0]) + len(name) + len(form[1])
	}
	return "", "", 0
}

// literal quotes a value as psql does, with the E prefix only where it is needed.
func literal(value string) string {
	if strings.Contains(value, `\`) {
		return " " + safesql.Literal(value).String()
	}
	return "'" + strings.ReplaceAll(value, "'", "''") + "'"
}

func parseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "on", "true", "t", "yes", "y", "1":
		return true, nil
	case "off", "false", "f", "no", "n", "0":
		return false, nil
	}
	return false, fmt.Errorf("expected on or off, not %q", text)
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// choose returns the choice that a value names. Any spelling of a Boolean stands for on or off.
func choose(name, value string, choices ...string) (string, error) {
	value = strings.TrimSuffix(value, ";")
	choice := strings.ToLower(value)
	if on, err := parseBool(value); err == nil || value == "" {
		choice = onOff(on || value == "")
	}
	if !slices.Contains(choices, choice) {
		return "", fmt.Errorf("%s cannot be %q (supported: %s)", name, value, strings.Join(choices, ", "))
	}
	return choice, nil
}

// controlVariables lists the supported values of the variables that change psql's behaviour. Other values must fail rather
// than be ignored.
var controlVariables = map[string][]string{
	"ON_ERROR_STOP": {"on", "off"}, "QUIET": {"on", "off"}, "ECHO": {"none", "queries", "all"}, "VERBOSITY": {"default", "verbose", "terse"},
	"AUTOCOMMIT": {"on"}, "ON_ERROR_ROLLBACK": {"off"}, "SINGLESTEP": {"off"}, "SINGLELINE": {"off"}, "ECHO_HIDDEN": {"off"},
}

func (s *Shell) enabled(name string) bool { return s.variables[name] == "on" }

func (s *Shell) setVariable(name, value string) (err error) {
	if name == "" || wordLength(name, "") < len(name) {
		return fmt.Errorf("invalid variable name: %q", name)
	}
	if choices := controlVariables[name]; choices != nil {
		if value, err = choose(name, value, choices...); err != nil && name == "AUTOCOMMIT" {
			return fatalError{err} // the script may rely on ROLLBACK
		} else if err != nil {
			return err
		}
	}
	s.variables[name] = value
	return nil
}

func (s *Shell) set(c call) error {
	if len(c.args) > 0 {
		return s.setVariable(strings.TrimSuffix(c.args[0], ";"), strings.Join(c.args[1:], ""))
	}
	for _, name := range slices.Sorted(maps.Keys(s.variables)) {
		fmt.Fprintf(s.stdout, "%s = '%s'\n", name, s.variables[name])
	}
	return nil
}

func (s *Shell) unset(c call) error {
	delete(s.variables, c.arg(0))
	return nil
}
