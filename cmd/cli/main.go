// Package cli implements the subcommands of the datapunk command.
package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// subcommand describes a command to cobra, which finds it, prints its help and completes it. The command parses its own flags with
// package flag, since pflag reads -data as four letters and has neither aliases nor flags with only a letter.
type subcommand struct {
	name, operands, summary string
	// run must return the error of parseFlags before it does anything else: that is how its flags are found.
	run      func(args []string) error
	examples []string // arguments
}

func subcommands() []subcommand {
	plain := func(run func([]string) error) func([]string) error {
		return func(args []string) error { return plainly(run(args)) }
	}
	return []subcommand{
		{"start", "", "run a server", start,
			[]string{"--data ./db", "--data ./db --listen '*:5432' --password-file ./password -c work_mem=64MB"}},
		{"sql", "[DATABASE|URL [USER]]", "run SQL, interactively or from a script, with or without a server", sql,
			[]string{"--data ./db", "--csv -c 'SELECT * FROM orders'", "postgres://app@localhost/shop -1 -f schema.sql"}},
		{"run", "-- COMMAND [ARGUMENT...]", "run a command, such as a test suite, with a throwaway database", runCommand,
			[]string{"-- pytest", "--postgres 17 --locale en_US.UTF-8 -- sh -c 'npm run migrate && npm test'"}},
		{"console", "", "print a link that logs in to the browser console", consoleCommand,
			[]string{"--url postgres://app@localhost/shop"}},
		{"mcp", "", "serve a database to an MCP client, read-only unless --write is given", mcpCommand,
			[]string{"--url postgres://analyst@localhost/shop", "--write --max-rows 100 --timeout 5m"}},
		{"import", "FILE|PATTERN|URL|- ...", "load files into a table, or copy a PostgreSQL, MySQL or SQLite database", importCommand,
			[]string{"orders.csv --table orders", "postgres://app@old.example.com/shop --follow", "mysqldump.sql", "app.sqlite --exclude-table 'log_*'"}},
		{"export", "TABLE|QUERY FILE|-", "write a table or query to a file", exportCommand,
			[]string{"orders orders.parquet", "'SELECT * FROM orders' - --format csv", "orders for-excel.csv --escape-formulas"}},
		{"app", "COMMAND", "serve an application that was written for Supabase", appCommand,
			[]string{"init", "migrate"}},
		{"app init", "", "prepare a database for sign-in, files and the data API, and print its URL and keys", appInit,
			[]string{"> .env", "--url postgres://postgres@db.example.com/shop --site-url https://shop.example.com"}},
		{"app migrate", "[PROJECT|FOLDER]", "apply migrations, each once", appMigrate,
			[]string{"./supabase --seed", "db/migrations"}},
		{"app configure", "[PROJECT]", "apply the settings of sign-in, the API and buckets from config.toml", appConfigure,
			[]string{"./supabase"}},
		{"app deploy", "[PROJECT]", "deploy Edge Functions and their secrets", appDeploy,
			[]string{"--env-file supabase/functions/.env", "./supabase --only send-mail"}},
		{"backup", "DIR|s3://BUCKET/PREFIX", "back up a running server", plain(makeBackup),
			[]string{"/var/backups/shop --keep '7 days'"}},
		{"restore", "DIR|s3://BUCKET/PREFIX", "restore a node, a standby, a database or a table", plain(restore),
			[]string{"/var/backups/shop --data ./restored", "/var/backups/shop --table orders --as old_orders --at '2026-03-01 14:30+01'"}},
		{"verify", "DIR|s3://BUCKET/PREFIX", "read and list all backups in a directory", plain(verify),
			[]string{"/var/backups/shop"}},
		{"activate", "", "put a restored copy or a fenced single node into service", plain(activate),
			[]string{"--url postgres://postgres@localhost:5433"}},
		{"token", "", "print a token with which nodes join; a single node becomes a cluster", plain(token),
			[]string{"--valid '1 hour'"}},
		{"status", "", "show the nodes, the archive, the last backup and any problems", status,
			[]string{"--timeout 5s"}},
		{"recover", "", "continue with one node after the majority is lost", recoverCluster,
			[]string{"--data ./db"}},
		{"check", "[DIR]", "look for corruption, without writing", check,
			[]string{"./db", "--url postgres://postgres@localhost"}},
		{"salvage", "DIR", "copy what can be read of a damaged directory", plain(salvage),
			[]string{"./db --to ./salvaged"}},
		{"compliance", "COMMAND", "sign or verify an evidence bundle", complianceCommand,
			[]string{"keygen signing.key"}},
		{"compliance keygen", "KEY", "write a signing key to KEY and KEY.pub", generateSigningKey,
			[]string{"signing.key"}},
		{"compliance export", "FILE", "collect and sign the evidence for a framework", exportEvidence,
			[]string{"evidence.zip --key signing.key --framework soc2"}},
		{"compliance verify", "FILE", "check the signature of a bundle", verifyEvidence,
			[]string{"evidence.zip --key signing.key.pub"}},
		{"completion", strings.Join(shells, "|"), "print a script for tab completion", completion,
			[]string{"bash > ~/.local/share/bash-completion/completions/datapunk", "fish > ~/.config/fish/completions/datapunk.fish"}},
		{"version", "", "print the version, commit and storage format", versionCommand, []string{""}},
	}
}

