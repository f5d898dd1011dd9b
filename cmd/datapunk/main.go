// Command datapunk is the database: one binary, with a subcommand for each task.
package main

import "datapunk"

func main() { datapunk.Main() }
