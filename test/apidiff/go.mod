module datapunk/test/apidiff

go 1.26.0

require golang.org/x/exp v0.0.0-20260112195511-716be5621a96

require golang.org/x/tools v0.52.0 // indirect