// usageError makes the command exit with status 2.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// errIncomplete makes a command that has reported what its result lacks exit with status 3.
var errIncomplete = errors.New("the result is incomplete")

// Main runs the subcommand that os.Args names, and exits if it fails.
func Main() {
	if err := dispatch(os.Args[1:]); err == errIncomplete {
		os.Exit(exitRejected)
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "datapunk:", err)
		if errors.As(err, &usageError{}) {
			os.Exit(2)
		}
		os.Exit(1)
	}
}

func dispatch(args []string) error {
	root := commandTree()
	switch {
	case len(args) == 0:
		return usageError{errors.New("a command is missing\n\n" + root.UsageString())}
	case args[0] == "-h" || args[0] == "-help" || args[0] == "--help":
		args = append([]string{"help"}, args[1:]...)
	case args[0] == "--version":
		args = []string{"version"}
	case strings.HasPrefix(args[0], cobra.ShellCompRequestCmd):
		declareFlags(root)
	}
	root.SetArgs(args)
	return root.Execute()
}

func init() { cobra.EnableCommandSorting = false }

func commandTree() *cobra.Command {
	root := &cobra.Command{Use: "datapunk", Example: "  datapunk sql --data ./db", SilenceErrors: true, SilenceUsage: true,
		DisableFlagParsing: true, DisableFlagsInUseLine: true, Args: cobra.ArbitraryArgs}
	unknown := func(_ *cobra.Command, args []string) error {
		return usageError{fmt.Errorf("unknown command %q\n\n%s", args[0], root.UsageString())}
	}
	root.RunE = unknown
	root.PersistentFlags().Bool("help", false, "show flags and examples") // without -h, which is the host of sql
	root.Flag("help").Hidden = true
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { fmt.Print(helpOf(cmd)) })
	for _, c := range subcommands() {
		parent, name, _ := root.Find(strings.Fields(c.name))
		parent.AddCommand(c.command(name[0]))
	}
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Use, help.Short, help.Example = "help [COMMAND]", "show the flags and examples of a command", "  datapunk help import"
	help.Args = func(cmd *cobra.Command, args []string) error {
		if found, _, _ := root.Find(args); found == root && len(args) > 0 {
			return unknown(cmd, args)
		}
		return nil
	}
	return root
}

func (c subcommand) command(name string) *cobra.Command {
	cmd := &cobra.Command{Use: strings.TrimSpace(name+" "+c.operands) + " [flags]", Short: c.summary, DisableFlagParsing: true}
	if strings.HasPrefix(c.operands, "-- ") {
		cmd.Use = name + " [flags] " + c.operands
	} else if c.name == "completion" {
		cmd.ValidArgs = shells
	}
	for _, example := range c.examples {
		cmd.Example += "\n  datapunk " + strings.TrimSpace(c.name+" "+example)
	}
	cmd.Example = cmd.Example[1:]
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := c.run(args); !errors.As(err, &helpRequest{}) {
			return err
		}
		return cmd.Help()
	}
	return cmd
}
