package shell

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/xdg-go/scram"
	"golang.org/x/term"

	"datapunk/types/safesql"
)

func (s *Shell) readPassword(prompt string) (string, error) {
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return "", fmt.Errorf("cannot ask for a password: %w", err)
	}
	defer tty.Close()
	state, err := term.MakeRaw(int(tty.Fd()))
	if err != nil {
		return "", err
	}
	defer term.Restore(int(tty.Fd()), state)
	password, err := term.NewTerminal(tty, "").ReadPassword(prompt)
	if err == io.EOF { // also Ctrl-C
		fmt.Fprint(tty, "\r\n")
		err = errInterrupted
	}
	return password, err
}

// changePassword sends only a SCRAM verifier, so that the password reaches no log.
func (s *Shell) changePassword(c call) error {
	t, err := s.query("SELECT current_user, coalesce(pg_catalog.current_setting('scram_iterations', true), '4096')")
	if err != nil {
		return err
	}
	role := t.rows[0][0].text
	if len(c.args) > 0 {
		role = identifier(c.args[0])
	}
	iterations, err := strconv.Atoi(t.rows[0][1].text)
	if err != nil {
		return err
	}
	password, err := s.readPassword(fmt.Sprintf("Enter new password for user %q: ", role))
	if err != nil {
		return err
	}
	if again, err := s.readPassword("Enter it again: "); err != nil {
		return err
	} else if again != password || password == "" {
		return errors.New("the passwords differ or are empty; nothing was changed")
	}
	verifier, err := scramVerifier(password, iterations)
	if err == nil {
		_, err = s.query(safesql.Format("ALTER ROLE %s PASSWORD %s", safesql.Ident(role), safesql.Literal(verifier)).String())
	}
	return err
}

func scramVerifier(password string, iterations int) (string, error) {
	client, err := scram.SHA256.NewClient("", password, "")
	if err != nil { // PostgreSQL uses a password as it is if SASLprep rejects it
		client, _ = scram.SHA256.NewClientUnprepped("", password, "")
	}
	salt, encode := rand.Text(), base64.StdEncoding.EncodeToString
	keys, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: salt, Iters: iterations})
	return fmt.Sprintf("SCRAM-SHA-256$%d:%s$%s:%s", iterations, encode([]byte(salt)), encode(keys.StoredKey), encode(keys.ServerKey)), err
}
