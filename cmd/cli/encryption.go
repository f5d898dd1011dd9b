package cli

import (
	"context"
	"errors"
	"flag"

	"datapunk/internal/crypt"
)

// keyFlags adds the flags that name the master key. An empty value, as of an unset variable, must not turn encryption off.
func keyFlags(flags *flag.FlagSet, source *crypt.Source) *crypt.Source {
	flags.Func("encryption-key-file", "`file` with the master key for encryption at rest", nonEmpty(&source.File))
	flags.Func("encryption-key-command", "shell `command` that prints that key", nonEmpty(&source.Command))
	return source
}

// nonEmpty stores a flag's value, and refuses an empty one.
func nonEmpty(field *string) func(string) error {
	return func(value string) error {
		if *field = value; value == "" {
			return errors.New("it is empty")
		}
		return nil
	}
}

var errKeyUnused = errors.New("a running node uses its own encryption key: leave out --encryption-key-file and --encryption-key-command")

// mount makes an encrypted directory readable until it is unmounted.
func mount(dir string, source crypt.Source) (*crypt.Directory, error) {
	keys, err := crypt.Load(context.Background(), dir, source)
	if err != nil {
		return nil, err
	} else if keys == nil && source.Given() {
		return nil, errors.New("an encryption key is given, but " + dir + " is not encrypted")
	}
	return crypt.Mount(dir, keys), nil
}
