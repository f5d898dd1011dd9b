package ext

import (
	"strings"

	"datapunk/internal/pgerr"
)

// Control is what a control file says (PostgreSQL manual, 38.17.1).
type Control struct {
	Name        string
	Default     string // version
	Comment     string
	Module      string // for which MODULE_PATHNAME stands in scripts
	Schema      string // the only one for its objects, or ""
	Requires    []string
	NoRelocate  []string // required extensions that must stay in their schemas
	Relocatable bool
	Superuser   bool
	Trusted     bool

	files     string // the directory of the scripts, or "" for that of the control file
	directory directory
}

// parse reads the text of a control file: a parameter and its value on each line.
func (c *Control) parse(file, text string) error {
	defer c.confine()
	for n, line := range strings.Split(text, "\n") {
		name, value, ok := setting(line)
		switch {
		case !ok:
			return pgerr.Newf(pgerr.SyntaxError, "syntax error in file \"%s\" line %d, near token \"%s\"", file, n+1, strings.TrimSpace(line))
		case name == "":
			continue
		}
		var err error
		switch name {
		case "directory":
			c.files = value
		case "default_version":
			c.Default = value
		case "module_pathname":
			c.Module = value
		case "comment":
			c.Comment = value
		case "schema":
			c.Schema = value
		case "relocatable":
			c.Relocatable, err = truth(name, value)
		case "superuser":
			c.Superuser, err = truth(name, value)
		case "trusted":
			c.Trusted, err = truth(name, value)
		case "encoding":
			if !strings.EqualFold(value, "utf8") && !strings.EqualFold(value, "utf-8") && !strings.EqualFold(value, "sql_ascii") {
				err = pgerr.Newf(pgerr.UndefinedObject, "\"%s\" is not a valid encoding name", value)
			}
		case "requires":
			c.Requires = extensionNames(value)
		case "no_relocate":
			c.NoRelocate = extensionNames(value)
		default:
			err = pgerr.Newf(pgerr.SyntaxError, "unrecognized parameter \"%s\" in file \"%s\"", name, file)
		}
		if err != nil {
			return err
		}
	}
	if c.Relocatable && c.Schema != "" {
		return pgerr.New(pgerr.SyntaxError, "parameter \"schema\" cannot be specified when \"relocatable\" is true")
	}
	return nil
}

// setting reads a line: name = value, the value perhaps in quotes, a comment behind #. Of one without a parameter the name is "".
func setting(line string) (name, value string, ok bool) {
	line = strings.TrimSpace(line)
	if line == "" || line[0] == '#' {
		return "", "", true
	}
	end := strings.IndexAny(line, " \t='")
	if end <= 0 {
		return "", "", false
	}
	name = strings.ToLower(line[:end])
	rest := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(line[end:]), "="))
	if !strings.HasPrefix(rest, "'") {
		value, _, _ = strings.Cut(rest, "#")
		value = strings.TrimSpace(value)
		return name, value, value != "" && !strings.ContainsAny(value, " \t'")
	}
	var b strings.Builder
	for i := 1; i < len(rest); i++ {
		switch {
		case rest[i] == '\\' && i+1 < len(rest):
			i++
			b.WriteByte(rest[i])
		case rest[i] != '\'':
			b.WriteByte(rest[i])
		case i+1 < len(rest) && rest[i+1] == '\'':
			i++
			b.WriteByte('\'')
		default:
			after := strings.TrimSpace(rest[i+1:])
			return name, b.String(), after == "" || after[0] == '#'
		}
	}
	return "", "", false
}

func truth(name, value string) (bool, error) {
	switch strings.ToLower(value) {
	case "true", "on", "yes", "1", "t", "y":
		return true, nil
	case "false", "off", "no", "0", "f", "n":
		return false, nil
	}
	return false, pgerr.Newf(pgerr.InvalidParameterValue, "parameter \"%s\" requires a Boolean value", name)
}

// extensionNames splits a comma-separated list.
func extensionNames(list string) (names []string) {
	for _, name := range strings.Split(list, ",") {
		if name = strings.Trim(strings.TrimSpace(name), `"`); name != "" {
			names = append(names, name)
		}
	}
	return names
}
