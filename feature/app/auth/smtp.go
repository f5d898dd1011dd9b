package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/mail"
	"strings"

	gomail "github.com/wneessen/go-mail"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// smtpServer has the arguments of datapunk.configure_smtp.
type smtpServer struct {
	Host         string `json:"host"`
	Sender       string `json:"sender"`
	Port         int    `json:"port"`
	Encryption   string `json:"encryption"`
	Username     string `json:"username,omitempty"`
	Installation string `json:"installation"`

	password string
}

func configureSMTP(s ext.Session, args ext.Row) (err error) {
	if args.Text(0) == "" {
		_, err := dropOption(s, smtpRow)
		return err
	}
	server := smtpServer{Host: args.Text(0), Sender: args.Text(1), Port: int(cmp.Or(args.Int(2), 587)), Encryption: args.Text(3), Username: args.Text(4)}
	if server.Encryption == "" {
		if server.Encryption = "starttls"; server.Port == 465 {
			server.Encryption = "tls"
		}
	}
	switch _, err := mail.ParseAddress(server.Sender); {
	case err != nil || strings.ContainsAny(server.Sender, "\r\n"):
		return invalid("invalid sender %q", server.Sender).WithHint("Write it as Name <address@example.com>.")
	case server.Port < 1 || server.Port > 65535:
		return invalid("invalid port %d", server.Port)
	case server.Encryption != "starttls" && server.Encryption != "tls" && server.Encryption != "none":
		return invalid("encryption must be starttls, tls or none")
	case (server.Username == "") != (args.Text(5) == ""):
		return invalid("username and password must be given together")
	case isBranch(s):
		return errBranchMail()
	}
	if server.Installation, err = ext.Installation(s, extension); err != nil {
		return err
	}
	return setOption(s, smtpRow, server, args.Text(5))
}

func errBranchMail() error {
	return pgerr.New(pgerr.FeatureNotSupported, "a branch cannot send mail").WithHint("Its mail stays in datapunk.auth_mail.")
}

// send delivers one mail within the node's timeout. permanent is set if the server has refused that very mail for good.
func (s *smtpServer) send(ctx context.Context, h ext.Host, recipient, subject, body string) (permanent bool, err error) {
	message := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	if err := cmp.Or(message.From(s.Sender), message.To(recipient)); err != nil {
		return true, err
	}
	message.Subject(subject)
	message.SetBodyString(gomail.TypeTextHTML, body)

	ctx, cancel := context.WithTimeout(ctx, h.Timeout())
	defer cancel()
	options := []gomail.Option{gomail.WithPort(s.Port), gomail.WithTimeout(h.Timeout()), gomail.WithoutRset(),
		gomail.WithDialContextFunc(func(_ context.Context, network, address string) (net.Conn, error) {
			return s.dial(ctx, h, network, address)
		})}
	if s.Encryption != "starttls" {
		options = append(options, gomail.WithTLSPolicy(gomail.NoTLS))
	}
	if s.Username != "" { // without TLS, the library sends a password only to localhost
		options = append(options, gomail.WithOpportunisticSMTPAuth(gomail.SMTPAuthPlain, gomail.SMTPAuthLogin), gomail.WithUsername(s.Username), gomail.WithPassword(s.password))
	}
	client, err := gomail.NewClient(s.Host, options...)
	if err != nil {
		return true, err
	}
	if err = client.DialAndSendWithContext(ctx, message); message.IsDelivered() {
		return false, nil
	}
	refusal, _ := errors.AsType[*gomail.SendError](err)
	return refusal != nil && refusal.ErrorCode() >= 500, err
}

// dial returns a connection that is closed when ctx ends.
func (s *smtpServer) dial(ctx context.Context, h ext.Host, network, address string) (net.Conn, error) {
	conn, err := h.Dial(ctx, desc.Superuser, network, address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if s.Encryption == "tls" {
		return tls.Client(conn, &tls.Config{ServerName: s.Host}), nil
	}
	return conn, nil
}
