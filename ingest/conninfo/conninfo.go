// Package conninfo turns a libpq connection string into a configuration for pgconn. It implements or refuses the keywords that pgconn
// does not know, and would send to the server as settings.
package conninfo

import (
	"context"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
)

// unsupported has the keywords of missing features, each with the values that do not ask for the feature.
var unsupported = map[string]string{
	"gssencmode": "disable prefer", "gssdelegation": "0", "load_balance_hosts": "disable", "sslkeylogfile": "",
	"scram_client_key": "", "scram_server_key": "", "oauth_issuer": "", "oauth_client_id": "", "oauth_client_secret": "", "oauth_scope": "",
}

// inert are the keywords without effect in PostgreSQL's subscriptions too: the subscription's name is the fallback, gsslib is for
// Windows, and servers decline TLS compression.
var inert = []string{"fallback_application_name", "gsslib", "sslcompression"}

// keywords are those that pgconn has left over.
type keywords map[string]string

// take removes a keyword and returns its value, "" if it is not given.
func (k keywords) take(name string) string {
	value := k[name]
	delete(k, name)
	return value
}

func invalid(name, value string) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "invalid %s value: \"%s\"", name, value)
}

// Parse reads a connection string. Certificate revocation lists must be current at now.
func Parse(connection string, now time.Time) (*pgconn.Config, error) {
	return parse(connection, now, (&net.Dialer{}).DialContext)
}

func parse(connection string, now time.Time, dial pgconn.DialFunc) (*pgconn.Config, error) {
	config, err := parseHosts(connection)
	if err != nil {
		return nil, syntaxError(err)
	}
	k := keywords(config.RuntimeParams)
	for _, name := range inert {
		k.take(name)
	}
	for name, harmless := range unsupported {
		if value := k.take(name); value != "" && !strings.Contains(" "+harmless+" ", " "+value+" ") {
			return nil, pgerr.Unsupported("connection option \"%s\"", name).WithHint("Remove it from the connection string.")
		}
	}
	if config.DialFunc, err = k.dialer(dial); err != nil {
		return nil, err
	}
	return config, k.configureTLS(config, now)
}

// parseHosts is pgconn.ParseConfig with hostaddr, the address that is used in place of a host's name.
func parseHosts(connection string) (*pgconn.Config, error) {
	config, err := pgconn.ParseConfig(connection)
	if err != nil {
		return nil, err
	}
	address := config.RuntimeParams["hostaddr"]
	if network, _ := pgconn.NetworkAddress(config.Host, config.Port); address != "" && (network == "unix" || strings.Contains(address, ",")) {
		// There is no one name to check a certificate by, so the addresses are the hosts.
		host := " host='" + strings.NewReplacer(`\`, `\\`, "'", `\'`).Replace(address) + "'"
		if strings.HasPrefix(connection, "postgresql://") || strings.HasPrefix(connection, "postgres://") {
			host = "&host=" + url.QueryEscape(address)
		}
		if config, err = pgconn.ParseConfig(connection + host); err != nil {
			return nil, err
		}
	} else if address != "" {
		config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{address}, nil }
	}
	delete(config.RuntimeParams, "hostaddr")
	return config, nil
}

// syntaxError converts an error of pgconn's parser.
func syntaxError(err error) error {
	const after = "`: " // the string itself, which may have a password
	why := err.Error()
	why = strings.TrimPrefix(why[max(strings.LastIndex(why, after), 0):], "`")
	return pgerr.Newf(pgerr.SyntaxError, "invalid connection string syntax%s", why)
}
