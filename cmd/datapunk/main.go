// Command datapunk is the database: one binary, with a subcommand for each task.
package main

import (
	"datapunk"
	_ "datapunk/internal/platform/arenas" // only the command limits them, not a program that embeds a node
)

func main() { datapunk.Main() }
