package app

const configFile = "config.toml"

type config struct {
	DB struct {
		Seed struct {
			Enabled *bool
			Paths   []string `toml:"sql_paths"`
		}
	}
}
