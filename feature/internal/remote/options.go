package remote

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Valid lists the options of a kind of object, each with a check of its value or nil.
type Valid map[string]func(fdw.Option) error

// Check validates options.
func (v Valid) Check(options fdw.Options) error {
	for _, o := range options {
		check, known := v[o.Name]
		if !known {
			e := pgerr.Newf(pgerr.FdwInvalidOptionName, "invalid option \"%s\"", o.Name)
			if len(v) == 0 {
				return e.WithHint("There are no valid options in this context.")
			}
			return e.WithHint("Valid options in this context are: %s", strings.Join(slices.Sorted(maps.Keys(v)), ", "))
		}
		if check != nil {
			if err := check(o); err != nil {
				return err
			}
		}
	}
	return nil
}

// With adds options that take any value, and returns v.
func (v Valid) With(names ...string) Valid {
	for _, name := range names {
		v[name] = nil
	}
	return v
}

func parseBool(text string) (value, ok bool) {
	v := vector.New(types.BoolType, 1)
	err := format.ParseText(nil, v.Type, -1, text, v, 0)
	return vector.Of[bool](v)[0], err == nil
}

// IsBool checks a Boolean option.
func IsBool(o fdw.Option) error {
	if _, ok := parseBool(o.Value); !ok {
		return pgerr.Newf(pgerr.SyntaxError, "%s requires a Boolean value", o.Name)
	}
	return nil
}

// IsCount checks a positive integer.
func IsCount(o fdw.Option) error {
	if n, err := strconv.ParseInt(strings.TrimSpace(o.Value), 10, 32); err != nil {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for integer option \"%s\": %s", o.Name, o.Value)
	} else if n <= 0 {
		return pgerr.Newf(pgerr.InvalidParameterValue, "\"%s\" must be an integer value greater than zero", o.Name)
	}
	return nil
}

// IsCost checks a number that is not negative.
func IsCost(o fdw.Option) error {
	if n, err := strconv.ParseFloat(strings.TrimSpace(o.Value), 64); err != nil || math.IsNaN(n) {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for floating point option \"%s\": %s", o.Name, o.Value)
	} else if n < 0 {
		return pgerr.Newf(pgerr.InvalidParameterValue, "\"%s\" must be a floating point value greater than or equal to zero", o.Name)
	}
	return nil
}

// Only returns the check of an option of which only some values, or none, are supported.
func Only(values ...string) func(fdw.Option) error {
	return func(o fdw.Option) error {
		switch {
		case slices.Contains(values, strings.ToLower(o.Value)):
			return nil
		case values == nil:
			return pgerr.Unsupported("option \"%s\"", o.Name)
		}
		return pgerr.Unsupported("value \"%s\" of option \"%s\"", o.Value, o.Name).WithHint("Supported values: %s.", strings.Join(values, ", "))
	}
}

// Bool returns a Boolean option.
func Bool(options fdw.Options, name string, otherwise bool) bool {
	if text, ok := options.Get(name); ok {
		if value, ok := parseBool(text); ok {
			return value
		}
	}
	return otherwise
}

// Number returns a numeric option.
func Number(options fdw.Options, name string, otherwise float64) float64 {
	if n, err := strconv.ParseFloat(strings.TrimSpace(options.Or(name, "")), 64); err == nil && n >= 0 {
		return min(n, math.MaxInt32)
	}
	return otherwise
}

// Inherited returns the options of a table, followed by those of its server.
func Inherited(t *fdw.Table) fdw.Options { return slices.Concat(t.Options, t.ServerOptions) }

// CheckTruncatable enforces the option truncatable.
func CheckTruncatable(t *fdw.Table) error {
	if !Bool(Inherited(t), "truncatable", true) {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "foreign table \"%s\" does not allow truncates", t.Name)
	}
	return nil
}

// Mapping returns a user's mapping for a server.
func Mapping(s ext.Session, server *fdw.Server, user types.OID) (fdw.Options, error) {
	if _, found := server.Mapping(user); !found {
		name, _ := s.Env().Names.RoleName(user)
		return nil, pgerr.Newf(pgerr.UndefinedObject, "user mapping not found for \"%s\"", name)
	}
	return secret.Mapping(s.Context(), s.Host(), s.Database().Name, server, user)
}

// Superuser reports whether a role is one.
func Superuser(s ext.Session, role types.OID) bool {
	snapshot, err := s.Catalog()
	return err == nil && privilege.Superuser(snapshot, role)
}

// CheckFiles fails if one of some options, which name files, is set and a role may not read the server's files.
func CheckFiles(s ext.Session, role types.OID, options fdw.Options, names ...string) error {
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	reader := snapshot.Find(desc.Lookup{Class: desc.ClassRole, Name: "pg_read_server_files"}).(*desc.Role)
	for _, name := range names {
		if options.Or(name, "") != "" && !privilege.Superuser(snapshot, role) && !privilege.Inherits(snapshot, role, reader.OID) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "option \"%s\" requires the privileges of role pg_read_server_files", name)
		}
	}
	return nil
}

// PasswordRequired returns the error for a role that could connect with the identity of the server's process.
func PasswordRequired(detail string) error {
	return pgerr.New(pgerr.SREProhibitedSqlStatementAttempted, "password is required").WithDetail("%s", detail)
}
