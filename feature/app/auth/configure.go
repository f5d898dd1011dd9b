package auth

import (
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types"
)

// bySuperuser makes the kernel of a function that changes the configuration, and so decides who can sign in as whom.
func bySuperuser(run func(ext.Session, ext.Row) error) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		switch installed, err := ext.Installed(s, extension); {
		case err != nil:
			return nil, err
		case !s.Superuser():
			return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to configure sign-in")
		case !installed:
			return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the database is not prepared for sign-in").WithHint("Call datapunk.prepare_app.")
		}
		reconfigureAtEnd(s)
		return nil, run(s, args)
	})
}

func reconfigureAtEnd(s ext.Session) {
	if api.InvalidateAtEnd(s); s.Host() != nil {
		s.OnCommit(s.Host().Jobs().Reload)
	}
}

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}

// bounds are those of the numeric options. Intervals count in seconds.
var bounds = map[string][2]seconds{
	"min_password_length": {6, maxPasswordBytes}, "token_lifetime": {1, 7 * day}, "link_lifetime": {1, day}, "reuse_interval": {0, hour},
	"session_lifetime": {0, 3650 * day}, "session_timeout": {1, 3650 * day}, "mail_interval": {0, day}, "mails_per_hour": {1, 1e6}, "address_limit": {1, 1e6},
}

func configure(s ext.Session, args ext.Row) error {
	for i, p := range optionParameters {
		if args[i] == nil {
			continue
		}
		value, err := checkOption(s, p, args[i])
		if err == nil {
			err = setOption(s, p.Name, value, "")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkOption returns the value to store.
func checkOption(s ext.Session, p ext.Parameter, value any) (any, error) {
	if d, ok := value.(time.Duration); ok {
		value = int64(d / time.Second)
	}
	switch p.Name {
	case "site_url":
		if parseRedirect(value.(string)) == nil {
			return nil, invalid("invalid site_url %q", value)
		}
	case "api_url":
		text := strings.TrimRight(value.(string), "/")
		if u := parseRedirect(text); u == nil || !isWeb(u) || strings.ContainsAny(text, "?#") || strings.HasSuffix(text, root) {
			return nil, invalid("invalid api_url %q", value).WithHint("Write it as https://api.example.com, without /auth/v1.")
		}
		return text, nil
	case "redirect_urls":
		return checkRedirectURLs(s, value)
	case "claims_hook":
		if _, err := dropOption(s, hookPrefix+customAccessToken); err != nil {
			return nil, err
		}
		return checkHook(s, value.(string))
	case "password_requirements":
		if _, known := requiredCharacters[value.(string)]; !known {
			return nil, invalid("invalid password_requirements %q", value).
				WithHint("Use letters_digits, lower_upper_letters_digits or lower_upper_letters_digits_symbols.")
		}
	}
	if b, bounded := bounds[p.Name]; bounded && (value.(int64) < int64(b[0]) || value.(int64) > int64(b[1])) {
		unit := textutil.When(p.Type == types.IntervalType, " seconds")
		return nil, invalid("%s must be between %d and %d%s", p.Name, b[0], b[1], unit)
	}
	return value, nil
}

func isWeb(u *url.URL) bool { return u.Scheme == "http" || u.Scheme == "https" }

func checkRedirectURLs(s ext.Session, array any) ([]string, error) {
	rows, err := s.System("SELECT e FROM unnest($1::text[]) e", array)
	list := []string{}
	for _, row := range rows {
		if !redirectPattern().MatchString(row.Text(0)) {
			return nil, invalid("invalid redirect URL %q", row.Text(0)).WithHint("Write it as https://*.example.com/**. Only * and ** are wildcards.")
		}
		list = append(list, row.Text(0))
	}
	return list, err
}

func checkHook(s ext.Session, name string) (qualified string, err error) {
	if name == "" {
		return "", nil
	}
	const find = `SELECT (pg_catalog.pg_identify_object($1::pg_catalog.oid, $2::pg_catalog.regprocedure, 0)).identity`
	_, err = s.Run(ext.Query{SQL: find, Args: []any{desc.ClassProc, strings.TrimSuffix(name, "(jsonb)") + "(pg_catalog.jsonb)"},
		Each: func(r ext.Row) error { qualified = r.Text(0)[:strings.LastIndex(r.Text(0), "(")]; return nil }})
	return qualified, err
}

func setOption(s ext.Session, name string, value any, secret string) error {
	encoded, err := json.Marshal(value)
	if err == nil { // the alias makes the logs hide the parameters
		_, err = s.System(`INSERT INTO datapunk_auth.options AS create_secret VALUES ($1, $2::jsonb, nullif($3, ''))
			ON CONFLICT (name) DO UPDATE SET value = excluded.value, secret = excluded.secret`, name, string(encoded), secret)
	}
	return err
}

func dropOption(s ext.Session, name string) (found bool, err error) {
	rows, err := s.System("DELETE FROM datapunk_auth.options WHERE name = $1 RETURNING 1", name)
	return len(rows) > 0, err
}
