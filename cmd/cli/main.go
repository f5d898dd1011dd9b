// Package cli implements the subcommands of the datapunk command.
package cli

import (
	"fmt"
	"os"

	"datapunk/server/setting"
)

const usage = `usage: datapunk COMMAND [flags]

  start     run a node (--data DIR, --listen HOST:PORT, --socket DIR,
            --config FILE, --memory SIZE, --no-create, --password-file FILE,
            --tls-cert FILE, --tls-key FILE, --http ADDR|off, -c NAME=VALUE;
            --join HOST and --token TOKEN for a new node of a cluster)
  sql       a small SQL shell (sql [URL]; without one it finds a node of
            this machine)
  console   print a link that logs in to the browser console (--url URL)
  import    load files into a new or existing table (import FILE|PATTERN|URL|-
            [--table NAME]), or copy a database (import postgres://…|mysql://…|
            DUMP.sql [--follow|--cutover])
  export    write a table or query to a file (export TABLE|QUERY FILE)
  backup    have a running node copy itself (backup DIR [--keep TIME])
  restore   make a node of a backup (restore DIR --data DIR [--at TIME]), or
            bring --database NAME or --table NAME back into a running one;
            with --standby the node is read-only and follows the archive
  verify    read all of the backups in a directory, and list them (verify DIR)
  activate  let a restored copy, or a fenced single node, go into service
  token     print what lets nodes join; a node by itself becomes a cluster
  status    show the nodes, the archive and the last backup, and what is wrong
  recover   go on with one node when the majority is gone (recover --data DIR)
  check     look for corruption, without writing (check DIR, or check --url URL
            for a running node)
  salvage   copy what can be read of a damaged directory (salvage DIR --to DIR)
  compliance
            sign or verify an evidence bundle (compliance keygen|export|verify)
  version   print the version

For encryption at rest, start, restore, verify, recover, check and salvage take
--encryption-key-file FILE or --encryption-key-command COMMAND.
`

// Main runs the subcommand that os.Args names, and exits if it fails.
func Main() {
	if len(os.Args) < 2 {
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	var err error
	switch os.Args[1] {
	case "start":
		err = start(os.Args[2:])
	case "sql":
		err = sql(os.Args[2:])
	case "console":
		err = consoleCommand(os.Args[2:])
	case "import":
		err = importCommand(os.Args[2:])
	case "export":
		err = exportCommand(os.Args[2:])
	case "backup":
		err = plainly(makeBackup(os.Args[2:]))
	case "restore":
		err = plainly(restore(os.Args[2:]))
	case "verify":
		err = plainly(verify(os.Args[2:]))
	case "activate":
		err = plainly(activate(os.Args[2:]))
	case "token":
		err = plainly(token(os.Args[2:]))
	case "status":
		err = status(os.Args[2:])
	case "recover":
		err = recoverCluster(os.Args[2:])
	case "check":
		err = check(os.Args[2:])
	case "salvage":
		err = plainly(salvage(os.Args[2:]))
	case "compliance":
		err = complianceCommand(os.Args[2:])
	case "version":
		fmt.Printf("datapunk %s (PostgreSQL %s)\n", setting.Product, setting.ServerVersion)
	default:
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "datapunk:", err)
		os.Exit(1)
	}
}
