package conninfo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
)

// defaults override all that pgconn would take from the environment and the home directory.
var defaults = map[string]string{"port": "5432", "dbname": "", "password": "", "passfile": "", "connect_timeout": "0",
	"sslmode": "prefer", "sslcert": "", "sslkey": "", "sslrootcert": "", "sslpassword": "", "sslsni": "1", "sslcertmode": "allow",
	"sslnegotiation": "postgres", "target_session_attrs": "any", "channel_binding": "prefer", "require_auth": ""}

// Explicit returns the configuration for keywords that include user, and host or hostaddr. It uses no ambient settings, and leaves
// the resolution of names to dial.
func Explicit(given map[string]string, now time.Time, dial pgconn.DialFunc) (*pgconn.Config, error) {
	if _, ok := given["service"]; ok {
		return nil, pgerr.Unsupported("connection option \"service\"")
	}
	all := maps.Clone(defaults)
	maps.Copy(all, given)
	if all["host"] = cmp.Or(all["host"], all["hostaddr"]); slices.Contains(strings.Split(all["host"], ","), "") {
		return nil, invalid("host", all["host"])
	}
	var text strings.Builder
	for name, value := range all {
		fmt.Fprintf(&text, " %s='%s'", name, strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(value))
	}
	config, err := parse(text.String(), now, dial)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(config.RuntimeParams, func(name, _ string) bool { return given[name] == "" })
	if given["hostaddr"] == "" {
		config.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	}
	return config, nil
}

const spaces = " \t\r\n\f\v"

// Split returns the keywords of a connection string or URI. Its errors show no values.
func Split(text string) (map[string]string, error) {
	if scheme, rest, _ := strings.Cut(text, "://"); scheme == "postgres" || scheme == "postgresql" {
		return splitURI(rest)
	}
	keywords := map[string]string{}
	for strings.Trim(text, spaces) != "" {
		name, rest, found := strings.Cut(text, "=")
		if name = strings.Trim(name, spaces); !found || strings.ContainsAny(name, spaces) {
			return nil, pgerr.New(pgerr.SyntaxError, "missing \"=\" after a keyword in connection info string")
		}
		if keywords[name], text, found = cutValue(strings.TrimLeft(rest, spaces)); !found {
			return nil, pgerr.New(pgerr.SyntaxError, "unterminated quoted string in connection info string")
		}
	}
	return keywords, nil
}

func cutValue(text string) (value, rest string, ok bool) {
	ends := spaces
	text, quoted := strings.CutPrefix(text, "'")
	if quoted {
		ends = "'"
	}
	var out []byte
	for i := 0; i < len(text); i++ {
		if strings.IndexByte(ends, text[i]) >= 0 {
			return string(out), text[i+1:], true
		}
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		out = append(out, text[i])
	}
	return string(out), "", !quoted
}

// splitURI reads what follows the scheme. net/url knows no lists of hosts.
func splitURI(text string) (keywords map[string]string, err error) {
	keywords = map[string]string{}
	set := func(name, escaped string) {
		if value, e := url.PathUnescape(escaped); e != nil || strings.Contains(value, "\x00") {
			err = pgerr.New(pgerr.SyntaxError, "invalid percent-encoded token in connection URI")
		} else if value != "" {
			keywords[name] = value
		}
	}
	if login, rest, ok := strings.Cut(text, "@"); ok && !strings.Contains(login, "/") {
		user, password, _ := strings.Cut(login, ":")
		set("user", user)
		set("password", password)
		text = rest
	}
	text, query, _ := strings.Cut(text, "?")
	text, database, _ := strings.Cut(text, "/")
	var hosts, ports []string
	for host := range strings.SplitSeq(text, ",") {
		port := ""
		if at := strings.LastIndexByte(host, ':'); at > strings.LastIndexByte(host, ']') {
			host, port = host[:at], host[at+1:]
		}
		hosts, ports = append(hosts, strings.Trim(host, "[]")), append(ports, port)
	}
	set("host", strings.Join(hosts, ","))
	set("port", strings.Join(ports, ","))
	set("dbname", database)
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		set(name, value)
	}
	return keywords, err
}
