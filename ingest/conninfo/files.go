package conninfo

import (
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
)

// withoutFiles are the keywords that make the server read no file.
var withoutFiles = strings.Fields(`application_name channel_binding client_encoding connect_timeout dbname fallback_application_name
	gssdelegation gssencmode gsslib host hostaddr keepalives keepalives_count keepalives_idle keepalives_interval krbspn krbsrvname
	load_balance_hosts max_protocol_version min_protocol_version options password port replication require_auth requirepeer requiressl
	ssl_max_protocol_version ssl_min_protocol_version sslcompression sslmode sslnegotiation sslpassword sslsni target_session_attrs
	tcp_user_timeout user`)

// rejectedKey matches pgconn's error for a key that is not allowed.
var rejectedKey = regexp.MustCompile(`connection string key ("[^"]*") is not in ConnStringAllowedKeys$`)

// CheckNoFiles rejects a connection string that may name a file, without opening it. The entries of a service file would be sent to
// the remote host, and certificate files are read without a size limit.
func CheckNoFiles(connection string) error {
	_, err := pgconn.ParseConfigWithOptions(connection, pgconn.ParseConfigOptions{ConnStringAllowedKeys: withoutFiles})
	if err == nil {
		return nil
	}
	key := rejectedKey.FindStringSubmatch(err.Error())
	if key == nil {
		return syntaxError(err)
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to use connection option %s", key[1]).
		WithDetail(`The subscription's owner must have privileges of the "pg_read_server_files" role.`).
		WithHint("Without sslrootcert, sslmode=verify-full uses the system's certificate authorities.")
}
