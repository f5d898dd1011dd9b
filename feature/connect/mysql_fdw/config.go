package mysql_fdw

import (
	"context"
	"net"
	"strings"

	"github.com/go-sql-driver/mysql"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/binlog"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
)

var fileOptions = []string{"ssl_ca", "ssl_cert", "ssl_key"}

// credentials returns a user's mapping.
func credentials(s ext.Session, server *fdw.Server, user types.OID) (fdw.Options, error) {
	mapping, err := remote.Mapping(s, server, user)
	if err != nil || remote.Superuser(s, user) {
		return mapping, err
	}
	if mapping.Or("password", "") == "" {
		return nil, remote.PasswordRequired("Non-superusers must provide a password in the user mapping.")
	}
	if strings.HasPrefix(server.Options.Or("host", ""), "/") { // socket authentication ignores the password
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to connect to a Unix socket")
	}
	return mapping, nil
}

// configure checks privileges and returns how a user connects to a server. The result does not refer to the session.
func configure(s ext.Session, server *fdw.Server, user types.OID) (*mysql.Config, error) {
	mapping, err := credentials(s, server, user)
	if err == nil {
		err = remote.CheckFiles(s, server.Owner, server.Options, fileOptions...)
	}
	if err != nil {
		return nil, err
	}
	config, node, host := mysql.NewConfig(), s.Host(), server.Options.Or("host", "")
	config.User, config.Passwd, config.Logger = mapping.Or("username", ""), mapping.Or("password", ""), &mysql.NopLogger{}
	config.Net, config.Addr = "tcp", net.JoinHostPort(host, server.Options.Or("port", "3306"))
	if strings.HasPrefix(host, "/") {
		config.Net, config.Addr = "unix", host
	}
	config.AllowOldPasswords = !remote.Bool(server.Options, "secure_auth", true)
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		return node.Dial(ctx, server.Owner, network, address)
	}
	o := server.Options
	secure := binlog.TLSOptions{Mode: o.Or("ssl_mode", ""), CA: o.Or("ssl_ca", ""), Cert: o.Or("ssl_cert", ""), Key: o.Or("ssl_key", "")}
	if config.TLS, config.AllowFallbackToPlaintext, err = secure.Load(host); err != nil {
		return nil, pgerr.Newf(pgerr.ConfigFileError, "could not load the certificates of server \"%s\": %v", server.Name, err)
	}
	return config, nil
}
