// Package branches tests branches, commits, resets and merges against a model that makes full copies.
//
// By default it uses one node in the process, which it restarts. With DATAPUNK set to a binary it uses three nodes, and kills the
// leader between and during operations (make branches).
package branches
