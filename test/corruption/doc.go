// Package corruption damages the files of real nodes, clusters and backups at random (make corruption). Each round must end in
// right answers or in an error that names the damaged file: no wrong answer, no hang, no deleted file.
//
// The environment says what to run:
//
//	ROUNDS      how many rounds (8)
//	SEED        the seed of the first round; each further round takes the next (1)
//	ONLY        one scenario: stopped, killed, cluster, backup or object
//	HANG        after how many seconds a step counts as hung (60)
//	DATAPUNK    the binary; it is built if this is not set
//	FIRST_PORT  where the search for free loopback ports begins (24000)
//
// With TIER_LOCATION (make corruption TIERS=1) the tables are in an S3 tablespace, and its objects are damaged too.
//
// A seed fixes the scenario, the kind of file, the fault and its relative position. Timestamps make the bytes differ between runs.
package corruption
