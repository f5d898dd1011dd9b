package api

import (
	"encoding/json"
	"net/url"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// changing makes the kernel of a function that changes the configuration.
func changing(run func(ext.Session, ext.Row) (any, error)) function.Impl {
	return ext.CalendarFunction(func(s ext.Session, args ext.Row) (any, error) {
		if err := s.Install(extension); err != nil {
			return nil, err
		}
		InvalidateAtEnd(s)
		return run(s, args)
	})
}

// bySuperuser is changing for functions that can give the caller the privileges of any role.
func bySuperuser(run func(ext.Session, ext.Row) error) function.Impl {
	return changing(func(s ext.Session, args ext.Row) (any, error) {
		if !s.Superuser() {
			return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to configure the data API")
		}
		return nil, run(s, args)
	})
}

func exposeSchema(s ext.Session, args ext.Row) error {
	name := args.Text(0)
	if strings.HasPrefix(name, "pg_") || name == "information_schema" || name == "datapunk" {
		return pgerr.Newf(pgerr.InvalidParameterValue, "system schema %q cannot be exposed", name)
	}
	installation, err := ext.Installation(s, extension)
	if err != nil {
		return err
	}
	if _, err := s.System("SELECT quote_ident($1)::regnamespace", name); err != nil {
		return err
	}
	_, err = s.System(`INSERT INTO datapunk_api.schemas AS s
		SELECT $1, coalesce(CASE WHEN $2 THEN min(position) - 1 ELSE max(position) + 1 END, 0),
			CASE WHEN isfinite($3::timestamptz) THEN now() END, $3::timestamptz, $4 FROM datapunk_api.schemas
		ON CONFLICT (name) DO UPDATE SET position = least(s.position, excluded.position), deprecated = excluded.deprecated,
			sunset = excluded.sunset, installation = excluded.installation`, name, args.Bool(1), asText(args[2]), installation)
	if err != nil {
		return err
	}
	return renewCopiedSigningKey(s)
}

// asText gives an argument the same type whether or not it is null.
func asText(value any) any {
	if text, _, ok := ext.TextOf(value); ok {
		return text
	}
	return nil
}

func hideSchema(s ext.Session, args ext.Row) error {
	rows, err := s.System("DELETE FROM datapunk_api.schemas WHERE name = $1 RETURNING 1", args[0])
	if err == nil && len(rows) == 0 {
		return pgerr.Newf(pgerr.UndefinedObject, "schema %q is not exposed", args[0])
	}
	return err
}

func configure(s ext.Session, args ext.Row) error {
	for i, p := range optionParameters {
		if args[i] == nil {
			continue
		}
		if err := configureOption(s, p, args[i]); err != nil {
			return err
		}
	}
	return nil
}

func configureOption(s ext.Session, p ext.Parameter, value any) error {
	list := []string{}
	if p.Type == textArray {
		rows, err := s.System("SELECT e FROM unnest($1::text[]) e WHERE e IS NOT NULL", value)
		if err != nil {
			return err
		}
		for _, row := range rows {
			list = append(list, row.Text(0))
		}
		value = list
	}
	switch p.Name {
	case "anon_role":
		if value != "" {
			list = append(list, value.(string))
		}
		return setRoles(s, list, true)
	case "jwt_roles":
		return setRoles(s, list, false)
	case "origins":
		for _, origin := range list {
			if u, err := url.Parse(origin); origin != "*" && (err != nil || u.Host == "" || strings.Contains(origin, "*") || origin != u.Scheme+"://"+u.Host) {
				return pgerr.Newf(pgerr.InvalidParameterValue, "invalid origin %q", origin).WithHint("Write it as https://app.example.com, without a path.")
			}
		}
	case "max_rows":
		if value.(int64) < 0 {
			return pgerr.New(pgerr.InvalidParameterValue, "max_rows must not be negative")
		}
	case "pre_request":
		if value != "" {
			const qualified = "SELECT (pg_catalog.pg_identify_object($1::pg_catalog.oid, $2::pg_catalog.regprocedure, 0)).identity"
			signature := strings.TrimSuffix(value.(string), "()") + "()"
			if _, err := s.Run(ext.Query{SQL: qualified, Args: []any{desc.ClassProc, signature}, Each: func(r ext.Row) error { value = r[0]; return nil }}); err != nil {
				return err
			}
		}
	}
	return setOption(s, p.Name, value)
}

func setOption(s ext.Session, name string, value any) error {
	encoded, err := json.Marshal(value)
	if err == nil {
		_, err = s.System("INSERT INTO datapunk_api.options VALUES ($1, $2::jsonb) ON CONFLICT (name) DO UPDATE SET value = excluded.value", name, string(encoded))
	}
	return err
}

func setRoles(s ext.Session, names []string, anonymous bool) error {
	if _, err := s.System("DELETE FROM datapunk_api.roles WHERE anonymous = $1", anonymous); err != nil {
		return err
	}
	for _, name := range names {
		role, err := delegatedRole(s, name)
		if err != nil {
			return err
		}
		if _, err := s.System("INSERT INTO datapunk_api.roles VALUES ($1::oid, $2) ON CONFLICT DO NOTHING", role, anonymous); err != nil {
			return err
		}
	}
	return nil
}

// delegatedRole finds a role that the caller may hand to API clients.
func delegatedRole(s ext.Session, name string) (types.OID, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return 0, err
	}
	switch role, _ := snapshot.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role); {
	case role == nil:
		return 0, pgerr.Newf(pgerr.UndefinedObject, "role %q does not exist", name)
	case role.Superuser:
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "the data API cannot act as superuser %q", name).WithHint("Use a role with BYPASSRLS.")
	case !privilege.CanSet(snapshot, s.User().OID, role.OID), role.OID != s.User().OID && privilege.Masked(snapshot, s.User().OID):
		return 0, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set role %q", name)
	default:
		return role.OID, nil
	}
}

func setSecret(s ext.Session, args ext.Row) error {
	if _, err := parseSecret(args.Text(0)); err != nil {
		return err
	}
	if err := pruneIssuers(s); err != nil {
		return err
	}
	if err := recordIssuer(s, credentialID(args.Text(0))); err != nil {
		return err
	}
	// The alias makes the logs hide this statement's parameter: see ext/secret.
	const store = `INSERT INTO datapunk_api.options AS set_jwt_secret VALUES ('jwt_secret', to_jsonb($1::text))
		ON CONFLICT (name) DO UPDATE SET value = excluded.value`
	if _, err := s.System(store, args[0]); err != nil {
		return err
	}
	return setOption(s, "jwt_audience", args.Text(1))
}
