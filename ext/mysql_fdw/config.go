package mysql_fdw

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"strings"

	"github.com/go-sql-driver/mysql"

	"datapunk/ext"
	"datapunk/ext/remote"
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
	if err := configureTLS(config, server.Options); err != nil {
		return nil, pgerr.Newf(pgerr.ConfigFileError, "could not load the certificates of server \"%s\": %v", server.Name, err)
	}
	return config, nil
}

func configureTLS(config *mysql.Config, options fdw.Options) error {
	authorities, certificate, mode := options.Or("ssl_ca", ""), options.Or("ssl_cert", ""), "preferred"
	if authorities != "" {
		mode = "verify_identity"
	}
	if mode = strings.ToLower(options.Or("ssl_mode", mode)); mode == "disabled" {
		return nil
	}
	config.TLS = &tls.Config{ServerName: options.Or("host", ""), InsecureSkipVerify: mode != "verify_identity"}
	config.AllowFallbackToPlaintext = mode == "preferred"
	if authorities != "" {
		text, err := os.ReadFile(authorities)
		if err != nil {
			return err
		}
		config.TLS.RootCAs = x509.NewCertPool()
		config.TLS.RootCAs.AppendCertsFromPEM(text)
	}
	if certificate == "" {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(certificate, options.Or("ssl_key", certificate))
	config.TLS.Certificates = []tls.Certificate{pair}
	return err
}
